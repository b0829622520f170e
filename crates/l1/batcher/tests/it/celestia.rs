//! Batches whose data is on Celestia, on a real settlement chain.

use std::{
    future::pending,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
    time::Duration,
};

use alloy_primitives::{B256, Bytes};
use ande_batch_codec::decode;
use ande_batcher::{
    BatcherConfig, DataChoice,
    celestia::test_support::{Fault, LocalNode},
};
use ande_consensus_api::{DataLayer, DataLayerError};
use ande_l1::test_support::eventually;
use ande_net::peer::PeerRefusal;
use ande_primitives::{Block, DaKind, DaPointer, Height};
use ande_store::BatchState;
use async_trait::async_trait;

use crate::common::{
    Cluster, celestia_layer, config, derivation::derive_blocks, log, on_celestia, request,
};

/// The blocks of a node up to a height.
async fn blocks_of(cluster: &Cluster, node: usize, to: u64) -> Vec<Block> {
    let commits =
        cluster.nodes[node].store().commits(Height(1)..=Height(to), 1 << 24).await.unwrap();
    commits.into_iter().map(|commit| commit.block).collect()
}

#[tokio::test]
async fn batches_on_celestia_become_final_and_are_read_back() {
    log();
    let celestia = LocalNode::start().await;
    let mut cluster = on_celestia(&celestia).await;
    let poster = cluster.proposer(4).await;
    let late = (poster + 3) % 4;
    cluster.nodes[late].crash().await;
    cluster.blocks(7).await;
    for index in 1..=2 {
        cluster.until(index, BatchState::Included).await;
    }
    cluster.l1.mine(3).await;
    cluster.until(2, BatchState::Finalized).await;
    let posted = cluster.nodes[poster].row(1).await.unwrap();
    let (height, data) = celestia.blobs().swap_remove(0);
    assert_eq!((posted.da.kind, posted.da.height), (DaKind::Celestia, height));
    assert_eq!(posted.data, data);

    // Without blocks of its own a node takes over what the settlement chain points to.
    cluster.restart(late).await;
    cluster.until(2, BatchState::Finalized).await;
    let adopted = cluster.nodes[late].row(1).await.unwrap();
    assert_eq!((adopted.da, &adopted.data), (posted.da, &posted.data));
    assert_eq!(decode(&adopted.data).unwrap().blocks.len(), 4);

    assert_eq!(
        derive_blocks(&cluster, cluster.l1.client(), Some(&celestia)).await.unwrap(),
        blocks_of(&cluster, poster, 7).await
    );
    let refused = derive_blocks(&cluster, cluster.l1.client(), None).await.unwrap_err().to_string();
    assert!(refused.contains("add [celestia]"), "{refused}");
    celestia.set(Fault::OtherData);
    let refused = derive_blocks(&cluster, cluster.l1.client(), Some(&celestia))
        .await
        .unwrap_err()
        .to_string();
    assert!(
        refused.contains("batch 1") && refused.contains("does not match the pointer"),
        "{refused}"
    );
    assert_eq!(cluster.postings().await, 2, "every batch was posted once");
    assert_eq!(celestia.blobs().len(), 2, "and put once");
}

#[tokio::test]
async fn an_outage_of_celestia_delays_batches_and_repeats_none() {
    log();
    let mut celestia = LocalNode::start().await;
    let mut cluster = on_celestia(&celestia).await;
    cluster.blocks(4).await;
    cluster.until(1, BatchState::Included).await;

    // The chain goes on to the end of the epoch, batches are cut, nothing is posted.
    celestia.down().await;
    cluster.blocks(15).await;
    for node in &cluster.nodes {
        eventually("the last batch of the epoch is cut", async || node.row(6).await).await;
    }
    let failures = |cluster: &Cluster| -> u64 {
        cluster.nodes.iter().map(|n| n.running.as_ref().unwrap().metrics.post_failures.get()).sum()
    };
    eventually("posting fails", async || (failures(&cluster) >= 2).then_some(())).await;
    assert_eq!(cluster.tip().await, 1);

    // Then it is there, but what it takes gets into no block.
    celestia.up().await;
    celestia.set(Fault::Refuses("timed out waiting for tx to be included".to_owned()));
    let before = celestia.submissions();
    eventually("somebody tries", async || (celestia.submissions() > before).then_some(())).await;
    assert_eq!((cluster.tip().await, celestia.blobs().len()), (1, 1));

    // And then it takes it without saying so.
    celestia.set(Fault::LosesAnswer("tx already in mempool".to_owned()));
    let mut next = Height(1);
    for index in 1..=6 {
        let rows = cluster.until(index, BatchState::Included).await;
        assert_eq!(rows[0].header.start_height, next, "batches are contiguous");
        next = rows[0].header.end_height.next();
    }
    assert_eq!(next, Height(20));
    assert_eq!(cluster.postings().await, 6, "every batch was posted once");
    assert_eq!(celestia.blobs().len(), 6, "and put once");
    assert_eq!(
        derive_blocks(&cluster, cluster.l1.client(), Some(&celestia)).await.unwrap(),
        blocks_of(&cluster, 0, 19).await
    );
}

#[tokio::test]
async fn a_validator_signs_only_data_that_it_read_from_celestia() {
    log();
    let mut celestia = LocalNode::start().await;
    let config = BatcherConfig { enabled: false, data: DataChoice::Celestia, ..config() };
    let mut cluster = Cluster::start_some(4, 0, config).await;
    let layer = celestia_layer(&celestia);
    // The last one knows no layer.
    for index in 0..4 {
        cluster.nodes[index].layer = (index < 3).then(|| layer.clone());
        cluster.restart(index).await;
    }
    cluster.blocks(5).await;
    let row = eventually("the batch is cut", async || cluster.nodes[0].row(1).await).await;
    let peer = cluster.nodes[0].validator.node.id();
    for node in &cluster.nodes {
        node.wait_for_validators().await;
    }
    let ask = async |node: usize, request| {
        let service = &cluster.nodes[node].running.as_ref().unwrap().service;
        service.checkpoint(peer, request).await
    };
    let good = layer.put(&row.data, celestia.height()).await.unwrap();
    let other = layer.put(&Bytes::from_static(b"other data"), celestia.height()).await.unwrap();

    for (what, da) in [
        ("another height", DaPointer { height: good.height - 1, ..good }),
        ("a block that is not there", DaPointer { height: celestia.height() + 1, ..good }),
        ("another commitment", DaPointer { commitment: B256::repeat_byte(1), ..good }),
    ] {
        let answer = ask(1, request(&row, da, Bytes::new(), 4)).await;
        assert!(matches!(answer, Err(PeerRefusal::Unavailable(_))), "{what}: {answer:?}");
    }
    for (what, da) in [("other data", other), ("another size", DaPointer { size: 1, ..good })] {
        let answer = ask(1, request(&row, da, Bytes::new(), 4)).await;
        assert!(matches!(answer, Err(PeerRefusal::Invalid(_))), "{what}: {answer:?}");
    }
    celestia.set(Fault::OtherData);
    let answer = ask(1, request(&row, good, Bytes::new(), 4)).await;
    std::assert_matches!(answer, Err(PeerRefusal::Invalid(_)));
    celestia.set(Fault::None);
    celestia.down().await;
    let answer = ask(1, request(&row, good, Bytes::new(), 4)).await;
    std::assert_matches!(answer, Err(PeerRefusal::Unavailable(_)));
    celestia.up().await;
    match ask(3, request(&row, good, Bytes::new(), 4)).await {
        Err(PeerRefusal::Unavailable(reason)) => assert!(reason.contains("[celestia]"), "{reason}"),
        answer => panic!("{answer:?}"),
    }
    ask(1, request(&row, good, Bytes::new(), 0)).await.unwrap();
    ask(2, request(&row, good, Bytes::new(), 0)).await.unwrap();
}

/// Says that it was asked, and never answers.
#[derive(Debug, Default)]
struct Stuck(AtomicBool);

#[async_trait]
impl DataLayer for Stuck {
    async fn height(&self) -> Result<u64, DataLayerError> {
        self.0.store(true, SeqCst);
        pending().await
    }

    async fn find(&self, _: &Bytes, _: u64, _: u64) -> Result<Option<DaPointer>, DataLayerError> {
        pending().await
    }

    async fn put(&self, _: &Bytes, _: u64) -> Result<DaPointer, DataLayerError> {
        pending().await
    }

    async fn get(&self, _: &DaPointer) -> Result<Bytes, DataLayerError> {
        pending().await
    }
}

#[tokio::test]
async fn a_poster_leaves_the_data_of_a_batch_that_another_has_posted() {
    log();
    let mut cluster = Cluster::start(4, config()).await;
    let (slow, layer) = (cluster.proposer(4).await, Arc::new(Stuck::default()));
    cluster.nodes[slow].stop().await;
    cluster.nodes[slow].config.data = DataChoice::Celestia;
    cluster.nodes[slow].layer = Some(layer.clone());
    cluster.restart(slow).await;
    cluster.blocks(4).await;
    eventually("it has begun", async || layer.0.load(SeqCst).then_some(())).await;

    let quick = (slow + 1) % 4;
    cluster.nodes[quick].stop().await;
    cluster.nodes[quick].config.takeover = Duration::from_millis(100);
    cluster.restart(quick).await;
    let metrics = &cluster.nodes[slow].running.as_ref().unwrap().metrics;
    eventually("it has left", async || (metrics.contract_already_known.get() == 1).then_some(()))
        .await;
    assert_eq!((cluster.tip().await, metrics.post_failures.get()), (1, 0));
}
