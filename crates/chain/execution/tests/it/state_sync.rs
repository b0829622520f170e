//! States that go to other nodes, and back to older blocks.

use std::{collections::BTreeSet, path::Path};

use alloy_primitives::{Address, Bytes, U256, keccak256};
use ande_execution::state::{
    Account, AccountChange, BlockChanges, BlockMeta, StateChunk, StateError, StateExport,
    StateImport, StateOptions, StateStore, StateWant,
};
use ande_util::failpoint::test_support::Random;

use crate::state_common::{Model, check_state, genesis, next_block};

fn options() -> StateOptions {
    StateOptions {
        history_blocks: 100,
        recent: 4,
        state_bytes: 10 << 10,
        ..StateOptions::default()
    }
}

fn chain(dir: &Path, blocks: u64) -> (StateStore, Model, Random) {
    let (mut model, mut random) = (Model::default(), Random(21));
    let store = StateStore::open(dir, options()).unwrap();
    genesis(&store, &mut model, &mut random);
    for _ in 0..blocks {
        next_block(&store, &mut model, &mut random);
    }
    store.flush().unwrap();
    (store, model, random)
}

/// More than fits into one piece, of accounts and of slots of one account.
fn grow(store: &StateStore) -> BlockMeta {
    let plain = AccountChange { account: Some(Account::default()), ..AccountChange::default() };
    let accounts = (1_000..10_000_u64)
        .map(|index| (Address::from_word(keccak256(index.to_be_bytes())), plain.clone()));
    let mut changes = BlockChanges { accounts: accounts.collect(), ..BlockChanges::default() };
    for (address, slots) in [(1, 10_000), (2, 600), (3, 40)] {
        let slots = (0..slots).map(|slot| (U256::from(slot), U256::from(slot + 1))).collect();
        let contract = AccountChange { slots, ..plain.clone() };
        changes.accounts.insert(Address::with_last_byte(address), contract);
    }
    let prepared = store.prepare(changes).unwrap();
    let number = store.head().unwrap().number + 1;
    let hash = keccak256(number.to_be_bytes());
    let meta = BlockMeta { number, hash, state_root: prepared.root(), timestamp: number };
    store.apply(meta, prepared, Bytes::from_static(b"receipts")).unwrap();
    store.flush().unwrap();
    meta
}

/// Takes what is missing, up to so many pieces that come from the other state. Returns whether all is
/// there, and how many came.
fn copy(export: &StateExport, import: &StateImport, mut limit: usize) -> (bool, usize) {
    let root = StateWant::root(export.block().state_root, export.accounts().unwrap()).unwrap();
    let (mut missing, mut came) = (BTreeSet::from([root]), 0);
    while let Some(want) = missing.pop_first() {
        if let Some(below) = import.resume(&want).unwrap() {
            missing.extend(below);
            continue;
        }
        if limit == 0 {
            return (false, came);
        }
        (limit, came) = (limit - 1, came + 1);
        let want = StateWant::from_bytes(&want.to_bytes()).unwrap();
        let chunk = export.read(&want).unwrap().unwrap();
        missing.extend(
            import.put(&want, &StateChunk::from_bytes(&chunk.to_bytes()).unwrap()).unwrap(),
        );
    }
    (true, came)
}

#[test]
fn state_sync_resumes_after_interruptions_and_gives_the_same_state() {
    let dir = tempfile::tempdir().unwrap();
    let (store, mut model, mut random) = chain(&dir.path().join("from"), 30);
    let meta = grow(&store);
    let export = store.export().unwrap();
    assert_eq!(export.block(), meta);
    // The node goes on.
    let change = AccountChange {
        account: Some(Account { nonce: 9, ..Account::default() }),
        ..AccountChange::default()
    };
    for number in 1..=5 {
        let accounts = [(Address::with_last_byte(number), change.clone())].into_iter().collect();
        let prepared = store.prepare(BlockChanges { accounts, ..BlockChanges::default() }).unwrap();
        let number = store.head().unwrap().number + 1;
        let next = BlockMeta { number, state_root: prepared.root(), ..meta };
        store.apply(next, prepared, Bytes::new()).unwrap();
    }
    store.flush().unwrap();

    let to = dir.path().join("to");
    let (mut rounds, mut total) = (0, 0);
    loop {
        let import = StateImport::open(&to, &options()).unwrap();
        let (is_complete, came) = copy(&export, &import, 7);
        (rounds, total) = (rounds + 1, total + came);
        if is_complete {
            let blocks: Vec<_> =
                (20..=30).map(|number| model.block(number)).chain([meta]).collect();
            import.finish(model.block(0), &blocks, export.receipts().unwrap()).unwrap();
            break;
        }
    }
    assert!(rounds > 3 && total < 7 * rounds, "{total} pieces in {rounds} rounds");
    let copied = StateStore::open(&to, options()).unwrap();
    assert_eq!((copied.head(), copied.genesis()), (Some(meta), Some(model.block(0))));
    assert_eq!(copied.receipts(31).unwrap().unwrap(), Bytes::from_static(b"receipts"));
    assert!(matches!(copied.at(30), Err(StateError::Pruned { number: 30, oldest: 31 })));
    // Both go on in the same way.
    drop((export, store));
    StateStore::rewind(&dir.path().join("from"), &options(), 31).unwrap();
    let store = StateStore::open(&dir.path().join("from"), options()).unwrap();
    for number in 32..60 {
        let changes = model.random_changes(&mut random);
        let [one, other] = [&store, &copied].map(|store| {
            let prepared = store.prepare(changes.clone()).unwrap();
            let (root, hash) = (prepared.root(), keccak256(prepared.root()));
            let meta = BlockMeta { number, hash, state_root: root, timestamp: number };
            store.apply(meta, prepared, Bytes::new()).unwrap();
            root
        });
        assert_eq!(one, other);
    }
}

#[test]
fn an_export_counts_the_bytes_written_since_its_snapshot() {
    let dir = tempfile::tempdir().unwrap();
    let (store, ..) = chain(dir.path(), 3);
    let held = store.export().unwrap();
    assert_eq!(held.held_bytes(), 0);
    grow(&store);
    store.flush().unwrap();
    assert!(held.held_bytes() > 4 << 20, "20,000 entries and their history: {}", held.held_bytes());
    assert_eq!(store.export().unwrap().held_bytes(), 0);
}

#[test]
fn chunks_of_other_states_are_rejected() {
    let dir = tempfile::tempdir().unwrap();
    let (store, ..) = chain(&dir.path().join("from"), 3);
    grow(&store);
    let export = store.export().unwrap();
    let import = StateImport::open(&dir.path().join("to"), &options()).unwrap();
    let root = StateWant::root(export.block().state_root, export.accounts().unwrap()).unwrap();
    let (mut missing, mut chunks, mut random) = (BTreeSet::from([root]), Vec::new(), Random(4));
    while let Some(want) = missing.pop_first() {
        let chunk = export.read(&want).unwrap().unwrap();
        let bytes = chunk.to_bytes();
        for _ in 0..20 {
            let mut changed = bytes.clone();
            let bit = random.next(8 * bytes.len() as u64) as usize;
            changed[bit / 8] ^= 1 << (bit % 8);
            // The numbers of entries are hints, which change nothing in what is stored.
            if let Ok(changed) = StateChunk::from_bytes(&changed)
                && let Ok(below) = import.put(&want, &changed)
            {
                assert!(matches!(chunk, StateChunk::Parts(_) | StateChunk::Accounts(_)));
                assert_ne!(below, BTreeSet::new());
            }
        }
        if let Some(other) = chunks.last() {
            assert!(matches!(import.put(&want, other), Err(StateError::Chunk(_))));
        }
        missing.extend(import.put(&want, &chunk).unwrap());
        chunks.push(chunk);
    }
    assert!(chunks.len() > 20);
    let wrong = BlockMeta { state_root: keccak256("other"), ..export.block() };
    let refused = import.finish(wrong, &[wrong], Bytes::new()).unwrap_err();
    assert!(matches!(refused, StateError::Damaged(_)), "{refused}");
}

#[test]
fn a_state_rewinds_as_far_as_its_history_reaches() {
    let dir = tempfile::tempdir().unwrap();
    let (store, mut model, mut random) = chain(dir.path(), 180);
    drop(store);
    let refused = StateStore::rewind(dir.path(), &options(), 60).unwrap_err();
    assert!(matches!(refused, StateError::Pruned { number: 60, oldest: 80 }), "{refused}");
    for to in [200, 179, 90] {
        StateStore::rewind(dir.path(), &options(), to).unwrap();
        let store = StateStore::open(dir.path(), options()).unwrap();
        let head = to.min(store.head().unwrap().number);
        assert_eq!(store.head(), Some(model.block(head)));
        for number in [80, 85, head - 1, head] {
            check_state(&store.at(number).unwrap(), &model, number);
        }
        assert!(
            store.receipts(head + 1).unwrap().is_none() && store.block(head + 1).unwrap().is_none()
        );
    }
    // Other blocks follow now.
    model.worlds.truncate(91);
    model.blocks.truncate(91);
    let store = StateStore::open(dir.path(), options()).unwrap();
    for number in 91..130 {
        next_block(&store, &mut model, &mut random);
        if number % 10 == 0 {
            check_state(&store.at(number).unwrap(), &model, number);
            check_state(&store.at(86).unwrap(), &model, 86);
        }
    }
}
