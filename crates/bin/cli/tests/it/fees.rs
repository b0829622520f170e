//! The commands of `ande fees` that send transactions, with anvil as the rollup.

use std::{os::unix::fs::PermissionsExt as _, process::Command};

use alloy::{
    primitives::{Address, B256, U256, keccak256},
    providers::{Provider as _, ProviderBuilder},
    signers::local::PrivateKeySigner,
    sol_types::SolValue as _,
};
use ande_contracts::{CREATE2_FACTORY, CREATE2_FACTORY_CODE};
use ande_l1::test_support::Anvil;
use ande_primitives::fees::FUND;
use serde_json::{Value, json};

const ETHER: u128 = 1_000_000_000_000_000_000;
/// The storage slots of the fund's `held`, in the upper half, and of its `accounts`.
const HELD_SLOT: u8 = 4;
const ACCOUNTS_SLOT: u8 = 8;

#[tokio::test(flavor = "multi_thread")]
async fn the_fund_is_deployed_once_sponsored_and_collected_from() {
    let (dir, anvil) = (tempfile::tempdir().unwrap(), Anvil::start().await);
    let rollup = ProviderBuilder::new().connect_http(anvil.url());
    let set = async |method: &'static str, params: Value| {
        rollup.raw_request::<_, Value>(method.into(), params).await.unwrap();
    };
    let (secret, key) = (B256::repeat_byte(7), dir.path().join("key"));
    std::fs::write(&key, hex::encode(secret)).unwrap();
    std::fs::set_permissions(&key, std::fs::Permissions::from_mode(0o600)).unwrap();
    let account = PrivateKeySigner::from_bytes(&secret).unwrap().address();
    set("anvil_setBalance", json!([account, U256::from(10 * ETHER)])).await;
    let expect = |words: &[&str], succeeds: bool, text: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_ande"));
        command.arg("fees").args(words).args(["--node", anvil.url().as_str(), "--key"]).arg(&key);
        let output = command.env_remove("ANDE_CONFIG").env_remove("CONSENSUS_RPC_URL").output();
        let output = output.unwrap();
        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(output.status.success() == succeeds && said.contains(text), "{words:?}: {said}");
    };

    expect(&["sponsor", "1"], false, "run `ande fees deploy` first");
    set("anvil_setCode", json!([CREATE2_FACTORY, "0x"])).await;
    expect(&["deploy"], false, "unprotectedTransactions");
    set("anvil_setCode", json!([CREATE2_FACTORY, CREATE2_FACTORY_CODE])).await;
    expect(&["deploy", "--dry-run"], true, &format!("cast send {CREATE2_FACTORY} 0x0000"));
    expect(&["deploy"], true, "deployed the fee fund");
    expect(&["deploy"], true, "already deployed");
    expect(&["sponsor", "1.5", "--dry-run"], true, "'fund()' --value 1500000000000000000");
    expect(&["sponsor", "1.5"], true, "gave the fee fund 1.5 ether");
    assert_eq!(rollup.get_balance(FUND).await.unwrap(), U256::from(3 * ETHER / 2));
    assert_eq!(rollup.get_transaction_count(account).await.unwrap(), 2);

    expect(&["collect", "--on-rollup"], false, "nothing to collect");
    let (earned, to) = (U256::from(ETHER), Address::repeat_byte(0x77));
    let earned_slot = keccak256((account, U256::from(ACCOUNTS_SLOT)).abi_encode());
    set("anvil_setStorageAt", json!([FUND, earned_slot, B256::from(earned)])).await;
    let held = B256::from(earned << 128_usize);
    set("anvil_setStorageAt", json!([FUND, U256::from(HELD_SLOT), held])).await;
    expect(&["collect"], false, "no L1 endpoint");
    expect(&["collect", "--on-rollup", "--to", &to.to_string()], true, "paid 1 ether");
    assert_eq!(rollup.get_balance(to).await.unwrap(), earned);

    // A voting key that has stopped proposing has refunds, but no ether for gas.
    let (file, heir) = (dir.path().join("voting.key"), Address::repeat_byte(0x78));
    let voting = ande_signing::keys::create_validator_key(&file).unwrap().address();
    let earned_slot = keccak256((voting, U256::from(ACCOUNTS_SLOT)).abi_encode());
    set("anvil_setStorageAt", json!([FUND, earned_slot, B256::from(earned)])).await;
    set("anvil_setStorageAt", json!([FUND, U256::from(HELD_SLOT), held])).await;
    set("anvil_setBalance", json!([FUND, earned])).await;
    let sweep = |more: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_ande"));
        command.args(["validator", "sweep", "--l2-chain-id", "31337"]);
        command.args(["--node", anvil.url().as_str(), "--signer-key"]);
        command.arg(&file).args(["--to", &heir.to_string()]).args(more).env_remove("ANDE_CONFIG");
        let output = command.output().unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    for (more, text) in [
        (&["--dry-run"][..], "would pay 1 ether of refunds"),
        (&[], "the voting key has no gas"),
        (&["--key", key.to_str().unwrap()], "paid 1 ether of refunds"),
        (&[], "paid 0 ether of refunds"),
    ] {
        let said = sweep(more);
        assert!(said.contains(text), "{more:?}: {said}");
    }
    assert!(rollup.get_balance(heir).await.unwrap() >= earned);
}
