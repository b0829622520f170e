//! Replies for synced blocks whose height consensus has decided in the meantime.
//!
//! Malachite has no reply for "already decided". After `LocalTransientError` or a dropped reply it
//! tries to fetch the height again, and logs the error "Received height for unknown request". It
//! drops a verdict for a height below its own without reading it. So the reply is a verdict, and
//! waits until Malachite has started a later height.

use ande_primitives::Height;
use malachitebft_engine::host::{ProposedValue, SyncedValueOutcome};
use ractor::RpcReplyPort;

use crate::context::Ctx;

/// Maximum number of waiting replies. Malachite asks several peers for a height only after faults.
const MAX_WAITING: usize = 16;

/// A synced block, and the port on which Malachite waits for its verdict.
pub(super) struct SyncReply {
    pub(super) value: ProposedValue<Ctx>,
    pub(super) port: RpcReplyPort<SyncedValueOutcome<Ctx>>,
}

/// The replies that wait for Malachite to start a later height.
#[derive(Default)]
pub(super) struct OvertakenSyncs {
    /// The last height that Malachite has started.
    started: Option<Height>,
    waiting: Vec<SyncReply>,
}

impl OvertakenSyncs {
    /// Sends the reply for a decided height as soon as Malachite will drop it.
    pub(super) fn dismiss(&mut self, reply: SyncReply) {
        if Some(Height::from(reply.value.height)) < self.started {
            let _ = reply.port.send(SyncedValueOutcome::Verdict(reply.value));
        } else if self.waiting.len() < MAX_WAITING {
            self.waiting.push(reply);
        }
    }

    /// Notes that Malachite has started a round of `height`.
    pub(super) fn on_started(&mut self, height: Height) {
        self.started = Some(height);
        for reply in std::mem::take(&mut self.waiting) {
            self.dismiss(reply);
        }
    }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::{Address, B256};
    use ande_primitives::Round;
    use malachitebft_core_types::Validity;
    use tokio::sync::oneshot::{self, error::TryRecvError};

    use super::*;
    use crate::service::sync::proposed_value;

    #[test]
    fn the_verdict_for_a_decided_height_is_sent_once_a_later_height_runs() {
        let mut syncs = OvertakenSyncs::default();
        let dismiss = |syncs: &mut OvertakenSyncs| {
            let (sender, receiver) = oneshot::channel();
            let value =
                proposed_value(Height(5), Round(0), Address::ZERO, B256::ZERO, Validity::Invalid);
            syncs.dismiss(SyncReply { value, port: sender.into() });
            receiver
        };
        syncs.on_started(Height(5));
        let mut early = dismiss(&mut syncs);
        syncs.on_started(Height(5));
        assert!(matches!(early.try_recv(), Err(TryRecvError::Empty)));
        syncs.on_started(Height(6));
        for mut receiver in [early, dismiss(&mut syncs)] {
            assert!(matches!(receiver.try_recv(), Ok(SyncedValueOutcome::Verdict(_))));
        }
    }
}
