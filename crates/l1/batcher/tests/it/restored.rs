//! A validator whose slashing protection is behind signs a batch only as its poster.

use std::time::Duration;

use alloy_primitives::Bytes;
use ande_batcher::{BatcherConfig, attempt};
use ande_l1::test_support::eventually;
use ande_store::BatchState;

use crate::common::{Cluster, config, log, request};

#[tokio::test]
async fn a_restored_validator_that_the_quorum_needs_posts_with_an_unused_attempt() {
    log();
    let takeover = Duration::from_millis(300);
    let mut cluster = Cluster::start_some(4, 3, BatcherConfig { takeover, ..config() }).await;
    cluster.nodes[1].stop().await;
    cluster.nodes[1].is_restored = true;
    cluster.restart(1).await;
    cluster.blocks(4).await;
    let row = cluster.until(1, BatchState::Included).await.remove(0);

    let (peer, restored) = (&cluster.nodes[0], &cluster.nodes[1]);
    let set = restored.store().set(row.header.epoch).await.unwrap().unwrap();
    let signer = restored.validator.key.address();
    let own = restored.row(1).await.unwrap();
    assert_eq!(Some(own.attempt), attempt::first_after_loss(&set.committee, signer));

    // It signs neither an attempt that it may have used, nor any attempt of a peer.
    let service = &restored.running.as_ref().unwrap().service;
    let early = request(&own, own.da, Bytes::new(), attempt::first(&set.committee, signer));
    let rejection = service.sign(early).await.unwrap_err().to_string();
    assert!(rejection.contains("only as the poster"), "{rejection}");
    let rejection = service.compare_batch(peer.validator.node.id(), &own.header).await;
    assert!(rejection.unwrap_err().to_string().contains("only as the poster"));
}

#[tokio::test]
async fn a_restored_validator_leaves_the_batch_to_a_quorum_of_the_others() {
    log();
    let takeover = Duration::from_millis(300);
    let mut cluster = Cluster::start(4, BatcherConfig { enabled: false, ..config() }).await;
    cluster.nodes[1].stop().await;
    cluster.nodes[1].is_restored = true;
    cluster.nodes[1].config = BatcherConfig { takeover, ..config() };
    cluster.restart(1).await;
    for node in &cluster.nodes {
        node.wait_for_validators().await;
    }
    cluster.blocks(4).await;
    let failures = &cluster.nodes[1].running.as_ref().unwrap().metrics.post_failures;
    eventually("it has declined twice", async || (failures.get() > 1).then_some(())).await;
    assert!(cluster.nodes[1].row(1).await.unwrap().qc.is_none());
    assert_eq!(cluster.tip().await, 0);
}
