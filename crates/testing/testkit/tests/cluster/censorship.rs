//! Inclusion lists on a cluster in which up to a third of the validators censor a sender.

use std::time::Duration;

use alloy::primitives::U256;
use ande_client::{amount::wei, wait::wait_until};
use ande_contracts::{AndeRewards, AndeToken};
use ande_devnet::Account;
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

/// Starts the smallest set that tolerates the `censors`, which are positions of nodes.
async fn with_censors(censors: &[usize], windows_per_epoch: u32) -> Result<TestCluster> {
    let fees = Some(json!([fees::entry(0, json!({ "idleIntervalMs": 0 }))]));
    let plan = Plan { bridge: true, fees, enforces_lists: true, rotation: 25, ..Plan::default() };
    let stakes = vec![1_000; 3 * censors.len() + 1];
    let mut cluster = TestCluster::start(Plan { stakes, windows_per_epoch, ..plan }).await?;
    for &censor in censors {
        cluster.stop(censor).await?;
        cluster.processes().start_node_with(censor, &censoring())?;
    }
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
        let log = std::fs::read_to_string(censor.dir().join("node.log"))?;
        ensure!(log.contains("this validator's block got no quorum"), "the censor is not told");

        let list = format!("validator list --consensus {consensus} --l1-rpc {l1}");
        let said = ande(format!("{list} --node http://127.0.0.1:1")).await?;
        ensure!(said.contains("no objections were read from"), "{said}");
        Ok(())
    };
    with_censors(&[CENSOR], 1_000).await?.observed(scenario).await
}

#[tokio::test]
async fn persistent_censors_are_jailed_and_lose_their_rewards() -> Result<()> {
    const CENSORS: [usize; 2] = [2, 5];
    const PROGRAM: U256 = U256::ONE;
    let scenario = async |cluster: &mut TestCluster| {
        let (bank, consensus) = (Account::bank(&cluster.cluster().l1_url())?, cluster.consensus()?);
        let rewards = AndeRewards::deploy(bank.provider().clone(), *consensus.address()).await?;
        let token = AndeToken::new(cluster.cluster().contracts().token, bank.provider());
        let approve = token.approve(*rewards.address(), U256::MAX);
        bank.send("approve", approve.into_transaction_request()).await?;
        let epoch = consensus.currentEpoch().call().await? + 1;
        let fund = rewards.fundTimed(*token.address(), epoch, 1, wei(700).to(), U256::ONE);
        bank.send("fund rewards", fund.into_transaction_request()).await?;

        let jails = async || consensus.ValidatorJailed_filter().from_block(0).query().await;
        let is_over = async |_: &serde_json::Value| {
            let is_closed = consensus.currentEpoch().call().await? > epoch;
            Ok(is_closed && jails().await?.len() >= CENSORS.len())
        };
        send_until(cluster, 4 * LIMIT, is_over).await?;
        let jails = jails().await?;
        let ids = CENSORS.map(|index| cluster.cluster().nodes()[index].id());
        for (place, member) in (0..).zip(consensus.getValidatorSet(epoch).call().await?) {
            let earned = rewards.earned(PROGRAM, member.id, epoch, place).call().await?;
            let jail = jails.iter().find(|(jail, _)| jail.id == member.id);
            let missed = jail.map(|(jail, _)| (jail.missed, jail.assigned));
            let outcome =
                format!("validator {}: earned {earned}, jailed for {missed:?}", member.id);
            let is_censor = ids.contains(&member.id);
            ensure!(jail.is_some() == is_censor && earned.is_zero() == is_censor, "{outcome}");
            cluster.say(&outcome);
        }
        Ok(())
    };
    with_censors(&CENSORS, 14).await?.observed(scenario).await
}
