//! What somebody reads who has no node.

use std::time::Duration;

use ande_batcher::{BatcherError, History, HistorySource};
use ande_celestia::test_support::LocalNode;
use ande_l1::{BlobSource, L1Client, test_support::GENESIS};
use ande_primitives::Block;

use super::{Cluster, celestia_layer, open_store};

/// All blocks, read from the settlement chain and the layer alone.
pub async fn history(
    cluster: &Cluster,
    client: L1Client,
    celestia: Option<&LocalNode>,
) -> Result<Vec<Block>, BatcherError> {
    let source = HistorySource {
        blobs: BlobSource::new(client.clone(), Vec::new(), Duration::from_secs(5)).unwrap(),
        layer: celestia.map(celestia_layer),
        client: client.clone(),
        consensus: cluster.l1.consensus,
        coordinator: cluster.l1.coordinator,
        domain: cluster.l1.domain(),
        genesis_hash: GENESIS,
    };
    let latest = client.latest_number().await.unwrap();
    let until = client.block(latest.into()).await.unwrap().unwrap();
    let dir = tempfile::tempdir().unwrap();
    let store = open_store(&cluster.l1, dir.path()).await;
    let mut history = History::open(source, store.clone(), 0, until).await?;
    let mut blocks = Vec::new();
    while let Some(batch) = history.next().await? {
        let ande_batcher::PostedBlocks::Whole(commits) = batch.blocks else { panic!("outlines") };
        blocks.extend(commits.into_iter().map(|commit| commit.block));
    }
    store.close().await;
    Ok(blocks)
}
