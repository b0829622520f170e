//! Reorgs the stored chain when a new era has replaced its latest blocks.

use ande_config::NodeConfig;
use ande_membership::{load_clusters, store_cluster_sets};
use ande_primitives::Height;
use ande_store::{ChainIdentity, Store};
use tracing::{info, warn};

use crate::{error::SyncError, fraud_log::is_held, rewind::drop_above};

/// Opens the database, and drops the blocks that a new era has reorged out.
///
/// The state is rolled back, or rebuilt from the remaining blocks if its history is too short. The
/// consensus WAL is removed too. That is safe because everything in it was signed for the ended
/// era, and slashing protection still remembers those votes.
///
/// # Errors
/// The database cannot be used, or the state cannot be rolled back.
pub async fn open_store(config: &NodeConfig, identity: ChainIdentity) -> Result<Store, SyncError> {
    let store = Store::open(&config.data_dir, identity).await?;
    if !config.clusters.is_empty() {
        let clusters = load_clusters(&config.clusters, &store).await?;
        store_cluster_sets(&clusters, &store).await?;
    }
    let void = store.void_from().await?.filter(|_| !is_held(&config.data_dir));
    let Some(first) = void else { return Ok(store) };
    let (to, latest) = (Height(first.0.saturating_sub(1)), store.latest());
    warn!(
        era = store.era().0,
        from = first.0,
        to = latest.0,
        "dropping blocks that the new era has reorged out"
    );
    drop_above(config, store, to).await?;
    let store = Store::open(&config.data_dir, identity).await?;
    info!(height = store.latest().0, "the chain continues from the last settled block");
    Ok(store)
}
