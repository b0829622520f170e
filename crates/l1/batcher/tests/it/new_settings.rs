//! Validators get other settings for the end of batches, one after the other.

use std::time::Duration;

use alloy_primitives::Bytes;
use ande_batcher::{BatcherConfig, DataChoice};
use ande_l1::test_support::{Liar, Lie, eventually};
use ande_primitives::DaKind;
use ande_store::BatchState;

use crate::common::{Cluster, config, log, request};

/// Batch 1 ends at height 4 before, and at 3 after.
async fn shorten_batches(cluster: &mut Cluster, node: usize) {
    cluster.nodes[node].stop().await;
    cluster.nodes[node].config.interval = Duration::from_secs(2);
    cluster.restart(node).await;
}

#[tokio::test]
async fn posting_resumes_once_a_quorum_has_the_new_batch_interval() {
    log();
    let takeover = Duration::from_millis(300);
    let mut cluster = Cluster::start(4, BatcherConfig { takeover, ..config() }).await;
    shorten_batches(&mut cluster, 0).await;
    shorten_batches(&mut cluster, 1).await;
    for node in &cluster.nodes {
        node.wait_for_validators().await;
    }
    cluster.blocks(4).await;
    for node in &cluster.nodes {
        let failures = &node.running.as_ref().unwrap().metrics.post_failures;
        eventually("each has tried", async || (failures.get() > 0).then_some(())).await;
    }
    assert_eq!(cluster.tip().await, 0);

    shorten_batches(&mut cluster, 2).await;
    assert_eq!(cluster.until(1, BatchState::Included).await[0].header.end_height.0, 3);
}

#[tokio::test]
async fn a_batch_that_is_certified_in_blobs_goes_to_calldata_when_blobs_are_disabled() {
    log();
    let mut cluster =
        Cluster::start(1, BatcherConfig { data: DataChoice::Blobs, ..config() }).await;
    let endpoint = Liar::start(cluster.l1.anvil.url()).await;
    endpoint.tell(Lie::Osaka);
    cluster.nodes[0].stop().await;
    cluster.nodes[0].endpoint = Some(endpoint);
    cluster.restart(0).await;
    cluster.blocks(4).await;
    eventually("it is certified", async || cluster.nodes[0].row(1).await?.qc).await;

    cluster.nodes[0].stop().await;
    cluster.nodes[0].config.max_blobs = 0;
    cluster.restart(0).await;
    assert_eq!(cluster.until(1, BatchState::Included).await[0].da.kind, DaKind::Calldata);
}

#[tokio::test]
async fn a_batch_that_was_signed_is_kept_and_those_after_it_are_cut_again() {
    log();
    let mut cluster = Cluster::start(1, BatcherConfig { enabled: false, ..config() }).await;
    cluster.blocks(10).await;
    cluster.until(3, BatchState::Created).await;
    let first = cluster.nodes[0].row(1).await.unwrap();
    let service = &cluster.nodes[0].running.as_ref().unwrap().service;
    service.sign(request(&first, first.da, Bytes::new(), 0)).await.unwrap();

    shorten_batches(&mut cluster, 0).await;
    for (index, end) in [(1, 4), (2, 6), (3, 8), (4, 10)] {
        assert_eq!(cluster.until(index, BatchState::Created).await[0].header.end_height.0, end);
    }
}
