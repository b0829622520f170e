//! The attester's background check that the data of every settled batch encodes its own blocks.

use std::time::Duration;

use ande_batcher::{BatcherError, PostedData};
use ande_l1::newest_settled_batch;
use ande_primitives::with_causes;
use ande_rpc::Unattested;
use tokio::{sync::watch, time::timeout};

use crate::{attester_history::AttesterHistory, parts::BridgeParts};

/// Longest time between two looks for new batches.
const IDLE_INTERVAL: Duration = Duration::from_secs(1);
/// Delay before data that could not be read is requested again.
const RETRY_DELAY: Duration = Duration::from_secs(5);
/// Time for which a request waits for the check of a batch that has just settled.
const REQUEST_WAIT: Duration = Duration::from_secs(1);

/// How far the posted data has been checked.
#[derive(Debug, Default)]
pub(crate) struct DataCheck(watch::Sender<Checked>);

#[derive(Debug, Default)]
struct Checked {
    /// No batch up to this one needs a check any more.
    up_to: u64,
    /// Why the next batch could not be checked.
    failure: Option<String>,
}

impl DataCheck {
    /// Checks batches as they settle, until one has other data, which raises the alarm.
    pub(crate) async fn run(&self, node: &BridgeParts, mut posted: PostedData) {
        let mut heads = node.store.heads();
        loop {
            let failure = match self.catch_up(node, &mut posted).await {
                Err(BatcherError::Wrong { index, source }) => {
                    return node.alarm.raise(&format!(
                        "forged batch: the data posted with batch {index} does not encode this \
                         node's blocks: {}",
                        with_causes(&*source)
                    ));
                }
                outcome => outcome.err().map(|error| with_causes(&error)),
            };
            let has_failed = failure.is_some();
            self.0.send_modify(|checked| checked.failure = failure);
            if has_failed || matches!(timeout(IDLE_INTERVAL, heads.changed()).await, Ok(Err(_))) {
                tokio::time::sleep(RETRY_DELAY).await;
            }
        }
    }

    async fn catch_up(
        &self,
        node: &BridgeParts,
        posted: &mut PostedData,
    ) -> Result<(), BatcherError> {
        let history = AttesterHistory(&node.store);
        while let Some(newest) = newest_settled_batch(&node.store).await? {
            let view = node.l1.borrow().clone();
            let Some(bridge) = view.bridge.as_ref() else { break };
            // Nothing can undo a ready record, and the blobs and blocks before it may be pruned.
            let ready = bridge.records.iter().find(|record| record.readyAt <= view.latest_time);
            let up_to = history.checked().await?.max(ready.map_or(0, |it| it.batchIndex.to()));
            // A check that has begun goes on while the bridge is broken, because blobs expire.
            if bridge.error.is_some() && up_to == 0 {
                break;
            }
            self.0.send_if_modified(|it| std::mem::replace(&mut it.up_to, up_to) != up_to);
            if up_to >= newest || !posted.check(up_to + 1, &view).await? {
                break;
            }
            history.note_checked(up_to + 1).await?;
            self.0.send_modify(|checked| checked.failure = None);
        }
        Ok(())
    }

    /// Waits briefly until the check has passed batch `index`, or has failed.
    pub(crate) async fn wait_for(&self, index: u64) {
        let mut checked = self.0.subscribe();
        let ended = checked.wait_for(|it| index <= it.up_to || it.failure.is_some());
        // The caller learns the outcome from `covers`.
        let _ = timeout(REQUEST_WAIT, ended).await;
    }

    /// Returns whether the check has passed batch `index`, or else why it cannot get there.
    pub(crate) fn covers(&self, index: u64) -> Result<bool, Unattested> {
        let checked = self.0.borrow();
        match &checked.failure {
            Some(reason) if index > checked.up_to => Err(Unattested::Unavailable(format!(
                "the attester cannot check the posted data: {reason}"
            ))),
            _ => Ok(index <= checked.up_to),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_data_delays_only_the_batches_that_are_not_checked() {
        let check = DataCheck(watch::Sender::new(Checked { up_to: 4, failure: None }));
        assert_eq!((check.covers(4), check.covers(5)), (Ok(true), Ok(false)));
        check.0.send_modify(|it| it.failure = Some("add a blob archive".into()));
        assert_eq!(check.covers(4), Ok(true));
        let delayed = check.covers(5);
        assert!(matches!(delayed, Err(Unattested::Unavailable(it)) if it.contains("blob archive")));
    }
}
