//! Detects that a validator has left: it has exited or was tombstoned, and has no seat any more.
//! Other validators no longer peer with it, so its node restarts as a follower to keep serving its
//! clients.

use alloy_primitives::Address;
use ande_l1::{L1View, ValidatorStatus};
use ande_primitives::Era;
use ande_store::{Store, StoreError};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::info;

/// Database key of the validator address that has departed. The next process needs it before it has
/// read L1.
const DEPARTED: &str = "departed_signer";

/// Whether an earlier process found that this validator has departed.
///
/// # Errors
/// The database cannot be read.
pub async fn has_departed(store: &Store, signer: Address) -> Result<bool, StoreError> {
    Ok(store.meta(DEPARTED).await?.is_some_and(|stored| stored == signer.as_slice()))
}

/// Waits until the validator has departed, and records that. Returns the current era to signal that
/// the node must restart, or `None` if the node stops first.
///
/// # Errors
/// The database cannot be written.
pub async fn watch_departure(
    signer: Address,
    mut l1: watch::Receiver<L1View>,
    mut unseated: watch::Receiver<bool>,
    store: Store,
    stop: CancellationToken,
) -> Result<Option<Era>, StoreError> {
    let has_left = |view: &L1View| {
        let status = view.validator_of(signer).map(|validator| validator.status);
        let has_all_sets = view.is_up() && view.final_error.is_none() && !view.lacks_sets;
        has_all_sets
            && matches!(status, Some(ValidatorStatus::Exited | ValidatorStatus::Tombstoned))
    };
    while !(has_left(&l1.borrow_and_update()) && *unseated.borrow_and_update()) {
        tokio::select! {
            () = stop.cancelled() => return Ok(None),
            Ok(()) = l1.changed() => {}
            Ok(()) = unseated.changed() => {}
        }
    }
    store.put_meta(DEPARTED, signer.as_slice()).await?;
    info!("this validator has left and has no seat any more; restarting as a follower");
    Ok(Some(store.era()))
}
