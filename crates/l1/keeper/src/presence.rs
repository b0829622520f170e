//! Confirms this validator's presence after a halt.

use alloy::sol_types::SolCall as _;
use ande_contracts::AndeConsensus;
use ande_l1::{
    CallOutcome, L1View, MaintenanceError, MaintenanceSender, ValidatorInfo, ValidatorStatus,
};
use ande_primitives::Era;
use tracing::{info, warn};

#[derive(Default)]
pub(crate) struct Presence {
    /// The halted era in which this validator confirmed its presence.
    present: Option<Era>,
    /// The era in which the operator was warned about a new key.
    rotated: Option<Era>,
}

impl Presence {
    /// After a halt, confirms this validator's presence so that it keeps its seat.
    pub(crate) async fn confirm(
        &mut self,
        sender: &MaintenanceSender,
        view: &L1View,
    ) -> Result<bool, MaintenanceError> {
        let Some(capabilities) = view.config.map(|config| config.capabilities) else {
            return Ok(false);
        };
        let may_be_due = view.era > Era(0)
            && capabilities.requires_presence()
            && (!view.launched || capabilities.accepts_late_presence());
        if !may_be_due || self.rotated == Some(view.era) {
            return Ok(false);
        }
        let has_seat = |own: &&ValidatorInfo| {
            matches!(own.status, ValidatorStatus::Active | ValidatorStatus::Jailed)
        };
        let Some(own) = view.validator_of(sender.validator).filter(has_seat) else {
            if view.launched {
                return Ok(false);
            }
            let set = sender.store.last_set().await?;
            let member = set.as_ref().and_then(|set| set.committee.get(sender.validator));
            if let Some(own) = member.and_then(|it| view.endpoint_of(it)).filter(has_seat) {
                warn!(
                    validator = own.id,
                    key = %own.signer,
                    "the chain is halted, and a relaunch seats this validator with its new key: restart \
                     the node with that key now, or the validator loses its seat"
                );
                self.rotated = Some(view.era);
            }
            return Ok(false);
        };
        if self.present == Some(view.era) {
            return Ok(false);
        }
        let input = AndeConsensus::confirmPresenceCall { id: own.id }.abi_encode();
        let mut sent =
            sender.send_as_validator(&format!("present:{}", view.era.0), input.into()).await?;
        // A jailed validator has lost its seat, or anybody may soon remove it.
        if own.status == ValidatorStatus::Jailed && !view.launched {
            let input = AndeConsensus::unjailCall { id: own.id }.abi_encode();
            let left =
                sender.send_as_validator(&format!("returned:{}", view.era.0), input.into()).await?;
            if !matches!(sent, CallOutcome::Succeeded) {
                sent = left;
            }
        }
        match sent {
            CallOutcome::Succeeded => {
                info!(validator = own.id, "confirmed this validator's presence after the halt")
            }
            // The chain runs, and this validator owes no confirmation.
            CallOutcome::Rejected(_) if view.launched => {}
            CallOutcome::Rejected(reverted) => warn!(
                validator = own.id,
                %reverted,
                "the contract rejected this validator's presence confirmation; its owner must run \
                 `ande validator confirm-presence`, or `unjail` if the validator has lost its seat"
            ),
        }
        self.present = Some(view.era);
        Ok(true)
    }
}
