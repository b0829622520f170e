//! A validator that has exited or was tombstoned, and has no seat any more, is nobody's peer. Its node restarts as a
//! follower, so that it keeps serving its clients.

use alloy_primitives::Address;
use ande_l1::{L1View, ValidatorStatus};
use ande_store::Store;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::info;

use crate::error::NodeError;

/// Database key of the validator address that has departed. The next process needs it before it has read L1.
const DEPARTED: &str = "departed_signer";

/// Whether an earlier process found that this validator has departed.
///
/// # Errors
/// The database cannot be read.
pub(super) async fn has_departed(store: &Store, signer: Address) -> Result<bool, NodeError> {
    Ok(store.meta(DEPARTED).await?.is_some_and(|stored| stored == signer.as_slice()))
}

/// Ends the node when its validator has departed.
///
/// # Errors
/// [`NodeError::NewEra`], which restarts the process, unless the node stops before.
pub(super) async fn watch(
    signer: Address,
    mut l1: watch::Receiver<L1View>,
    mut unseated: watch::Receiver<bool>,
    store: Store,
    stop: CancellationToken,
) -> Result<(), NodeError> {
    let has_left = |view: &L1View| {
        let status = view.validator_of(signer).map(|validator| validator.status);
        let has_all_sets = view.is_up() && view.final_error.is_none() && !view.lacks_sets;
        has_all_sets
            && matches!(status, Some(ValidatorStatus::Exited | ValidatorStatus::Tombstoned))
    };
    while !(has_left(&l1.borrow_and_update()) && *unseated.borrow_and_update()) {
        tokio::select! {
            () = stop.cancelled() => return Ok(()),
            Ok(()) = l1.changed() => {}
            Ok(()) = unseated.changed() => {}
        }
    }
    store.put_meta(DEPARTED, signer.as_slice()).await?;
    info!("this validator has left and has no seat any more; restarting as a follower");
    Err(NodeError::NewEra(store.era()))
}
