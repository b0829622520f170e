//! Stores the eras and validator sets in a data directory on which no node has run yet.

use std::time::Duration;

use ande_config::NodeConfig;
use ande_l1::{L1Reader, L1View};
use ande_membership::{Members, MembershipError, store_cluster_sets};
use ande_primitives::{Header, Height};
use ande_store::Store;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::error::{SnapshotError, SyncError};

/// While L1 returns errors, the wait ends if no new validator set arrives for this long.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);

/// The connection to L1 with which a snapshot is verified.
pub(crate) struct Settlement {
    pub(crate) reader: L1Reader,
    /// Last block of the last final batch.
    pub(crate) settled: Height,
}

/// Stores the validator sets that are needed to verify blocks: those from the block `first` on, or
/// all. Returns `None` for a chain without L1.
pub(crate) async fn learn_sets(
    config: &NodeConfig,
    store: &Store,
    first: Option<&Header>,
) -> Result<Option<Settlement>, SnapshotError> {
    if !config.settles() {
        store_cluster_sets(&config.clusters, store).await?;
        return Ok(None);
    }
    let mut reader = L1Reader::connect(config.l1.clone()).map_err(SyncError::from)?;
    if let Some(first) = first {
        reader = reader.beginning_with(first.height, first.era);
    }
    let genesis_hash = store.identity().genesis_hash;
    let deployed = reader.check_deployment(config.chain.l2_chain_id, genesis_hash).await;
    deployed.map_err(SyncError::from)?;
    let view = store_sets(reader.clone(), store).await?;
    // A halted chain has no frozen sets.
    match view.final_tip.filter(|tip| tip.index > 0 || view.last_frozen_epoch.is_some()) {
        Some(tip) => Ok(Some(Settlement { reader, settled: tip.end_height })),
        None => Err(SnapshotError::NotLaunched),
    }
}

/// Returns the tracker of cluster changes, or `None` if a contract names the validators.
pub(crate) async fn members(
    config: &NodeConfig,
    store: &Store,
) -> Result<Option<Members>, MembershipError> {
    match config.settles() {
        true => Ok(None),
        false => Members::known(config, store.clone()).await.map(Some),
    }
}

/// Runs the L1 reader until it has stored all eras and validator sets, as on a new node. Returns
/// the reader's view.
///
/// # Errors
/// L1 cannot be read.
pub(crate) async fn store_sets(reader: L1Reader, store: &Store) -> Result<L1View, SyncError> {
    let stop = CancellationToken::new();
    let (view, task) = reader.spawn(store.clone(), stop.clone());
    let read = wait(view, async || store.last_set().await.ok().flatten()).await;
    stop.cancel();
    match task.await {
        Ok(ended) => ended?,
        Err(_) => return Err(SyncError::Task("L1 reader")),
    }
    read
}

async fn wait<T: PartialEq>(
    mut view: watch::Receiver<L1View>,
    progress: impl AsyncFn() -> T,
) -> Result<L1View, SyncError> {
    let gone = |_| SyncError::Task("L1 reader");
    let failure = |view: &L1View| view.error.clone().or_else(|| view.final_error.clone());
    let is_read =
        |view: &L1View| view.last_ok.is_some() && view.final_error.is_none() && !view.lacks_sets;
    view.wait_for(|view| is_read(view) || failure(view).is_some()).await.map_err(gone)?;
    loop {
        let before = progress().await;
        let read = async { view.wait_for(is_read).await.map(|view| view.clone()) };
        if let Ok(read) = tokio::time::timeout(STALL_TIMEOUT, read).await {
            return read.map_err(gone);
        }
        if progress().await == before {
            return Err(SyncError::Sets(failure(&view.borrow()).unwrap_or_default()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_first_sets_are_not_all() {
        let last_ok = Some(std::time::Instant::now());
        let (reader, view) =
            watch::channel(L1View { last_ok, lacks_sets: true, ..L1View::default() });
        let rest = async {
            tokio::time::sleep(2 * STALL_TIMEOUT).await;
            reader.send_modify(|view| view.lacks_sets = false);
        };
        let (read, ()) = tokio::join!(wait(view, async || ()), rest);
        assert!(!read.unwrap().lacks_sets);
    }

    #[tokio::test(start_paused = true)]
    async fn a_final_state_that_cannot_be_read_is_not_one_without_sets() {
        let (last_ok, final_error) = (Some(std::time::Instant::now()), Some("pruned".to_owned()));
        let (_open, view) = watch::channel(L1View { last_ok, final_error, ..L1View::default() });
        // New validator sets keep arriving for a while.
        let begun = tokio::time::Instant::now();
        let error = wait(view, async || begun.elapsed().min(3 * STALL_TIMEOUT)).await.unwrap_err();
        assert_eq!(begun.elapsed(), 4 * STALL_TIMEOUT);
        assert!(matches!(&error, SyncError::Sets(reason) if reason == "pruned"), "{error}");
    }
}
