//! An attester vanishes, and the parties repair and upgrade the bridge while a withdrawal waits.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path};

use alloy::{
    contract::RawCallBuilder,
    primitives::{Address, Bytes, bytes},
    providers::Provider as _,
};
use ande_client::{
    amount::wei,
    deployment::connect,
    owner::Session,
    proposal::{Administered, Part, propose},
    sender::Sender,
    wait::wait_until,
};
use ande_contracts::{AndeBridge, AndeBridgeProxy, IMPLEMENTATION_SLOT};
use ande_devnet::{Account, BANK_KEY, cli_binary};
use ande_primitives::{GATE, fees::FUND};
use ande_signing::keys::{ATTESTER_KEY_FILE, VALIDATOR_KEY_FILE, create_validator_key};
use ande_testkit::{Plan, TestCluster, run_program};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

use super::{addresses, arrived, mismatches, round_trip};
use crate::{devnet::BUSY, eras::HOUR};

/// Creates a contract that returns 1 for every call.
const ALWAYS_ONE: Bytes = bytes!("6760015f5260205ff35f5260086018f3");

#[tokio::test]
async fn a_withdrawal_outlasts_a_new_key_a_new_committee_and_new_code() -> Result<()> {
    let fees = Some(json!([{ "time": 0, "idleIntervalMs": 0 }]));
    TestCluster::start(Plan { bridge: true, attesters: 2, fees, ..Plan::default() })
        .await?
        .observed(async |cluster| {
            // Both attesters must sign, so only a new committee can record the withdrawal.
            cluster.stop_attester(1).await?;
            round_trip::deposit_and_withdraw(cluster, 0).await?;
            let owner = cluster.dir().join("owner.key");
            fs::write(&owner, BANK_KEY)?;
            fs::set_permissions(&owner, fs::Permissions::from_mode(0o600))?;
            // After a jump of L1's clock, nodes reject transactions until the next batch.
            let copies = deploy_on_rollup(cluster).await?;
            let key = rotate(cluster).await?;
            replace_committee(cluster, &owner, key).await?;
            upgrade(cluster, &owner, copies).await?;
            repair_the_gate(cluster, &owner).await?;
            round_trip::claim(cluster, 0).await?;
            ensure!(mismatches(cluster, 0).await == Some(0), "the upgrade raised the fraud alarm");
            Ok(())
        })
        .await
}

/// Runs `ande` with a key, and returns its JSON result.
async fn ande(cluster: &TestCluster, line: &str, key: &Path) -> Result<Value> {
    let node = cluster.node(0)?;
    let (config, key) = (node.config_file().display().to_string(), key.display().to_string());
    let flags = ["--config", &config, "--key", &key, "--json"];
    let words: Vec<&str> = line.split(' ').chain(flags).collect();
    Ok(serde_json::from_str(&run_program(&cli_binary()?, &words, node.dir()).await?)?)
}

/// Three of the four validators vote at the same time, so their votes may share an L1 block.
async fn validators(cluster: &TestCluster, line: &str) -> Result<()> {
    let vote = async |index| {
        ande(cluster, line, &cluster.node(index)?.dir().join(VALIDATOR_KEY_FILE)).await
    };
    tokio::try_join!(vote(0), vote(1), vote(2)).map(drop)
}

async fn rejected(cluster: &TestCluster, line: &str, key: &Path, reason: &str) -> Result<()> {
    let error = ande(cluster, line, key).await.err().wrap_err_with(|| format!("{line} works"))?;
    ensure!(error.to_string().contains(reason), "{error}");
    Ok(())
}

async fn withdrawal_is_ready(cluster: &TestCluster) -> Result<bool> {
    let proof: Value = cluster.rpc(0)?.call("ande_getMessageProof", json!([0])).await?;
    Ok(proof["state"] == "ready")
}

/// Gives the first attester a new key, and returns its address.
async fn rotate(cluster: &mut TestCluster) -> Result<Address> {
    let (present, next) =
        (cluster.attester(0)?.dir().join(ATTESTER_KEY_FILE), cluster.dir().join("next.key"));
    let key = create_validator_key(&next)?.address();
    let bank = Account::bank(&cluster.cluster().l1_url())?;
    for account in [cluster.attester(0)?.address(), key] {
        bank.send_ether(account, wei(1)).await?;
    }
    let rotated = ande(cluster, &format!("attester rotate {key}"), &present).await?;
    ensure!(rotated["seat"] == 0 && rotated["in_effect"] == true, "{rotated}");
    cluster.stop_attester(0).await?;
    fs::rename(next, present)?;
    cluster.restart_attester(0)?;
    Ok(key)
}

async fn replace_committee(cluster: &TestCluster, owner: &Path, key: Address) -> Result<()> {
    let url = cluster.attester(0)?.rpc_url();
    let line = format!("owner replace-attesters {key}={url} --threshold 1");
    ande(cluster, &line, owner).await?;
    validators(cluster, "proposal veto 1").await?;
    rejected(cluster, "proposal execute 1", owner, "no proposal is open").await?;

    ande(cluster, &line, owner).await?;
    validators(cluster, "proposal approve 2").await?;
    rejected(cluster, "proposal execute 2", owner, "is not due").await?;
    cluster.pass_on_l1(14 * 24 * HOUR).await?;
    ensure!(!withdrawal_is_ready(cluster).await?, "one of two attesters had a root recorded");
    ande(cluster, "proposal execute 2", owner).await?;
    cluster.say("the validators have replaced the committee");
    Ok(())
}

/// Returns the addresses of a faulty gate and of a copy of the fee fund.
async fn deploy_on_rollup(cluster: &TestCluster) -> Result<[Address; 2]> {
    let bank = Account::bank(&cluster.node(0)?.rpc_url())?;
    let gate = RawCallBuilder::new_raw_deploy(bank.provider(), ALWAYS_ONE).deploy().await?;
    let fund = RawCallBuilder::new_raw_deploy(bank.provider(), Part::FeeFund.code().initcode());
    Ok([gate, fund.deploy().await?])
}

/// `ande network upgrade` skips code that a contract already has, so the test proposes other code
/// with the function that the command calls. The gate's new code is faulty.
async fn upgrade(cluster: &TestCluster, owner: &Path, copies: [Address; 2]) -> Result<()> {
    let (l1, bridge) = (cluster.l1()?, addresses(cluster)?.bridge);
    let copy = *AndeBridge::deploy(&l1).await?.address();
    let (url, consensus) = (cluster.cluster().l1_url(), cluster.cluster().contracts().consensus);
    let contracts = Administered::open(&l1, consensus, Some(bridge)).await?;
    let parts = [(Part::Bridge, copy), (Part::Gate, copies[0]), (Part::FeeFund, copies[1])];
    let calls =
        parts.into_iter().filter_map(|(part, code)| contracts.upgrade(part, code)).collect();
    let deployment = connect(url.parse()?, consensus, None).await?;
    let session = Session::open(deployment, Sender::with_key(BANK_KEY.parse()?)).await?;
    propose(session.with_admin(contracts), calls).await?;

    let attester = cluster.attester(0)?.dir().join(ATTESTER_KEY_FILE);
    let line = "proposal approve 3 --accept-unrecognized";
    tokio::try_join!(validators(cluster, line), ande(cluster, line, &attester))?;
    cluster.pass_on_l1(2 * 24 * HOUR).await?;
    wait_until("the new committee's record is ready", BUSY, async || {
        cluster.pass_on_l1(HOUR / 360).await?;
        Ok(withdrawal_is_ready(cluster).await?.then_some(()))
    })
    .await?;
    ande(cluster, "proposal execute 3", owner).await?;
    let proxy = AndeBridgeProxy::new(bridge, &l1);
    let upgrades = proxy.Upgraded_filter().from_block(0).query().await?;
    let code = upgrades.last().map(|(upgraded, _)| upgraded.implementation);
    ensure!(code == Some(copy), "the bridge runs {code:?}");
    arrived(cluster).await?;
    let bank = Account::bank(&cluster.node(0)?.rpc_url())?;
    for (proxy, copy) in [GATE, FUND].into_iter().zip(copies) {
        let code = bank.provider().get_storage_at(proxy, IMPLEMENTATION_SLOT.into()).await?;
        ensure!(Address::from_word(code.into()) == copy, "{proxy} runs {code:x}");
    }
    Ok(())
}

/// A node that starts compares the last record again, and the faulty gate must not make it stop.
async fn repair_the_gate(cluster: &mut TestCluster, owner: &Path) -> Result<()> {
    cluster.kill(0).await?;
    cluster.restart(0)?;
    cluster.wait_in_sync(BUSY).await?;
    let upgrade = format!("network upgrade --node {}", cluster.node(0)?.rpc_url());
    let proposed = ande(cluster, &upgrade, owner).await?;
    ensure!(proposed["replacements"].as_array().map(Vec::len) == Some(2), "{proposed}");
    let attester = cluster.attester(0)?.dir().join(ATTESTER_KEY_FILE);
    let line = "proposal approve 4";
    tokio::try_join!(validators(cluster, line), ande(cluster, line, &attester))?;
    cluster.pass_on_l1(2 * 24 * HOUR).await?;
    ande(cluster, "proposal execute 4", owner).await?;
    arrived(cluster).await?;
    let left = ande(cluster, &upgrade, owner).await?;
    ensure!(left["replacements"] == json!([]), "{left}");
    Ok(())
}
