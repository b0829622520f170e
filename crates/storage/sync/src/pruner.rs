//! The pruning service, which removes old blocks and lets old states expire as the chain grows.
//!
//! This module decides when to prune. [`Store::prune`] deletes the blocks, and the state writer of
//! `ande-execution` deletes the history that [`ExitRetention`] has released.

use std::time::Duration;

use ande_bridge::ExitRetention;
use ande_primitives::{Height, with_causes};
use ande_store::Store;
use tokio_util::sync::CancellationToken;
use tracing::warn;

/// Number of new blocks between two pruning runs.
const PRUNE_EVERY_BLOCKS: u64 = 64;
/// Delay between two deletions, which lets new blocks be written.
const STEP_DELAY: Duration = Duration::from_millis(20);

/// Prunes until `stop`. Keeps all states since the last finalized block, because a new era can
/// reorg back to it, and since the bridge's exit state. If `blocks` is set, also prunes the older
/// blocks that are more than that many behind the head.
pub async fn run(
    store: Store,
    mut retention: ExitRetention,
    blocks: Option<u64>,
    stop: CancellationToken,
) {
    let mut heads = store.heads();
    loop {
        let now = *heads.borrow_and_update();
        let Some(kept) = stop.run_until_cancelled(retention.advance(now.finalized)).await else {
            return;
        };
        match (kept, blocks) {
            (Ok(kept), Some(blocks)) => {
                let below = Height(now.latest.0.saturating_sub(blocks)).min(kept);
                remove_below(&store, below, &stop).await;
            }
            (Ok(_), None) => {}
            // The next run tries again.
            (Err(error), _) => warn!(error = with_causes(&error), "pruning of old states failed"),
        }
        let more = heads.wait_for(|heads| heads.latest.0 >= now.latest.0 + PRUNE_EVERY_BLOCKS);
        if !matches!(stop.run_until_cancelled(more).await, Some(Ok(_))) {
            return;
        }
    }
}

async fn remove_below(store: &Store, height: Height, stop: &CancellationToken) {
    while !stop.is_cancelled() {
        match store.prune(height).await {
            Ok(true) => tokio::time::sleep(STEP_DELAY).await,
            Ok(false) => return,
            Err(error) => {
                // The next run tries again.
                warn!(error = with_causes(&error), "pruning of old blocks failed");
                return;
            }
        }
    }
}
