//! Helpers that derive the chain from L1, without a node.

use std::time::Duration;

use ande_batcher::{
    BatcherError, DerivationSource, L1Derivation, begin_after, celestia::test_support::LocalNode,
    read_final_batch,
};
use ande_l1::{BlobSource, L1Client, test_support::GENESIS};
use ande_primitives::{Block, Height};
use ande_store::BatchState;

use super::{Cluster, celestia_layer, open_store};

fn source(cluster: &Cluster, client: &L1Client, celestia: Option<&LocalNode>) -> DerivationSource {
    DerivationSource {
        blobs: BlobSource::new(client.clone(), Vec::new(), Duration::from_secs(5)).unwrap(),
        layer: celestia.map(celestia_layer),
        client: client.clone(),
        consensus: cluster.l1.consensus,
        coordinator: cluster.l1.coordinator,
        domain: cluster.l1.domain(),
        genesis_hash: GENESIS,
    }
}

/// Stops a node and leaves it what a snapshot holds: its blocks and one final batch.
pub async fn keep_only(cluster: &mut Cluster, node: usize, batch: u64) {
    let l1_block = cluster.until(batch, BatchState::Finalized).await[node].l1_block.unwrap();
    let store = cluster.nodes[node].store();
    let commits = store.commits(Height(1)..=store.latest(), usize::MAX).await.unwrap();
    cluster.nodes[node].stop().await;
    let dir = cluster.nodes[node].dir.path().join("data");
    std::fs::remove_dir_all(&dir).unwrap();
    let store = open_store(&cluster.l1, &dir).await;
    for commit in commits {
        store.commit(&commit).await.unwrap();
    }
    let source = source(cluster, &cluster.l1.client(), None);
    let row = read_final_batch(&source, &store, (batch, l1_block), l1_block).await.unwrap();
    begin_after(&store, row).await.unwrap();
    store.close().await;
}

/// Derives all blocks from L1 and the DA layer alone.
pub async fn derive_blocks(
    cluster: &Cluster,
    client: L1Client,
    celestia: Option<&LocalNode>,
) -> Result<Vec<Block>, BatcherError> {
    derive_blocks_after(cluster, client, celestia, async {}).await
}

/// Derives all blocks, but awaits `meanwhile` before reading the first batch.
pub async fn derive_blocks_after(
    cluster: &Cluster,
    client: L1Client,
    celestia: Option<&LocalNode>,
    meanwhile: impl Future<Output = ()>,
) -> Result<Vec<Block>, BatcherError> {
    let source = source(cluster, &client, celestia);
    let latest = client.latest_number().await.unwrap();
    let until = client.block(latest.into()).await.unwrap().unwrap();
    let dir = tempfile::tempdir().unwrap();
    let store = open_store(&cluster.l1, dir.path()).await;
    let mut derivation = L1Derivation::open(source, store.clone(), 0, until).await?;
    meanwhile.await;
    let mut blocks = Vec::new();
    while let Some(batch) = derivation.next().await? {
        let ande_batcher::PostedBlocks::Whole(commits) = batch.blocks else { panic!("outlines") };
        blocks.extend(commits.into_iter().map(|commit| commit.block));
    }
    store.close().await;
    Ok(blocks)
}
