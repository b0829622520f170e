//! Blocks that take more blobs than one transaction carries.

use std::time::Duration;

use ande_batch_codec::{BLOB_DATA_BYTES, MAX_BLOB_DATA_BYTES, MAX_BLOBS, blobs_for};
use ande_batcher::{BatcherConfig, DataChoice};
use ande_l1::test_support::eventually;
use ande_primitives::Height;
use ande_store::{BatchState, L1TxRow, L1TxState};

use crate::common::{Cluster, config, derivation::derive_blocks, log};

/// One validator whose second batch has a block of so many blobs; the settlement chain makes no
/// blocks by itself.
async fn large_block(blobs: usize, max_in_flight: usize) -> Cluster {
    log();
    let config = BatcherConfig {
        data: DataChoice::Blobs,
        max_blobs: MAX_BLOBS,
        max_data_bytes: MAX_BLOB_DATA_BYTES,
        max_in_flight,
        ..config()
    };
    let mut cluster = Cluster::start_some(1, 0, config).await;
    cluster.nodes[0].resubmit_after = Duration::from_secs(600);
    cluster.restart(0).await;
    cluster.blocks(4).await;
    cluster.until(1, BatchState::Included).await;
    cluster.l1.automine(false).await;
    cluster.blocks_with(1, 2 * blobs - 1, BLOB_DATA_BYTES / 2).await;
    cluster.blocks(2).await;
    cluster
}

/// Waits until so many transactions wait for a settlement block.
async fn waiting(cluster: &Cluster, count: usize) -> Vec<L1TxRow> {
    let node = &cluster.nodes[0];
    eventually("transactions are under way", async || {
        let mut rows =
            node.store().open_l1_txs(node.validator.key.address(), 0..=u64::MAX).await.unwrap();
        rows.retain(|row| row.state == L1TxState::Broadcast);
        (rows.len() == count).then_some(rows)
    })
    .await
}

/// Starts the node again and makes settlement blocks, until a stranger reads the large block from
/// them.
async fn finish(cluster: &mut Cluster, blobs: usize) {
    cluster.restart(0).await;
    eventually("the batch is accepted", async || {
        cluster.l1.mine(1).await;
        (cluster.tip().await == 2).then_some(())
    })
    .await;
    let row = cluster.until(2, BatchState::Included).await.remove(0);
    assert_eq!(blobs_for(row.da.size as usize), blobs);
    let read = derive_blocks(cluster, cluster.l1.client(), None).await.unwrap();
    let own = cluster.nodes[0].store().commit_at(Height(5)).await.unwrap().unwrap();
    assert!(read[4] == own.block);
}

#[tokio::test]
async fn staging_transactions_are_in_flight_together_and_a_crash_repeats_none() {
    let mut cluster = large_block(13, 4).await;
    let sent = waiting(&cluster, 3).await;
    cluster.nodes[0].crash().await;
    // A settlement block has room for the first one only.
    cluster.l1.mine(1).await;
    cluster.l1.rpc("anvil_dropAllTransactions", ()).await;
    assert_eq!((cluster.tip().await, cluster.postings().await), (1, 2));
    finish(&mut cluster, 13).await;
    assert_eq!(cluster.postings().await, 4);
    for row in sent {
        assert!(cluster.l1.client().receipt(row.hash).await.unwrap().unwrap().status());
    }
}

#[tokio::test]
async fn blobs_that_were_staged_a_day_ago_are_staged_again() {
    let mut cluster = large_block(7, 1).await;
    waiting(&cluster, 1).await;
    cluster.nodes[0].crash().await;
    cluster.l1.mine(1).await;
    cluster.l1.rpc("evm_increaseTime", (86_401,)).await;
    cluster.l1.mine(1).await;
    finish(&mut cluster, 7).await;
    assert_eq!(cluster.postings().await, 4);
}
