//! Applications use the contracts that `ande network apply` puts into a genesis.

use std::{fs, path::Path};

use alloy::{
    hex,
    primitives::{Address, utils::parse_ether},
    providers::Provider as _,
};
use ande_deploy::genesis::{L2_CHAIN_ID, account_key};
use ande_devnet::{Account, Mode, cli_binary, in_path, repository_root};
use ande_l1::test_support::{Anvil, L1_CHAIN_ID, install_predeploys};
use ande_testkit::{Plan, TestCluster, json_in, run_program};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

/// The cluster hands out the low accounts.
const ACCOUNT: usize = 200;

/// Deploys a network on an L1 that has the standard contracts, and returns its genesis.
async fn apply(dir: &Path) -> Result<Value> {
    let l1 = Anvil::start().await;
    let (url, ande) = (l1.url().to_string(), cli_binary()?);
    install_predeploys(&url).await;
    let created = json_in(&run_program(&ande, &["network", "init", "--json"], dir).await?)?;
    let bank = Account::bank(&url)?;
    let deployer = serde_json::from_value(created["deployer"].clone())?;
    bank.send_ether(deployer, parse_ether("100")?).await?;
    let [multisig, guardian, attester] = [0x51, 0x52, 0x53].map(Address::repeat_byte);
    let code = json!([multisig, "00".repeat(32)]);
    let _: Value = bank.provider().raw_request("anvil_setCode".into(), code).await?;
    let validators = json!([0x61, 0x62, 0x63, 0x64].map(Address::repeat_byte));
    let file = dir.join("network.toml");
    let text = fs::read_to_string(&file)?
        .replace("chain_id = 11155111", &format!("chain_id = {L1_CHAIN_ID}"))
        .replace("\nid = 0", &format!("\nid = {L2_CHAIN_ID}"))
        .replace("proposers = []", &format!("proposers = ['{multisig}']"))
        .replace("guardian = \"\"", &format!("guardian = '{guardian}'"))
        .replace("owners = []", &format!("owners = {validators}"))
        .replace(
            "attesters = []",
            &format!("attesters = [{{ address = '{attester}', url = 'http://127.0.0.1:1' }}]"),
        );
    fs::write(file, text)?;
    let words = ["network", "apply", "--json", "--l1-rpc", &url];
    let applied = json_in(&run_program(&ande, &words, dir).await?)?;
    ensure!(applied["missing_predeploys"] == json!([]), "{applied}");
    Ok(serde_json::from_slice(&fs::read(dir.join("genesis.json"))?)?)
}

#[tokio::test]
async fn a_safe_and_user_operations_work_at_the_default_addresses_of_the_libraries() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let genesis = apply(dir.path()).await?;
    // The network's genesis funds nobody. One node with its accounts and with funded test accounts
    // saves the launch and a deposit, and needs neither the gate nor the fee fund.
    let mut accounts = genesis["alloc"].as_object().wrap_err("no accounts")?.clone();
    let is_ours =
        |address: Address| [ande_execution::GATE, ande_primitives::fees::FUND].contains(&address);
    accounts.retain(|address, _| !address.parse().is_ok_and(is_ours));
    let accounts = Some(accounts.into());
    let plan = Plan { mode: Mode::Single, stakes: vec![1000], accounts, ..Plan::default() };
    TestCluster::start(plan)
        .await?
        .observed(async |cluster| {
            let script = repository_root().join("crates/testing/testkit/l2/predeploys.mjs");
            let key = hex::encode_prefixed(account_key(ACCOUNT)?.to_bytes());
            let words = [script.display().to_string(), cluster.node(0)?.rpc_url(), key];
            let node = in_path("node").wrap_err("node is not installed")?;
            let worked = run_program(&node, &words, cluster.dir()).await?;
            cluster.say(&worked);
            ensure!(worked.starts_with("Safe 1.5.0, Safe 1.4.1, EntryPoint"), "{worked}");
            Ok(())
        })
        .await
}
