//! Reorgs the stored chain when a new era has replaced its latest blocks.

use ande_bridge::{AttesterHistory, FraudLog, is_held};
use ande_config::NodeConfig;
use ande_membership::{load_clusters, store_cluster_sets};
use ande_primitives::Height;
use ande_store::{ChainIdentity, Store};
use tracing::{info, warn};

use crate::{error::SyncError, rewind::drop_above};

/// Opens the database, and drops the blocks that a new era has reorged out.
///
/// The state is rolled back, or rebuilt from the remaining blocks if its history is too short. The
/// consensus WAL is removed too. That is safe because everything in it was signed for the ended
/// era, and slashing protection still remembers those votes.
///
/// Blocks that an attester has signed are never dropped. Only a replaced coordinator can ask for
/// that, so the node records a forgery and is pinned to its chain.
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
    let signed = AttesterHistory(&store).signed().await?;
    if first <= signed {
        let findings = FraudLog::new(&config.data_dir, store.era());
        let finding = format!("a new era replaces the attested blocks from {first} to {signed}");
        let pinned = findings.add(&finding).and_then(|()| findings.hold());
        return pinned.map(|()| store).map_err(|source| SyncError::Rewind { source });
    }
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

#[cfg(test)]
mod tests {
    use ande_membership::test_support::{chain, identity, set};
    use ande_primitives::Era;
    use ande_store::EraStart;

    use super::*;

    #[tokio::test]
    async fn a_new_era_cannot_reorg_attested_blocks_out() {
        for (signed, latest) in [(3, 3), (4, 6)] {
            let dir = tempfile::tempdir().unwrap();
            let config = NodeConfig::check(ande_config::usable(), dir.path(), None).unwrap();
            let store = open_store(&config, identity()).await.unwrap();
            store.put_set(&set()).await.unwrap();
            for commit in chain(6) {
                store.commit(&commit).await.unwrap();
            }
            AttesterHistory(&store).note_signed(Height(signed)).await.unwrap();
            let era = EraStart { era: Era(1), first: Height(4), forced_up_to: 0, l1_block: 1 };
            store.put_eras(&[era]).await.unwrap();
            store.close().await;
            let store = open_store(&config, identity()).await.unwrap();
            assert_eq!((store.latest().0, is_held(&config.data_dir)), (latest, latest == 6));
        }
    }
}
