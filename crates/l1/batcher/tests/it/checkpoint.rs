//! What validators refuse to sign.

use std::time::Duration;

use alloy_primitives::{Address, B256, Bytes};
use ande_batcher::BatcherConfig;
use ande_l1::test_support::eventually;
use ande_net::peer::{CheckpointRequest, PeerRefusal};
use ande_primitives::DaPointer;

use crate::common::{Cluster, config, log, request};

fn rehash(request: &mut CheckpointRequest) {
    request.checkpoint.content_hash = request.header.content_hash();
    request.checkpoint.da_hash = request.da.da_hash();
    request.checkpoint.parent_batch_hash = request.header.parent_batch_hash;
}

#[tokio::test]
async fn a_batch_that_was_cut_with_another_key_is_posted() {
    log();
    let mut cluster = Cluster::start(4, BatcherConfig { enabled: false, ..config() }).await;
    cluster.blocks(5).await;
    for node in &mut cluster.nodes {
        let mut row = eventually("the batch is cut", async || node.row(1).await).await;
        row.attempt = (row.attempt + 1) % 4;
        node.store().update_batch(&row).await.unwrap();
        node.crash().await;
        node.config.enabled = true;
    }
    for index in 0..4 {
        cluster.restart(index).await;
    }
    cluster.until(1, ande_store::BatchState::Included).await;
}

#[tokio::test]
async fn a_validator_is_sent_only_the_data_that_it_lacks() {
    log();
    let mut cluster = Cluster::start(4, BatcherConfig { enabled: false, ..config() }).await;
    cluster.chain.is_prague = true;
    cluster.blocks(5).await;
    let mut rows = Vec::new();
    for node in &cluster.nodes {
        rows.push(eventually("the batch is cut", async || node.row(1).await).await);
    }
    // One that has other bytes is needed for the quorum.
    let mut other = rows[2].data.to_vec();
    *other.last_mut().unwrap() ^= 1;
    rows[2].data = other.into();
    rows[2].da = DaPointer::calldata(&rows[2].data);
    cluster.nodes[2].store().update_batch(&rows[2]).await.unwrap();
    cluster.nodes[3].crash().await;
    for index in [1, 2] {
        cluster.nodes[index].wait_for_validators().await;
    }
    cluster.nodes[0].crash().await;
    cluster.nodes[0].config = BatcherConfig { takeover: Duration::from_millis(300), ..config() };
    cluster.restart(0).await;
    let is_certified = async || cluster.nodes[0].row(1).await?.qc;
    eventually("the batch is certified", is_certified).await;
    let sent = |index: usize| cluster.nodes[index].sent.borrow().clone();
    let (short, whole) = (8 + 4 * 65, rows[0].data.len());
    assert!(sent(1).iter().all(|bytes| *bytes == short), "{:?}", sent(1));
    assert!(sent(2).ends_with(&[short, whole]), "{:?}", sent(2));
}

#[tokio::test]
async fn only_the_chains_own_batches_are_signed() {
    only_own_batches_are_signed_in(1).await;
    only_own_batches_are_signed_in(2).await;
}

async fn only_own_batches_are_signed_in(format: u8) {
    log();
    let mut cluster = Cluster::start(4, BatcherConfig { enabled: false, ..config() }).await;
    cluster.chain.is_prague = format == 2;
    cluster.blocks(5).await;
    let peer = cluster.nodes[0].validator.node.id();
    let row = eventually("the batch is cut", async || cluster.nodes[0].row(1).await).await;
    assert_eq!(row.data[0], format);
    let running = cluster.nodes[1].wait_for_validators().await;
    let service = &running.service;
    let ask = async |request: CheckpointRequest| service.checkpoint(peer, request).await;

    let good = request(&row, row.da, Bytes::new(), 0);
    let signature = ask(good.clone()).await.unwrap();
    let digest = cluster.chain.domain.checkpoint_digest(&good.checkpoint);
    assert_eq!(signature.recover(digest), Ok(cluster.nodes[1].validator.key.address()));
    assert_eq!(ask(good.clone()).await.unwrap(), signature, "the same bytes again");

    type Change = fn(&mut CheckpointRequest);
    let wrong: [(&str, Change); 12] = [
        ("state root", |r| r.header.state_root = B256::repeat_byte(1)),
        ("last block", |r| r.header.last_block_hash = B256::repeat_byte(1)),
        ("end", |r| r.header.end_height = r.header.end_height.next()),
        ("count", |r| r.header.tx_count += 1),
        ("parent", |r| r.header.parent_batch_hash = B256::repeat_byte(1)),
        ("recipient", |r| r.header.fee_recipient = Address::repeat_byte(1)),
        ("garbage data", |r| {
            r.data = Bytes::from_static(&[1; 100]);
            r.da = DaPointer::calldata(&r.data);
        }),
        ("cut data", |r| {
            r.data = r.data.slice(..r.data.len() - 1);
            r.da = DaPointer::calldata(&r.data);
        }),
        ("another transaction", |r| {
            let mut data = r.data.to_vec();
            data[r.data.len() * 2 / 3] ^= 1;
            r.data = data.into();
            r.da = DaPointer::calldata(&r.data);
        }),
        ("another beginning", |r| r.data = [&r.data[..9], &[!r.data[9]]].concat().into()),
        ("more than there is", |r| r.da.size *= 3),
        ("pointer", |r| r.da.commitment = B256::repeat_byte(1)),
    ];
    for (what, change) in wrong {
        let mut bad = good.clone();
        change(&mut bad);
        rehash(&mut bad);
        // An attempt of its own, so that only the content decides.
        bad.checkpoint.attempt = 4;
        let answer = ask(bad).await;
        assert!(matches!(answer, Err(PeerRefusal::Invalid(_))), "{what}: {answer:?}");
    }

    // Unhashed parts.
    let mut bad = good.clone();
    bad.checkpoint.content_hash = B256::repeat_byte(3);
    assert!(matches!(ask(bad).await, Err(PeerRefusal::Invalid(_))));
    // Another poster's attempt, and one beyond what the guard remembers.
    for attempt in [1, 3, 64] {
        let answer = ask(request(&row, row.da, Bytes::new(), attempt)).await;
        assert!(matches!(answer, Err(PeerRefusal::Invalid(_))), "{attempt}: {answer:?}");
    }
    // The other poster may ask for its own attempt with its own data.
    let other = eventually("the batch is cut", async || cluster.nodes[2].row(1).await).await;
    assert_eq!(other.attempt, 2);
    assert_ne!(other.data, row.data, "nodes hold different certificates");
    let theirs = service
        .checkpoint(
            cluster.nodes[2].validator.node.id(),
            request(&other, other.da, Bytes::new(), 2),
        )
        .await;
    assert!(theirs.is_ok(), "{theirs:?}");
    // The same attempt with other data is a contradiction.
    let mut conflict = request(&other, other.da, Bytes::new(), 0);
    rehash(&mut conflict);
    let answer = ask(conflict).await;
    std::assert_matches!(answer, Err(PeerRefusal::Conflict(_)));
    // A batch that the chain does not complete yet.
    let mut early = good.clone();
    early.header.batch_index = 2;
    early.checkpoint.batch_index = 2;
    rehash(&mut early);
    let answer = ask(early).await;
    std::assert_matches!(answer, Err(PeerRefusal::Unavailable(_)));
}

#[tokio::test]
async fn nobody_gets_a_signature_for_a_final_batch() {
    log();
    let mut cluster = Cluster::start(1, config()).await;
    cluster.blocks(5).await;
    cluster.until(1, ande_store::BatchState::Included).await;
    cluster.l1.mine(3).await;
    let node = &cluster.nodes[0];
    let row = node.row(1).await.unwrap();
    node.store().heads().wait_for(|heads| heads.finalized >= row.header.end_height).await.unwrap();
    let again = request(&row, row.da, Bytes::new(), row.attempt + 1);
    let answer =
        node.running.as_ref().unwrap().service.checkpoint(node.validator.node.id(), again).await;
    std::assert_matches!(&answer, Err(PeerRefusal::Unavailable(it)) if it.contains("settled"));
}

#[tokio::test]
async fn nobody_gets_signatures_far_ahead_of_the_accepted_batch() {
    log();
    let interval = std::time::Duration::from_secs(1);
    let mut cluster =
        Cluster::start(1, BatcherConfig { enabled: false, interval, ..config() }).await;
    cluster.blocks(18).await;
    let node = &cluster.nodes[0];
    let running = node.running.as_ref().unwrap();
    eventually("it knows who asks", async || running.view.borrow().validators.first().map(drop))
        .await;
    let ask = async |index| {
        let row = eventually("the batch is cut", async || node.row(index).await).await;
        running
            .service
            .checkpoint(node.validator.node.id(), request(&row, row.da, Bytes::new(), 0))
            .await
    };
    assert!(
        matches!(ask(13).await, Err(PeerRefusal::Unavailable(it)) if it.contains("more than 12"))
    );
    ask(12).await.unwrap();
}

#[tokio::test]
async fn a_rejection_names_the_batcher_settings_that_differ() {
    log();
    let mut cluster = Cluster::start(4, BatcherConfig { enabled: false, ..config() }).await;
    cluster.nodes[1].stop().await;
    cluster.nodes[1].config.interval = std::time::Duration::from_secs(2);
    cluster.restart(1).await;
    cluster.blocks(5).await;
    let row = eventually("the batch is cut", async || cluster.nodes[0].row(1).await).await;
    let running = cluster.nodes[1].wait_for_validators().await;
    let peer = cluster.nodes[0].validator.node.id();
    match running.service.checkpoint(peer, request(&row, row.da, Bytes::new(), 0)).await {
        Err(PeerRefusal::Invalid(reason)) => {
            assert!(reason.contains("batcher.interval_ms"), "{reason}");
        }
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn a_batch_that_ends_by_posted_bytes_is_signed_and_posted() {
    log();
    let interval = std::time::Duration::from_secs(60);
    let mut cluster =
        Cluster::start(4, BatcherConfig { interval, max_data_bytes: 8_000, ..config() }).await;
    cluster.chain.is_prague = true;
    cluster.blocks_with(18, 1, 500).await;
    // With their headers five would fit.
    for row in cluster.until(1, ande_store::BatchState::Included).await {
        assert_eq!(row.header.end_height.0, 12);
    }
}
