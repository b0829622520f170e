//! Inclusion lists on a cluster in which one of four validators censors a sender.

use std::time::Duration;

use ande_client::wait::wait_until;
use ande_testkit::{Plan, TestCluster};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::json;

use crate::{
    delay::{censored_wallet, censoring},
    documents::{path, run},
    fees,
};

const CENSOR: usize = 1;
const LIMIT: Duration = Duration::from_secs(120);
/// The contract's status of a jailed validator.
const JAILED: u8 = 2;

async fn with_censor(rotation: u32, windows_per_epoch: u32) -> Result<TestCluster> {
    let fees = Some(json!([fees::entry(0, json!({ "idleIntervalMs": 0 }))]));
    let plan = Plan { bridge: true, fees, enforces_lists: true, ..Plan::default() };
    let mut cluster = TestCluster::start(Plan { rotation, windows_per_epoch, ..plan }).await?;
    cluster.stop(CENSOR).await?;
    cluster.processes().start_node_with(CENSOR, &censoring())?;
    cluster.wait_in_sync(LIMIT).await?;
    Ok(cluster)
}

/// Sends the transactions of a censored sender, each after the receipt of the last, until `is_done`
/// accepts the status of one.
async fn send_until(
    cluster: &TestCluster,
    limit: Duration,
    is_done: impl AsyncFn(&serde_json::Value) -> Result<bool>,
) -> Result<serde_json::Value> {
    let (mut wallet, rpc) = (censored_wallet(cluster).await?, cluster.rpc(0)?);
    wait_until("the censor has been caught", limit, async || {
        let transfer = wallet.next_transfer()?;
        cluster.submit(&rpc, &transfer).await?;
        wait_until("a block has the transfer", LIMIT, async || {
            Ok(rpc.transaction_height(transfer.hash).await?)
        })
        .await?;
        let url = format!("{}/tx/{}", rpc.url(), transfer.hash);
        let status = serde_json::from_slice(
            &ande_net::http_client::json_body(cluster.get(url).await?, 1 << 20).await?,
        )?;
        Ok(is_done(&status).await?.then_some(status))
    })
    .await
}

#[tokio::test]
async fn a_censor_loses_its_window_and_the_commands_name_it() -> Result<()> {
    let scenario = async |cluster: &mut TestCluster| {
        let is_left_out = async |status: &serde_json::Value| Ok(status["left_out_by"].is_array());
        let status = send_until(cluster, LIMIT, is_left_out).await?;
        let (censor, height) = (cluster.node(CENSOR)?, status["block_number"].as_u64());
        let block = cluster.chain(0)?.block(height.wrap_err("no height")?).await?;
        let header = block.wrap_err("no block")?.header;
        ensure!(header.skip.0 > 0 && header.proposer != censor.address(), "{header:?}");

        let hash = status["tx_hash"].as_str().wrap_err("no hash")?;
        let (l1, l2) = (cluster.cluster().l1_url(), cluster.node(0)?.rpc_url());
        let variables = [("PATH".to_owned(), path()?)].into();
        let ande =
            async |line: String| run(&format!("ande {line}"), &variables, cluster.dir()).await;
        let said = ande(format!("tx {hash} --node {l2}")).await?;
        ensure!(said.contains(&format!("left out by    [{}]", censor.id())), "{said}");
        let consensus = cluster.cluster().contracts().consensus;
        let list =
            format!("validator list --node {l2} --consensus {consensus} --l1-rpc {l1} --json");
        let list: serde_json::Value = serde_json::from_str(&ande(list).await?)?;
        for validator in list.as_array().wrap_err("no list")? {
            let has_objections = validator["objections"].as_u64().wrap_err("no count")? > 0;
            ensure!(has_objections == (validator["id"] == censor.id()), "{list}");
        }
        let series = format!("ande_inclusion_objections_total{{proposer=\"{}\"}}", censor.id());
        ensure!(cluster.counter(0, &series).await? > 0);
        Ok(())
    };
    with_censor(25, 1_000).await?.observed(scenario).await
}

#[tokio::test]
async fn a_persistent_censor_is_jailed() -> Result<()> {
    let scenario = async |cluster: &mut TestCluster| {
        let (consensus, id) = (cluster.consensus()?, cluster.node(CENSOR)?.id());
        let is_jailed = async |_: &serde_json::Value| {
            Ok(consensus.getValidator(id).call().await?.status == JAILED)
        };
        send_until(cluster, 4 * LIMIT, is_jailed).await?;
        let events = consensus.ValidatorJailed_filter().from_block(0).query().await?;
        let [(jail, _)] = &events[..] else { eyre::bail!("others are jailed too: {events:?}") };
        cluster.say(&format!("the censor missed {} of {} windows", jail.missed, jail.assigned));
        Ok(())
    };
    with_censor(25, 8).await?.observed(scenario).await
}
