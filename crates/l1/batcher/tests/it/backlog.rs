//! Blocks that complete batches faster than those are cut.

use alloy_primitives::{Address, B256};
use ande_batcher::{BatcherConfig, Ledger};
use ande_l1::test_support::{GENESIS, L2_CHAIN_ID};
use tokio::sync::watch;

use crate::common::{Cluster, config};

#[tokio::test]
async fn the_poster_waits_for_the_cutting_of_one_batch_and_not_of_all() {
    let config = BatcherConfig { enabled: false, ..config() };
    let mut cluster = Cluster::start_some(4, 1, config).await;
    cluster.nodes[0].wait_for_validators().await.batcher.abort();
    cluster.blocks(13).await;
    let (store, room) = (cluster.nodes[0].store().clone(), watch::channel(None).0);
    let ledger = Ledger::new(
        store,
        L2_CHAIN_ID,
        GENESIS,
        config.cut_rules().into(),
        None.into(),
        Address::ZERO,
        room,
    );
    tokio::select! {
        biased;
        cut = ledger.extend() => assert_eq!(cut.unwrap(), 1, "only one that took long ends it"),
        row = ledger.update(1, B256::ZERO, |_| {}) => assert_eq!(row.unwrap(), None),
    }
    assert_eq!(ledger.tip().await.unwrap().index, 1);
    while ledger.extend().await.unwrap() > 0 {}
    assert_eq!(ledger.tip().await.unwrap().index, 4);
}
