//! The contract begins a new era: by an escape batch, and by a halt.

use std::time::{Duration, Instant};

use alloy::{
    primitives::{Address, U64},
    providers::Provider as _,
};
use ande_client::wait::wait_until;
use ande_devnet::{BANK_KEY, node_binary};
use ande_l1::test_support::{Liar, Lie};
use ande_testkit::{Plan, TestCluster, cast, run_program};
use eyre::{ContextCompat as _, Result, ensure};
use serde_json::{Value, json};

use crate::{
    endpoints::read_over,
    forced::{consumed, force},
    rebuild::{lose_data, restore_one, restored, verify_up_to, wait_final},
    snapshot::{begin_with_state, done, imported_beside, replace_data},
};

const LIMIT: Duration = Duration::from_secs(120);
pub(crate) const HOUR: Duration = Duration::from_secs(3_600);
/// Blocks that are in no batch when the era ends.
const VOID: u64 = 15;
/// Not there while the era changes.
const LATE: usize = 3;
/// The node that starts from a state sync while the chain is halted.
const WIPED: usize = 2;

/// A transaction of an account that is no validator.
pub(crate) async fn send(cluster: &TestCluster, to: &str, words: &[&str]) -> Result<()> {
    let url = cluster.cluster().l1_url();
    let mut all = vec!["send", to];
    all.extend_from_slice(words);
    all.extend_from_slice(&["--private-key", BANK_KEY, "--rpc-url", &url]);
    cast(&all, cluster.dir()).await.map(|_| ())
}

/// Waits until all nodes have blocks of `era` from a height on.
pub(crate) async fn in_era(cluster: &TestCluster, era: u32, first: u64) -> Result<()> {
    for node in 0..cluster.size() {
        let chain = cluster.chain(node)?;
        let what = format!("block {first} of node-{} is of era {era}", node + 1);
        wait_until(&what, LIMIT, async || {
            let block = chain.block(first).await.ok().flatten();
            Ok(block.filter(|block| block.header.era.0 == era).map(|_| ()))
        })
        .await?;
    }
    Ok(())
}

#[tokio::test]
async fn chain_goes_on_from_an_escape_batch_with_what_it_consumed() -> Result<()> {
    TestCluster::start(Plan::default())
        .await?
        .observed(async |cluster| {
            let load = cluster.load(10).await?;
            let fault = [("ANDE_FAILPOINT".to_owned(), "build-without-forced:corrupt".to_owned())];
            for censor in 0..cluster.size() {
                cluster.stop(censor).await?;
                cluster.processes().start_node_with(censor, &fault)?;
                let height = cluster.height().await;
                cluster.wait_height(censor, height, LIMIT).await?;
            }
            let mut wallet = cluster.wallet().await?;
            let raw = wallet.next_transfer()?;
            force(cluster, &raw.raw).await?;
            let report = load.finish().await?;

            // A day after its deadline a batch starts its recovery. A week later no batch without
            // it is accepted.
            let coordinator = cluster.coordinator()?;
            cluster.pass_on_l1(HOUR * 26).await?;
            cluster.wait_batched(cluster.height().await + 1, LIMIT).await?;
            cluster.pass_on_l1(HOUR * 24 * 7).await?;
            let tip = coordinator.tip().call().await?;
            ensure!(coordinator.isTimeoutReached().call().await?, "it is not overdue");
            cluster.wait_height(0, tip.endHeight + VOID, LIMIT).await?;
            let still = coordinator.tip().call().await?;
            ensure!(still.batchIndex == tip.batchIndex, "batch {} passed", still.batchIndex);

            let address = cluster.cluster().contracts().coordinator.to_string();
            let remedy = "Run `ande recover escape`";
            wait_until("the status names the escape", LIMIT, async || {
                let status = cluster.status(0).await?;
                let error = status["settlement"]["last_error"].as_str();
                Ok(error.is_some_and(|error| error.contains(remedy)).then_some(()))
            })
            .await?;
            send(cluster, &address, &["escapeBatch()"]).await?;
            ensure!(coordinator.tip().call().await?.batchIndex == tip.batchIndex, "at once");
            cluster.pass_on_l1(HOUR).await?;
            let start = Instant::now();
            send(cluster, &address, &["escapeBatch()"]).await?;
            let escaped = coordinator.tip().call().await?;
            ensure!(escaped.batchIndex == tip.batchIndex + 1, "no escape batch");
            ensure!(escaped.endHeight == tip.endHeight, "it has heights");

            // Those who censored can do so no more: the first block of the era has the entry.
            for censor in 0..cluster.size() {
                cluster.stop(censor).await?;
                cluster.restart(censor)?;
            }
            let first = tip.endHeight + 1;
            in_era(cluster, 1, first).await?;
            cluster.say(&format!(
                "block {first} of era 1 is on all nodes {:.1} s after the escape batch",
                start.elapsed().as_secs_f64()
            ));
            let entry = consumed(cluster, 0, 0).await?;
            ensure!(entry.block_number == Some(first), "{entry:?}, not in block {first}");
            let place = cluster.rpc(1)?.transaction_height(raw.hash).await?;
            ensure!(place == Some(first), "it is in {place:?}");

            let top = cluster.wait_in_sync(LIMIT).await?;
            let last = cluster.wait_batched(top, LIMIT).await?;
            ensure!(last > escaped.batchIndex, "no batch after the escape batch");
            let queue = coordinator.forcedState().call().await?;
            ensure!((queue.head, queue.tail) == (1, 1), "{} of {}", queue.head, queue.tail);
            verify_up_to(cluster, top).await?;
            cluster.check_invariants(&report.acknowledged).await.map(|_| ())
        })
        .await
}

/// `ande-node rewind` for a stopped node.
pub(crate) async fn rewind(cluster: &TestCluster, node: usize, words: &[&str]) -> Result<String> {
    let words = ["--config", "node.toml", "rewind"].iter().chain(words);
    let words: Vec<String> = words.map(|word| (*word).to_owned()).collect();
    run_program(&node_binary()?, &words, cluster.node(node)?.dir()).await
}

/// A stopped node is held at a block that era 1 makes void, and let go again.
async fn proves_a_void_block(cluster: &mut TestCluster, node: usize, block: u64) -> Result<()> {
    rewind(cluster, node, &["--force", &block.to_string()]).await?;
    // It learns of the era, and it starts in it.
    for _ in 0..2 {
        cluster.restart(node)?;
        let (rpc, asked) = (cluster.rpc(node)?, json!([Address::ZERO, [], U64::from(block)]));
        wait_until("it proves the block in the new era", LIMIT, async || {
            let knows = cluster.status(node).await.is_ok_and(|status| status["l1"]["era"] == 1);
            Ok(rpc.call::<Value>("eth_getProof", asked.clone()).await.ok().filter(|_| knows))
        })
        .await?;
        cluster.kill(node).await?;
    }
    std::fs::remove_file(cluster.node(node)?.dir().join("data/forgeries.txt"))?;
    cluster.restart(node)
}

/// Has a node begin with a state, over an endpoint that no longer has the settlement chain's state of now.
async fn begin_without_old_sets(cluster: &mut TestCluster, node: usize) -> Result<Liar> {
    const KEPT: u64 = 32;
    let endpoint = Liar::start(cluster.cluster().l1_url().parse()?).await;
    endpoint.tell(Lie::Forgetful(KEPT));
    let () = cluster.l1()?.raw_request("anvil_mine".into(), (KEPT, 0)).await?;
    read_over(cluster, node, std::slice::from_ref(&endpoint)).await?;
    begin_with_state(cluster, node, true).await?;
    Ok(endpoint)
}

#[tokio::test]
async fn halted_chain_goes_on_from_its_last_batch_after_a_relaunch() -> Result<()> {
    TestCluster::start(Plan::default())
        .await?
        .observed(async |cluster| {
            // This node loses its disk during the halt, when the others have restarted and lost
            // their copies of its newest transactions.
            let load = cluster.load_without(Some(WIPED), 10).await?;
            let consensus = cluster.cluster().contracts().consensus.to_string();
            cluster.wait_batched(1, LIMIT).await?;
            cluster.fund_nodes(0).await?;
            let coordinator = cluster.coordinator()?;
            let tip = coordinator.tip().call().await?;
            cluster.wait_height(0, tip.endHeight + VOID, LIMIT).await?;
            let report = load.finish().await?;
            cluster.wait_in_sync(LIMIT).await?;
            cluster.kill(LATE).await?;
            cluster.kill(1).await?;
            let (dir, file) =
                (cluster.node(LATE)?.dir().to_owned(), cluster.dir().join("void.snapshot"));
            let exported = done("export", &dir, &file).await?;
            cluster.pass_on_l1(HOUR * 25).await?;
            send(cluster, &consensus, &["declareHalt()"]).await?;
            let contract = cluster.consensus()?;
            ensure!(contract.era().call().await? == 1, "no era began");
            ensure!(!contract.launched().call().await?, "still launched");
            proves_a_void_block(cluster, 1, tip.endHeight + 1).await?;

            // The blocks that are in no batch are void; there is no set for others.
            for node in (0..cluster.size()).filter(|node| *node != LATE) {
                let rpc = cluster.rpc(node)?;
                let what = format!("node-{} is back at height {}", node + 1, tip.endHeight);
                wait_until(&what, LIMIT, async || {
                    Ok(rpc.height().await.is_ok_and(|at| at == tip.endHeight).then_some(()))
                })
                .await?;
            }
            cluster.say(&format!("halted; all nodes wait at height {}", tip.endHeight));
            let imported = imported_beside(&dir, &file).await?;
            let void = exported["height"].as_u64().map(|top| top - tip.endHeight);
            ensure!(imported["height"] == tip.endHeight, "{imported}");
            ensure!(imported["void_blocks"].as_u64() == void, "{imported} of {exported}");
            let _endpoint = begin_without_old_sets(cluster, WIPED).await?;

            cluster.pass_on_l1(HOUR * 72).await?;
            cluster.fund_nodes(100).await?;
            cluster.restart(LATE)?;
            cluster.relaunch(LIMIT).await?;
            let start = Instant::now();
            let first = tip.endHeight + 1;
            in_era(cluster, 1, first).await?;
            cluster.say(&format!(
                "block {first} of era 1 is on all nodes {:.1} s after the relaunch",
                start.elapsed().as_secs_f64()
            ));
            let height = cluster.height().await;
            cluster.wait_height(LATE, height + 5, LIMIT).await?;
            let top = cluster.wait_in_sync(LIMIT).await?;
            let last = cluster.wait_batched(top, LIMIT).await?;
            ensure!(last > tip.batchIndex, "no batch of the new era");
            let header = cluster.chain(LATE)?.block(first).await?.wrap_err("a block")?.header;
            ensure!(header.era.0 == 1, "block {first} is of era {}", header.era);
            for era in [0, 1] {
                let set: Value = cluster
                    .rpc(0)?
                    .call("ande_getValidators", json!([header.epoch.0, era]))
                    .await?;
                ensure!(set["era"] == era, "{set}");
            }
            verify_up_to(cluster, top).await?;
            // A node that was killed before it gossiped a transaction has its only copy, and the
            // next steps delete the data of both killed nodes.
            cluster.wait_included(&report.acknowledged).await?;
            // Blocks of both eras, each proved by the validators of its own.
            restore_one(cluster, LATE).await?;
            replace_data(cluster).await?;
            cluster.wait_in_sync(LIMIT).await?;
            cluster.check_invariants(&report.acknowledged).await.map(|_| ())
        })
        .await
}

/// Nobody has the last blocks, and the guards sign no others for their heights.
#[tokio::test]
async fn after_the_loss_of_all_data_the_next_era_goes_on_from_the_last_batch() -> Result<()> {
    TestCluster::start(Plan::default())
        .await?
        .observed(async |cluster| {
            let load = cluster.load(10).await?;
            let consensus = cluster.cluster().contracts().consensus.to_string();
            cluster.wait_batched(cluster.height().await + 20, LIMIT).await?;
            cluster.fund_nodes(0).await?;
            let tip = cluster.coordinator()?.tip().call().await?;
            cluster.wait_height(0, tip.endHeight + VOID, LIMIT).await?;
            let report = load.finish().await?;
            wait_final(cluster, tip.endHeight).await?;
            let places = cluster.wait_included(&report.acknowledged).await?;
            let posted = report.acknowledged.into_iter();
            let posted: Vec<_> = posted.filter(|ack| places[&ack.hash] <= tip.endHeight).collect();
            ensure!(!posted.is_empty(), "nothing is posted up to block {}", tip.endHeight);

            for node in 0..cluster.size() {
                cluster.kill(node).await?;
                lose_data(cluster, node)?;
            }
            for node in 0..cluster.size() {
                let found = restored(cluster, node).await?;
                ensure!(found["height"] == tip.endHeight, "{found}");
                cluster.restart(node)?;
            }
            cluster.pass_on_l1(HOUR * 25).await?;
            send(cluster, &consensus, &["declareHalt()"]).await?;
            cluster.pass_on_l1(HOUR * 72).await?;
            cluster.fund_nodes(100).await?;
            cluster.relaunch(LIMIT).await?;
            in_era(cluster, 1, tip.endHeight + 1).await?;
            let top = cluster.wait_in_sync(LIMIT).await?;
            cluster.wait_batched(top, LIMIT).await?;
            cluster.say(&format!("{} posted transactions are still there", posted.len()));
            cluster.check_invariants(&posted).await.map(|_| ())
        })
        .await
}

#[tokio::test]
async fn a_pause_of_batches_for_days_voids_nothing() -> Result<()> {
    TestCluster::start(Plan::default())
        .await?
        .observed(async |cluster| {
            let load = cluster.load(10).await?;
            cluster.wait_batched(1, LIMIT).await?;
            let address = cluster.cluster().contracts().consensus.to_string();
            let bank = cast(&["wallet", "address", BANK_KEY], cluster.dir()).await?;
            send(cluster, &address, &["setGuardian(address)", &bank]).await?;
            send(cluster, &address, &["pause(uint8)", "2"]).await?;
            let (consensus, coordinator) = (cluster.consensus()?, cluster.coordinator()?);
            let tip = coordinator.tip().call().await?;
            cluster.wait_height(0, tip.endHeight + VOID, LIMIT).await?;
            let report = load.finish().await?;
            let raw = cluster.wallet().await?.next_transfer()?;
            force(cluster, &raw.raw).await?;
            let top = cluster.wait_in_sync(LIMIT).await?;

            for day in 1..=3 {
                cluster.pass_on_l1(HOUR * 24).await?;
                let escape = coordinator.escapeBatch().call().await;
                ensure!(escape.is_err(), "day {day}: somebody can escape");
                let halt = consensus.declareHalt().call().await;
                ensure!(halt.is_err(), "day {day}: somebody can declare a halt");
            }
            cluster.wait_batched(top, LIMIT).await?;
            wait_until("the forced transaction is in a batch", LIMIT, async || {
                let queue = coordinator.forcedState().call().await?;
                Ok((queue.head == 1).then_some(()))
            })
            .await?;
            let place = cluster.rpc(1)?.transaction_height(raw.hash).await?;
            cluster
                .say(&format!("three days of pause; the forced transaction is in block {place:?}"));
            ensure!(place.is_some(), "it was skipped");
            ensure!(consensus.era().call().await? == 0, "an era ended");
            cluster.check_invariants(&report.acknowledged).await.map(|_| ())
        })
        .await
}
