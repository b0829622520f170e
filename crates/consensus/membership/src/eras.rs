//! Notices that the contract has begun a new era.

use ande_l1::L1View;
use ande_primitives::Era;
use ande_store::Store;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// Waits until an era after `known` is final on L1, and returns the era in which the node must
/// restart. Returns `None` if the node stops first.
pub async fn watch_era(
    mut l1: watch::Receiver<L1View>,
    store: Store,
    known: Era,
    stop: CancellationToken,
) -> Option<Era> {
    let changed = async {
        // The view changes only after all validator sets of the era are stored. Until then the
        // chain starts no height, because the store already has the era.
        l1.wait_for(|_| store.era() > known).await.ok().map(|_| store.era())
    };
    let era = stop.run_until_cancelled(changed).await.flatten();
    if era.is_none() {
        stop.cancelled().await;
    }
    era
}
