//! New eras: what the contract made void goes, and the node starts again from what it settled.

use ande_l1::L1View;
use ande_primitives::{Era, Height};
use ande_store::{ChainIdentity, Store};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::{cluster, config::NodeConfig, error::NodeError, findings::is_held, rewind::drop_above};

/// Opens the store without the blocks that are void since a new era began. The state is made again
/// from the others where it cannot go back, and the engine's log of heights that are decided anew goes too: whatever this
/// node signed in it was for the ended era, and its guard does not forget.
///
/// # Errors
/// The store cannot be used, or the old state cannot be removed.
pub(crate) async fn open_store(
    config: &NodeConfig,
    identity: ChainIdentity,
) -> Result<Store, NodeError> {
    let store = Store::open(&config.data_dir, identity).await?;
    if !config.clusters.is_empty() {
        let clusters = cluster::known(&config.clusters, &store).await?;
        cluster::store_sets(&clusters, &store).await?;
    }
    let void = store.void_from().await?.filter(|_| !is_held(&config.data_dir));
    let Some(first) = void else { return Ok(store) };
    let (to, latest) = (Height(first.0.saturating_sub(1)), store.latest());
    warn!(
        era = store.era().0,
        from = first.0,
        to = latest.0,
        "dropping blocks that are void in this era"
    );
    drop_above(config, store, to).await?;
    let store = Store::open(&config.data_dir, identity).await?;
    info!(height = store.latest().0, "the chain goes on from the last settled block");
    Ok(store)
}

/// Ends the node when an era after `known` is final on the settlement chain.
///
/// # Errors
/// [`NodeError::NewEra`], always unless the node stops before.
pub(crate) async fn watch_era(
    mut l1: watch::Receiver<L1View>,
    store: Store,
    known: Era,
    stop: CancellationToken,
) -> Result<(), NodeError> {
    let changed = async {
        // The view shows an era only with all its sets, and the chain gives no height as soon as the store has it.
        l1.wait_for(|_| store.era() > known).await.ok().map(|_| store.era())
    };
    match stop.run_until_cancelled(changed).await.flatten() {
        Some(era) => Err(NodeError::NewEra(era)),
        None => {
            stop.cancelled().await;
            Ok(())
        }
    }
}
