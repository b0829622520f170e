//! Compares the genesis accounts with what the contracts' own constructors leave on anvil.

use alloy::{
    primitives::{B256, Bytes, U256, keccak256},
    providers::DynProvider,
    sol,
};
use ande_client::provider::provider;
use ande_l1::test_support::{Anvil, install_predeploys};
use serde_json::{Value, json};

use super::*;

const L2_CHAIN_ID: u64 = 424_242;
/// More slots than any of the contracts declares.
const SLOTS: u8 = 12;

type Edit = fn(&mut GenesisAccount);

sol! {
    #[sol(rpc)]
    interface IPermit2 {
        function DOMAIN_SEPARATOR() returns (bytes32);
    }
}

fn pinned(name: &str) -> &'static Contract {
    CONTRACTS.iter().find(|contract| contract.name == name).unwrap()
}

async fn cheat(chain: &DynProvider, method: &'static str, params: Value) {
    let _: Value = chain.raw_request(method.into(), params).await.unwrap();
}

async fn chain_with_contracts(chain_id: u64) -> (Anvil, DynProvider) {
    let anvil = Anvil::start().await;
    let chain = provider(&anvil.url()).unwrap();
    cheat(&chain, "anvil_setChainId", json!([chain_id])).await;
    install_predeploys(anvil.url().as_str()).await;
    (anvil, chain)
}

#[tokio::test]
async fn the_accounts_equal_deployments_on_the_new_chain() {
    let (_l1, l1) = chain_with_contracts(11_155_111).await;
    let Predeploys { accounts, missing } = read(&l1, L2_CHAIN_ID).await.unwrap();
    assert_eq!((accounts.len(), missing), (CONTRACTS.len(), vec![]));

    let (_l2, l2) = chain_with_contracts(L2_CHAIN_ID).await;
    // The installer only copies the code of these contracts, so no constructor has run.
    let copied =
        ["Multicall3", "CREATE2 deployer", "Safe singleton factory", "CreateX", "Permit2", "WETH"];
    for &Contract { name, address, .. } in CONTRACTS.iter().filter(|it| !copied.contains(&it.name))
    {
        let account = &accounts[&address];
        assert!(account.code == Some(l2.get_code_at(address).await.unwrap()), "{name}");
        assert_eq!(account.nonce, Some(l2.get_transaction_count(address).await.unwrap()), "{name}");
        let storage = account.storage.clone().unwrap_or_default();
        for slot in 0..SLOTS {
            let ours = storage.get(&B256::with_last_byte(slot)).copied().unwrap_or_default();
            let theirs = l2.get_storage_at(address, U256::from(slot)).await.unwrap();
            assert_eq!(ours, B256::from(theirs), "slot {slot} of {name}");
        }
    }

    // The installed Permit2 has cached another chain's separator, so it computes this one.
    let permit2 = IPermit2::new(pinned("Permit2").address, &l2);
    let computed = permit2.DOMAIN_SEPARATOR().call().await.unwrap();
    let code = accounts[permit2.address()].code.clone().unwrap();
    assert!(code.windows(32).any(|word| word == computed));
    cheat(&l2, "anvil_setCode", json!([permit2.address(), code])).await;
    assert_eq!(permit2.DOMAIN_SEPARATOR().call().await.unwrap(), computed);

    // The genesis does not depend on the L1, even where WETH has Sepolia's address.
    let weth = pinned("WETH");
    let code = l2.get_code_at(weth.l1_addresses[0]).await.unwrap();
    cheat(&l2, "anvil_setCode", json!([weth.l1_addresses[0], "0x00"])).await;
    cheat(&l2, "anvil_setCode", json!([weth.l1_addresses[1], code])).await;
    assert!(read(&l2, L2_CHAIN_ID).await.unwrap().accounts == accounts);
    assert_eq!(keccak256(accounts[&weth.address].code.as_ref().unwrap()), weth.code_hash);
}

#[tokio::test]
async fn absent_contracts_are_named_and_changed_ones_are_rejected() {
    let (_anvil, l1) = chain_with_contracts(1).await;
    cheat(&l1, "anvil_setCode", json!([pinned("CreateX").address, "0x"])).await;
    let Predeploys { accounts, missing } = read(&l1, L2_CHAIN_ID).await.unwrap();
    assert_eq!(missing, ["CreateX"]);

    let from_file = serde_json::from_str(&json!(accounts).to_string()).unwrap();
    let Checked { present, missing, problems } = check(&from_file, L2_CHAIN_ID);
    assert_eq!((present.len(), missing, problems), (CONTRACTS.len() - 1, vec!["CreateX"], vec![]));
    assert_eq!(check(&accounts, L2_CHAIN_ID + 1).problems.len(), 2);

    let edits: [(&str, Edit); 5] = [
        ("Safe 1.4.1", |account| account.storage = None),
        ("WETH", |account| {
            account.storage.as_mut().unwrap().extend([(B256::repeat_byte(7), B256::repeat_byte(7))])
        }),
        ("EntryPoint 0.7", |account| account.nonce = Some(1)),
        ("EntryPoint 0.8", |account| account.balance = U256::ONE),
        ("Permit2", |account| account.code = Some(Bytes::from_static(&[0]))),
    ];
    for (name, edit) in edits {
        let mut edited = accounts.clone();
        edit(edited.get_mut(&pinned(name).address).unwrap());
        let problems = check(&edited, L2_CHAIN_ID).problems;
        assert!(problems.len() == 1 && problems[0].contains(name), "{problems:?}");
    }

    let permit2 = pinned("Permit2").address;
    let mut code = l1.get_code_at(permit2).await.unwrap().to_vec();
    code[100] ^= 1;
    cheat(&l1, "anvil_setCode", json!([permit2, Bytes::from(code)])).await;
    let error = read(&l1, L2_CHAIN_ID).await.unwrap_err().to_string();
    assert!(error.contains("is not Permit2"), "{error}");
}
