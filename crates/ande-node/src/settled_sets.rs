//! Eras and validator sets of the settlement chain, for a data directory whose node has not run.

use std::time::Duration;

use ande_l1::{L1Reader, L1View};
use ande_store::Store;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::error::NodeError;

/// How long a settlement chain that cannot be read is asked again after the last set came.
const PATIENCE: Duration = Duration::from_secs(30);

/// Has them stored as a node does that starts with nothing. Returns what was read.
///
/// # Errors
/// The settlement chain cannot be read.
pub(crate) async fn store_sets(reader: L1Reader, store: &Store) -> Result<L1View, NodeError> {
    let stop = CancellationToken::new();
    let (view, task) = reader.spawn(store.clone(), stop.clone());
    let read = wait(view, async || store.last_set().await.ok().flatten()).await;
    stop.cancel();
    match task.await {
        Ok(ended) => ended?,
        Err(_) => return Err(NodeError::Service("settlement reader")),
    }
    read
}

async fn wait<T: PartialEq>(
    mut view: watch::Receiver<L1View>,
    progress: impl AsyncFn() -> T,
) -> Result<L1View, NodeError> {
    let gone = |_| NodeError::Service("settlement reader");
    let failure = |view: &L1View| view.error.clone().or_else(|| view.final_error.clone());
    let is_read =
        |view: &L1View| view.last_ok.is_some() && view.final_error.is_none() && !view.lacks_sets;
    view.wait_for(|view| is_read(view) || failure(view).is_some()).await.map_err(gone)?;
    loop {
        let before = progress().await;
        let read = async { view.wait_for(is_read).await.map(|view| view.clone()) };
        if let Ok(read) = tokio::time::timeout(PATIENCE, read).await {
            return read.map_err(gone);
        }
        if progress().await == before {
            return Err(NodeError::Sets(failure(&view.borrow()).unwrap_or_default()));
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
            tokio::time::sleep(2 * PATIENCE).await;
            reader.send_modify(|view| view.lacks_sets = false);
        };
        let (read, ()) = tokio::join!(wait(view, async || ()), rest);
        assert!(!read.unwrap().lacks_sets);
    }

    #[tokio::test(start_paused = true)]
    async fn a_final_state_that_cannot_be_read_is_not_one_without_sets() {
        let (last_ok, final_error) = (Some(std::time::Instant::now()), Some("pruned".to_owned()));
        let (_open, view) = watch::channel(L1View { last_ok, final_error, ..L1View::default() });
        // Sets come for a while.
        let begun = tokio::time::Instant::now();
        let error = wait(view, async || begun.elapsed().min(3 * PATIENCE)).await.unwrap_err();
        assert_eq!(begun.elapsed(), 4 * PATIENCE);
        assert!(matches!(&error, NodeError::Sets(reason) if reason == "pruned"), "{error}");
    }
}
