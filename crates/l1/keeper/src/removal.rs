//! Responds to the owner's request to remove a validator (rules R240 to R244).
//!
//! The node of that validator confirms its presence. The other nodes complete a ready removal that
//! names no successor. No node approves a removal: that decision is its operator's.

use std::time::{Duration, Instant};

use alloy::{eips::BlockId, sol_types::SolCall as _};
use ande_contracts::AndeConsensus::{self, RemovalView};
use ande_l1::{CallOutcome, L1View, MaintenanceError, MaintenanceSender, TakeoverTimer};
use tracing::{debug, info, warn};

/// Maximum time between two reads of the request. It is also read after every batch, but a
/// validator must confirm even while the chain stalls.
const READ_INTERVAL: Duration = Duration::from_secs(300);
/// Minimum time between two confirmations, so that a flood of requests cannot use up the
/// validator's ether. Each request leaves a day.
const CONFIRMATION_INTERVAL: Duration = Duration::from_secs(3_600);

#[derive(Default)]
pub(crate) struct Removal {
    /// The time of the last read, and the index of the last batch then.
    read: Option<(Instant, u64)>,
    /// The request that this node has not finished with since that read.
    open: Option<RemovalView>,
    confirmed_at: Option<Instant>,
    completing: TakeoverTimer,
}

impl Removal {
    /// Confirms this validator's presence, or completes the removal of another validator.
    pub(crate) async fn respond(
        &mut self,
        sender: &MaintenanceSender,
        view: &L1View,
    ) -> Result<bool, MaintenanceError> {
        self.refresh(sender, view).await?;
        let Some(open) = self.open.clone() else { return Ok(false) };
        if view.validator_of(sender.validator).is_some_and(|own| own.id == open.id) {
            let may_confirm =
                self.confirmed_at.is_none_or(|at| at.elapsed() > CONFIRMATION_INTERVAL);
            if !open.confirmed && may_confirm {
                confirm(sender, view, open.id).await?;
                self.confirmed_at = Some(Instant::now());
            }
        } else if open.ready && open.successor.is_zero() {
            let task = u64::from(open.number);
            let rank = sender.rank(view, task).await?.unwrap_or(u32::MAX);
            if !self.completing.is_over(task, rank, sender.takeover_delay(view)) {
                return Ok(false);
            }
            complete(sender, view, open.id).await?;
        }
        self.open = None;
        Ok(true)
    }

    async fn refresh(
        &mut self,
        sender: &MaintenanceSender,
        view: &L1View,
    ) -> Result<(), MaintenanceError> {
        let has_removals = view.config.is_some_and(|config| config.capabilities.has_removals());
        let Some(batch) = view.tip.map(|tip| tip.index).filter(|_| has_removals) else {
            return Ok(());
        };
        if self.read.is_some_and(|(at, read)| read == batch && at.elapsed() < READ_INTERVAL) {
            return Ok(());
        }
        let (call, at) = (AndeConsensus::removalCall {}, BlockId::hash(view.latest_hash));
        let open = sender.transactions.client().call(sender.consensus, &call, at).await?;
        self.open = Some(open).filter(|open| open.id != 0);
        self.read = Some((Instant::now(), batch));
        Ok(())
    }
}

async fn confirm(
    sender: &MaintenanceSender,
    view: &L1View,
    id: u32,
) -> Result<(), MaintenanceError> {
    let input = AndeConsensus::confirmPresenceCall { id }.abi_encode();
    match sender.send_as_validator(&format!("still-present:{}", view.latest), input.into()).await? {
        CallOutcome::Succeeded => warn!(
            validator = id,
            "the chain's owner has requested the removal of this validator; the node confirmed its \
             presence, so the removal now needs the approval of a quorum"
        ),
        // An earlier confirmation was faster, or the owner has withdrawn the request.
        CallOutcome::Rejected(reverted) => debug!(%reverted, "no confirmation of presence is due"),
    }
    Ok(())
}

async fn complete(
    sender: &MaintenanceSender,
    view: &L1View,
    id: u32,
) -> Result<(), MaintenanceError> {
    let input = AndeConsensus::completeRemovalCall {}.abi_encode();
    match sender.send(&format!("removal:{}", view.latest), input.into()).await? {
        CallOutcome::Succeeded => info!(validator = id, "completed the removal of a validator"),
        // Another validator was faster, or too few validators would remain.
        CallOutcome::Rejected(reverted) => debug!(%reverted, "the removal was not completed"),
    }
    Ok(())
}
