//! A node without data reads the batches that were accepted before.

use std::time::Duration;

use ande_batcher::BatcherConfig;
use ande_l1::{
    Finality, L1Client,
    test_support::{L1_CHAIN_ID, Liar, Lie, eventually},
};
use ande_primitives::Height;
use ande_store::BatchState;

use crate::common::{Cluster, ROTATION, config, derivation::derive_blocks_after, log};

#[tokio::test]
async fn a_node_without_blocks_tracks_more_batches_than_one_update_handles() {
    const BATCHES: u64 = 70;
    const DEPTH: u64 = 100;
    log();
    let config = BatcherConfig { interval: Duration::from_secs(1), ..config() };
    let mut cluster = Cluster::start_with(1, 1, 100, config).await;
    cluster.l1.mine(DEPTH).await;
    cluster.blocks(BATCHES as usize + 1).await;
    cluster.until(BATCHES, BatchState::Included).await;
    let first = cluster.nodes[0].store().commit_at(Height(1)).await.unwrap().unwrap();
    for are_final in [false, true] {
        cluster.nodes[0].lose_data().await;
        cluster.nodes[0].finality = Finality::Depth(DEPTH);
        cluster.restart(0).await;
        let store = cluster.nodes[0].store();
        store.commit(&first).await.unwrap();
        let heads = async || Some(*store.heads().borrow()).filter(|heads| heads.safe == Height(1));
        let heads = eventually("its block is safe", heads).await;
        assert_eq!(heads.finalized == Height(1), are_final);
        cluster.l1.mine(DEPTH).await;
        cluster.until(BATCHES, BatchState::Finalized).await;
    }
}

#[tokio::test]
async fn a_new_node_of_an_old_chain_reads_accepted_batches_in_pages_and_only_once() {
    const BATCHES: u64 = 80;
    log();
    let config = BatcherConfig { interval: Duration::from_secs(1), ..config() };
    let mut cluster = Cluster::start_with(1, 1, 1, config).await;
    for batch in 1..=BATCHES {
        cluster.blocks(1).await;
        if batch % u64::from(ROTATION) == 0 {
            cluster.until(batch - 1, BatchState::Included).await;
            cluster.l1.mine(3).await;
        }
    }
    cluster.blocks(1).await;
    let rows = cluster.until(BATCHES, BatchState::Included).await;
    cluster.l1.mine(3).await;
    let early = cluster.nodes[0].row(10).await.and_then(|row| row.l1_block).unwrap();
    cluster.nodes[0].lose_data().await;
    cluster.nodes[0].endpoint = Some(Liar::start(cluster.l1.anvil.url()).await);
    cluster.restart(0).await;

    let node = &cluster.nodes[0];
    eventually("the first batch is read", async || node.row(1).await).await;
    node.endpoint.as_ref().unwrap().tell(Lie::LogsFrom(early));
    // The node shows nothing as final before it has all sets.
    let mut view = node.running.as_ref().unwrap().view.clone();
    let last = view.wait_for(|view| view.launched).await.unwrap().last_frozen_epoch.unwrap();
    assert!(last > rows[0].header.epoch && node.store().set(last).await.unwrap().is_some());
    cluster.until(BATCHES, BatchState::Finalized).await;
}

#[tokio::test]
async fn a_new_node_needs_no_logs_from_before_the_first_batch() {
    log();
    let mut cluster = Cluster::start_some(1, 0, config()).await;
    let endpoint = Liar::start(cluster.l1.anvil.url()).await;
    endpoint.tell(Lie::LogsFrom(cluster.l1.client().latest_number().await.unwrap()));
    cluster.l1.mine(10).await;
    cluster.nodes[0].endpoint = Some(endpoint);
    cluster.restart(0).await;
    cluster.blocks(4).await;
    cluster.until(1, BatchState::Included).await;
    cluster.l1.mine(10).await;
    cluster.until(1, BatchState::Finalized).await;

    // Nor one that sees the batch before it knows any final block.
    cluster.nodes[0].lose_data().await;
    cluster.nodes[0].finality = Finality::Depth(100);
    cluster.restart(0).await;
    cluster.until(1, BatchState::Included).await;
    cluster.l1.mine(100).await;
    cluster.until(1, BatchState::Finalized).await;
}

#[tokio::test]
async fn derivation_works_without_an_l1_archive_node() {
    log();
    let mut cluster = Cluster::start(1, config()).await;
    cluster.blocks(4).await;
    cluster.until(1, BatchState::Included).await;
    let endpoint = Liar::start(cluster.l1.anvil.url()).await;
    endpoint.tell(Lie::Forgetful(10));
    let client = L1Client::new(&[endpoint.url()], L1_CHAIN_ID, Duration::from_secs(20)).unwrap();
    let blocks = derive_blocks_after(&cluster, client, None, cluster.l1.mine(20)).await.unwrap();
    assert_eq!(blocks[0].height(), Height(1));
}
