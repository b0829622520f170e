//! Several batches under way at once.

use std::time::Duration;

use alloy_rlp::Encodable as _;
use ande_batcher::{BatcherConfig, DataChoice};
use ande_l1::test_support::eventually;
use ande_primitives::Height;
use ande_store::{BatchState, L1TxRow, L1TxState};

use crate::common::{Cluster, config, derivation::keep_only, log};

/// One validator with five batches, of which three wait for a settlement block.
async fn waiting(data: DataChoice) -> (Cluster, Vec<L1TxRow>) {
    log();
    let mut cluster =
        Cluster::start_some(1, 0, BatcherConfig { data, max_in_flight: 3, ..config() }).await;
    cluster.nodes[0].resubmit_after = Duration::from_secs(600);
    cluster.restart(0).await;
    cluster.l1.automine(false).await;
    cluster.blocks(16).await;
    let node = &cluster.nodes[0];
    eventually("the fourth is certified", async || node.row(4).await?.qc).await;
    let sent = node.store().open_l1_txs(node.validator.key.address(), 0..=u64::MAX).await.unwrap();
    assert_eq!(sent.iter().map(|row| row.state).collect::<Vec<_>>(), [L1TxState::Broadcast; 3]);
    (cluster, sent)
}

/// Makes settlement blocks until they have all batches; none was paid for twice.
async fn finish(cluster: &Cluster) {
    eventually("all are accepted", async || {
        cluster.l1.mine(1).await;
        (cluster.tip().await == 5).then_some(())
    })
    .await;
    assert_eq!(cluster.postings().await, 5);
}

#[tokio::test]
async fn one_settlement_block_takes_as_many_batches_as_may_be_under_way() {
    let (mut cluster, _) = waiting(DataChoice::Blobs).await;
    cluster.l1.mine(1).await;
    assert_eq!(cluster.tip().await, 3);
    cluster.until(5, BatchState::Submitted).await;
    finish(&cluster).await;

    // Who begins after the first of them finds the others, also when it would have cut them
    // otherwise.
    cluster.l1.mine(3).await;
    keep_only(&mut cluster, 0, 1).await;
    cluster.nodes[0].config = BatcherConfig { interval: Duration::from_secs(600), ..config() };
    cluster.restart(0).await;
    assert!(cluster.until(3, BatchState::Finalized).await[0].l1_tx.is_some());
}

#[tokio::test]
async fn one_validator_that_is_online_posts_the_batches_of_many_short_windows_in_one_l1_block() {
    log();
    let config = BatcherConfig { max_in_flight: 8, takeover: Duration::from_secs(600), ..config() };
    let mut cluster = Cluster::start_with(4, 4, 2_400, config).await;
    let absent = cluster.proposer(1).await;
    cluster.nodes[absent].crash().await;
    cluster.chain.absent = Some(absent);
    cluster.l1.automine(false).await;
    cluster.blocks(25).await;
    let poster = eventually("one validator has sent all batches", async || {
        for node in cluster.nodes.iter().filter(|node| node.running.is_some()) {
            let sent = node.store().open_l1_txs(node.validator.key.address(), 0..=u64::MAX).await;
            if sent.unwrap().iter().filter(|row| row.state == L1TxState::Broadcast).count() == 8 {
                return Some(node);
            }
        }
        None
    })
    .await;
    let mut queued_skips = 0;
    for index in 2..=8 {
        queued_skips += poster.row(index).await.unwrap().skips.len();
    }
    assert!(queued_skips > 0);
    cluster.l1.mine(1).await;
    assert_eq!(cluster.tip().await, 8);
}

#[tokio::test]
async fn in_flight_batches_are_posted_once_despite_a_crash_and_a_cleared_l1_mempool() {
    let (mut cluster, sent) = waiting(DataChoice::Calldata).await;
    cluster.nodes[0].crash().await;
    cluster.l1.rpc("anvil_dropAllTransactions", ()).await;
    cluster.restart(0).await;
    finish(&cluster).await;
    for row in sent {
        assert!(cluster.l1.client().receipt(row.hash).await.unwrap().unwrap().status());
    }
}

#[tokio::test]
async fn the_proposer_is_told_what_the_next_batch_holds() {
    let config = BatcherConfig { interval: Duration::from_secs(600), enabled: false, ..config() };
    let mut cluster = Cluster::start(1, config).await;
    cluster.chain.is_prague = true;
    cluster.blocks_with(4, 30, 1_000).await;
    let row = cluster.until(1, BatchState::Created).await.remove(0);
    let node = cluster.nodes[0].running.as_ref().unwrap();
    let room = node.room.borrow().unwrap();
    assert_eq!((room.after, row.header.end_height), (Height(3), Height(3)));
    let block = node.store.commit_at(Height(3)).await.unwrap().unwrap().block.length();
    let posted = room.bytes * row.data.len() / (3 * block);
    assert!((98_000..=100_000).contains(&posted), "{posted}");
}
