//! Dumps in every format, bad dumps, and the way from a state file into a database. The expected
//! roots come from the state database's own trie, which shares no code with the importer's hasher.

use std::{collections::BTreeMap, fs, path::Path, sync::Arc};

use alloy::consensus::proofs::storage_root_unhashed;
use alloy_primitives::{Address, B256, Bytes, U256, hex, keccak256};
use ande_execution::{
    BridgeLink, Cancellation, Collision, EmbeddedExecutor, EvmConfig, EvmGenesis, ImportedState,
    NoSenders, Resolution,
    state::{
        Account, AccountChange, BlockChanges, StateOptions, StateRead as _, StateStore, state_root,
    },
    system_contracts,
};
use ande_primitives::with_causes;
use serde_json::{Value, json};
use tempfile::{TempDir, tempdir};

use super::{dump::DELEGATION, *};

#[derive(Clone, Default)]
struct Old {
    nonce: u64,
    balance: U256,
    code: Bytes,
    slots: BTreeMap<B256, U256>,
}

type State = BTreeMap<Address, Old>;

const CODE: Bytes = Bytes::from_static(&[0x5f, 0x54, 0x00]);

fn at(number: u8) -> Address {
    Address::repeat_byte(number)
}

fn contract(code: Bytes, slots: u64) -> Old {
    // Values of one byte below and above 0x80 differ in RLP.
    let value = |slot: u64| [U256::from(slot + 1), U256::from(0x80), U256::MAX][slot as usize % 3];
    let slots = (0..slots).map(|slot| (U256::from(slot).into(), value(slot))).collect();
    Old { nonce: 1, balance: U256::from(5), code, slots }
}

fn sample() -> State {
    State::from([
        (at(1), Old { nonce: 7, balance: U256::ONE << 200, ..Old::default() }),
        (at(2), contract(CODE, 5)),
        (at(3), contract(CODE, 1)),
        (at(4), contract([&DELEGATION[..], &at(2)[..]].concat().into(), 0)),
        (at(5), Old { balance: U256::from(9), ..Old::default() }),
        (at(6), Old::default()),
    ])
}

fn root_of(state: &State) -> B256 {
    let change = |old: &Old| AccountChange {
        account: Some(Account {
            nonce: old.nonce,
            balance: old.balance,
            code_hash: keccak256(&old.code),
        }),
        slots: old.slots.iter().map(|(slot, value)| ((*slot).into(), *value)).collect(),
        wiped: false,
    };
    let accounts = state.iter().map(|(address, old)| (*address, change(old))).collect();
    state_root(&BlockChanges { accounts, codes: BTreeMap::new() }).unwrap()
}

/// One line for the root and one for each account, with the members in geth's order.
fn geth(state: &State, is_snapshot: bool) -> Vec<String> {
    let line = |(address, old): (&Address, &Old)| {
        let slot = |(slot, value): (&B256, &U256)| match is_snapshot {
            true => (keccak256(slot), hex::encode(alloy_rlp::encode(value))),
            false => (*slot, hex::encode(value.to_be_bytes_trimmed_vec())),
        };
        format!(
            r#"{{"balance":"{}","nonce":{},"root":"{}","codeHash":"{}","code":"{}","storage":{},{}"key":"{}"}}"#,
            old.balance,
            old.nonce,
            storage_root_unhashed(old.slots.clone()),
            keccak256(&old.code),
            old.code,
            json!(old.slots.iter().map(slot).collect::<BTreeMap<_, _>>()),
            if is_snapshot { String::new() } else { format!(r#""address":"{address}","#) },
            keccak256(address),
        )
    };
    [json!({ "root": root_of(state) }).to_string()]
        .into_iter()
        .chain(state.iter().map(line))
        .collect()
}

/// The output of `reth db list --json` for the three tables.
fn reth(state: &State) -> [String; 3] {
    let (mut accounts, mut slots, mut codes) = (Vec::new(), Vec::new(), Vec::new());
    for (address, Old { nonce, balance, code, slots: storage }) in state {
        let (key, hash) = (keccak256(address), (!code.is_empty()).then(|| keccak256(code)));
        accounts.push(json!([key, { "nonce": nonce, "balance": balance, "bytecode_hash": hash }]));
        for (slot, value) in storage {
            slots.push(json!([key, { "key": keccak256(slot), "value": value }]));
        }
        codes.push(json!([
            keccak256(code),
            match code.strip_prefix(&DELEGATION) {
                Some(to) => json!({ "Eip7702": { "delegated_address": Address::from_slice(to) } }),
                None => json!({ "LegacyAnalyzed": {
                "bytecode": format!("{code}0000"),
                "original_len": code.len(),
                "jump_table": { "order": "bitvec::order::Lsb0", "bits": 3, "data": [0] },
            } }),
            }
        ]));
    }
    [accounts, slots, codes].map(|rows| format!("{:#}\n", json!(rows)))
}

/// Returns the directory with the state file, or the error after checking that nothing is left.
fn import(dump: &str, root: B256) -> Result<TempDir, String> {
    let dir = tempdir().unwrap();
    // A small buffer makes tokens span several reads.
    let input = std::io::BufReader::with_capacity(7, dump.as_bytes());
    let result = import_dump(input, root, &dir.path().join(ImportedState::FILE), |_| ());
    assert_eq!(fs::read_dir(dir.path()).unwrap().count(), usize::from(result.is_ok()));
    result.map(|_| dir).map_err(|error| with_causes(&error))
}

#[test]
fn every_format_and_order_gives_the_same_state_file() {
    let (state, root) = (sample(), root_of(&sample()));
    let file = |dump: String| {
        fs::read(import(&dump, root).unwrap().path().join(ImportedState::FILE)).unwrap()
    };
    let lines = geth(&state, false);
    let expected = file(lines.join("\n"));
    let reversed: Vec<_> = lines.iter().rev().cloned().collect();
    let mut accounts = serde_json::Map::new();
    for (address, line) in state.keys().zip(&lines[1..]) {
        let mut account: Value = serde_json::from_str(line).unwrap();
        account.as_object_mut().unwrap().remove("address");
        let name = if *address == at(1) {
            format!("pre({})", keccak256(address))
        } else {
            address.to_string()
        };
        accounts.insert(name, account);
    }
    let collected = json!({ "root": hex::encode(root), "accounts": accounts });
    let init_state = state.iter().map(|(address, Old { nonce, balance, code, slots })| {
        let mut storage: BTreeMap<_, _> = slots.iter().map(|(key, it)| (*key, B256::from(*it))).collect();
        storage.insert(B256::repeat_byte(9), B256::ZERO);
        json!({ "address": address, "nonce": format!("{nonce:#x}"), "balance": balance, "code": code, "storage": storage }).to_string()
    });
    let alloc: serde_json::Map<_, _> = state
        .keys()
        .zip(&lines[1..])
        .map(|(address, line)| (address.to_string(), serde_json::from_str(line).unwrap()))
        .collect();
    let page = |skip, next: Value| {
        let accounts: serde_json::Map<_, _> =
            alloc.clone().into_iter().skip(skip).take(3).collect();
        json!({ "result": { "accounts": accounts, "next": next }, "error": null }).to_string()
    };
    for dump in [
        json!(alloc).to_string(),
        json!({ "config": {}, "nonce": "0x42", "alloc": alloc }).to_string(),
        page(0, json!("0x01")) + &page(3, Value::Null),
        format!("\u{feff}{}\r\n\r\n", reversed.join("\r\n")),
        geth(&state, true).join("\n"),
        // A balance above 2^64 as a JSON number.
        lines
            .join("\n")
            .replace(&format!("\"{}\"", U256::ONE << 200), &(U256::ONE << 200_usize).to_string()),
        format!("{collected:#}"),
        json!({ "jsonrpc": "2.0", "id": "a \"quoted\" \\", "result": collected }).to_string(),
        init_state.collect::<Vec<_>>().join("\n"),
        reth(&state).concat(),
    ] {
        assert!(file(dump.clone()) == expected, "{dump}");
    }
}

#[test]
fn a_bad_dump_is_rejected_with_its_line_and_leaves_no_file() {
    let (state, root) = (sample(), root_of(&sample()));
    let lines = geth(&state, false);
    let whole = lines.join("\n");
    let edited = |line: usize, from: &str, to: &str| {
        let mut lines = lines.clone();
        assert!(lines[line - 1].contains(from), "{from}");
        lines[line - 1] = lines[line - 1].replacen(from, to, 1);
        lines.join("\n")
    };
    let [accounts, slots, codes] = reth(&state);
    let address = format!(r#""address":"{}","#, at(2));
    for (dump, words) in [
        (whole[..whole.len() - 9].to_owned(), "line 7: the dump ends in the middle"),
        (lines[..6].join("\n"), "the 5 accounts of the dump have the state root"),
        (String::new(), "no account in a form that the import knows"),
        (format!(r#"{{"state":[{}]}}"#, lines[1]), "no account in a form that the import knows"),
        (format!("[{}]", lines[1]), "turn an array of accounts into lines"),
        (
            format!(r#"{{"result":{{"accounts":{{"{}":{}}},"next":"0x01"}}}}"#, at(1), lines[1]),
            "`debug_dumpBlock` returns only the first page",
        ),
        (
            r#"{"id":1,"error":{"message":"no"}}"#.to_owned(),
            r#"error, not a dump: {"message":"no"}"#,
        ),
        (r#"{"id":1,"result":null}"#.to_owned(), "response without a result"),
        (r#"{"id":1,"result":"0x1f8b"}"#.to_owned(), "use `anvil --dump-state`"),
        (edited(2, r#""nonce":7"#, r#""nonce":8"#), "the 6 accounts of the dump"),
        (
            edited(1, &root.to_string(), &B256::ZERO.to_string()),
            "line 1: the dump is of the state 0x00",
        ),
        (format!("{whole}\n{}", lines[1]), "line 8: the account is a duplicate of line 2"),
        (format!("{whole}\n{}", lines[3]), "line 8: a storage slot is a duplicate of line 4"),
        (edited(3, r#":"80""#, r#":"81""#), "line 3: the account's storage has the root"),
        (edited(3, r#":"80""#, r#":"8g""#), "line 3: a storage value is not hexadecimal"),
        (edited(3, r#":"ff"#, r#":"01ff"#), "line 3: a storage value is longer than 32 bytes"),
        (edited(3, &address, ""), "line 3: the account has no address, and its storage values"),
        (edited(3, "0x5f5400", "0x5f5401"), "line 3: the account's code does not match"),
        (whole.replace("0x5f5400", "0x"), "line 3: the account's code, with hash"),
        (edited(3, "0x0202", "0x0203"), "line 3: the account's key is not the hash"),
        (edited(2, r#""nonce":7"#, r#""nonce":-7"#), "line 2: nonce is not a whole number"),
        (edited(6, r#""9""#, &format!(r#""{}""#, U256::MAX)), "all balances together exceed"),
        (
            edited(4, &format!("{}\"}}", keccak256(at(3))), &format!("{}\"", keccak256(at(3)))),
            "line 5: expected `,` or `}`",
        ),
        (edited(4, "0x", "0x\n"), "line 4: control character"),
        (format!("{whole}\nINFO done"), "line 8: this is no JSON object"),
        (r#"{"balance":"1"}"#.to_owned(), "line 1: the account has neither"),
        (format!(r#"{{"code":"{}"}}"#, "0".repeat(3 << 20)), "line 1: a value is longer than"),
        (format!(r#"{{"{}"#, "0".repeat(3 << 20)), "line 1: a value is longer than"),
        (format!(r#"{{"storage":{{"1":[{}"#, "0,".repeat(2 << 20)), "line 1: a value is longer"),
        (format!(r#"{{"a":{}"#, "[".repeat(1 << 20)), "line 1: the dump ends in the middle"),
        (r#"{"result":"#.repeat(1 << 10), "line 1: recursion limit exceeded"),
        (format!("{slots}{codes}"), "has storage, but is missing"),
        (format!("{accounts}{slots}"), "add reth's table Bytecodes"),
    ] {
        let error = import(&dump, root).unwrap_err();
        assert!(error.contains(words), "{words}: {error}");
    }
}

fn genesis(alloc: &Value) -> Value {
    let mut genesis: Value = serde_json::from_str(crate::forks::tests::GENESIS).unwrap();
    genesis["config"]["pragueTime"] = json!(0);
    genesis["alloc"] = alloc.clone();
    genesis
}

fn load(dir: &Path, genesis: &Value) -> Result<EvmConfig, String> {
    let genesis = EvmGenesis::from_json(&genesis.to_string()).unwrap();
    let file = GenesisStateFile::beside(&dir.join("genesis.json"), &genesis).unwrap();
    let settings = EvmConfig { genesis, dir: dir.join("state"), state: StateOptions::default() };
    file.load_if_empty(&settings).map(|()| settings).map_err(|error| with_causes(&error))
}

#[test]
fn alloc_is_laid_over_the_state_and_a_node_loads_only_the_right_file() {
    let mut state = sample();
    // More slots than the reader holds in memory.
    state.insert(at(7), contract(CODE, 17_000));
    let dir = import(&geth(&state, true).join("\n"), root_of(&state)).unwrap();
    let (dir, file) = (dir.path(), &dir.path().join(ImportedState::FILE));
    let other = contract(Bytes::from_static(&[0x00]), 2);
    let entry = |old: &Old| {
        let storage: BTreeMap<_, _> =
            old.slots.iter().map(|(key, it)| (*key, B256::from(*it))).collect();
        json!({ "nonce": old.nonce, "balance": old.balance, "code": old.code, "storage": storage })
    };
    let mut alloc = json!({ at(2).to_string(): entry(&contract(CODE, 0)) });
    for number in [1, 3, 5].into_iter().chain(10..40) {
        alloc[at(number).to_string()] = entry(&other);
    }
    let mut genesis = genesis(&alloc);
    let mut collisions = add_imported_state(&mut genesis, file, |_| ()).unwrap().collisions;
    collisions.sort_by_key(|it| it.address);
    let expected = [
        (1, Resolution::Kept),
        (2, Resolution::SameCode),
        (3, Resolution::Kept),
        (5, Resolution::CodeAdded),
    ];
    assert_eq!(
        collisions,
        expected.map(|(it, resolution)| Collision { address: at(it), resolution })
    );
    let old_root = root_of(&state);
    state.extend((10..40).map(|number| (at(number), other.clone())));
    state.insert(at(5), Old { balance: U256::from(9), ..other });
    let named = json!({ "root": old_root, "genesisRoot": root_of(&state) });
    assert_eq!(genesis["config"]["importedState"], named);

    let rejected = |genesis: &Value, words: &str| {
        let error = load(dir, genesis).unwrap_err();
        assert!(error.contains(words), "{words}: {error}");
        assert!(!dir.join("state").exists(), "the failed load looks like a state");
        let genesis = EvmGenesis::from_json(&genesis.to_string()).unwrap();
        let checked = GenesisStateFile::beside(file, &genesis).unwrap().verify_with(&genesis);
        assert_eq!(with_causes(&checked.unwrap_err()), error);
    };
    let whole = fs::read(file).unwrap();
    fs::remove_file(file).unwrap();
    rejected(&genesis, "get the file from the chain's owner");
    fs::write(file, &whole[..whole.len() - 9]).unwrap();
    rejected(&genesis, "is damaged");
    let smaller = import(&geth(&sample(), true).join("\n"), root_of(&sample())).unwrap();
    fs::copy(smaller.path().join(ImportedState::FILE), file).unwrap();
    rejected(&genesis, "has the state with root");
    fs::write(file, &whole).unwrap();
    let mut edited = genesis.clone();
    edited["alloc"][at(99).to_string()] = json!({ "balance": "0x1" });
    rejected(&edited, "do not edit its alloc");

    let settings = load(dir, &genesis).unwrap();
    let store = StateStore::open(&settings.dir, StateOptions::default()).unwrap();
    let view = store.at_head().unwrap();
    assert_eq!(view.account(&at(99)).unwrap(), None);
    for (address, old) in &state {
        let account = view.account(address).unwrap().unwrap();
        assert_eq!((account.nonce, account.balance), (old.nonce, old.balance));
        assert_eq!(view.code(&account.code_hash).unwrap(), old.code);
        // A proof rebuilds trie nodes from the stored subtrie hashes, and verifies them.
        let slots: Vec<_> = old.slots.keys().step_by(97).copied().collect();
        let proof = store.proof(0, *address, &slots, &Cancellation::NEVER).unwrap();
        assert!(proof.storage.iter().zip(&slots).all(|(it, slot)| it.value == old.slots[slot]));
    }
    drop((view, store));
    // Later starts do not need the file.
    fs::remove_file(file).unwrap();
    EmbeddedExecutor::open(load(dir, &genesis).unwrap(), Arc::new(NoSenders)).unwrap();
}

#[test]
fn a_forged_state_file_with_a_valid_checksum_is_rejected() {
    let dir = import(&geth(&sample(), true).join("\n"), root_of(&sample())).unwrap();
    let (dir, file) = (dir.path(), &dir.path().join(ImportedState::FILE));
    let mut genesis = genesis(&json!({}));
    add_imported_state(&mut genesis, file, |_| ()).unwrap();
    let entries: Vec<_> = file::EntryReader::open(file).unwrap().map(Result::unwrap).collect();
    for left_out in 0..entries.len() {
        let out = fs::File::create(file).unwrap();
        let mut writer = file::EntryWriter::begin(out, root_of(&sample())).unwrap();
        for entry in entries[..left_out].iter().chain(&entries[left_out + 1..]) {
            writer.put(entry).unwrap();
        }
        writer.finish().unwrap();
        assert!(load(dir, &genesis).is_err(), "{:?}", entries[left_out]);
    }
}

#[test]
fn a_genesis_that_would_lose_money_or_stall_is_rejected() {
    let (system, code) = system_contracts()[2];
    let mut state = sample();
    state.insert(system, contract(CODE, 0));
    let dir = import(&geth(&state, false).join("\n"), root_of(&state)).unwrap();
    let link = BridgeLink { l1_chain_id: 1, bridge: at(9) };
    let mut cancun = genesis(&json!({}));
    cancun["config"].as_object_mut().unwrap().remove("pragueTime");
    for (mut genesis, words) in [
        (
            genesis(&json!(link.accounts(ande_contracts::rollup::gate_accounts()))),
            "cannot have a bridge",
        ),
        (
            genesis(&json!({ system.to_string(): { "balance": "0x0", "code": code } })),
            "system contract",
        ),
        (cancun, "set config.pragueTime to 0"),
    ] {
        let file = dir.path().join(ImportedState::FILE);
        let error = add_imported_state(&mut genesis, &file, |_| ()).unwrap_err().to_string();
        assert!(error.contains(words), "{words}: {error}");
    }
}
