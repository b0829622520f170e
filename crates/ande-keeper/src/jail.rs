//! Maintains seats in the next validator sets: confirms this validator's presence, and removes
//! absent validators.

use std::time::Instant;

use alloy::{eips::BlockId, sol_types::SolCall as _};
use ande_contracts::{AndeConsensus, ContractError};
use ande_l1::{L1Error, L1View, ValidatorInfo, ValidatorStatus};
use ande_primitives::Era;
use tracing::{info, warn};

use super::{CHECK_INTERVAL, Keeper, Sent};
use crate::{
    BatcherError,
    turn::{keeper_rank, step},
};

impl Keeper {
    /// After a halt, confirms this validator's presence so that it keeps its seat.
    pub(super) async fn confirm_presence(&mut self, view: &L1View) -> Result<bool, BatcherError> {
        let Some(capabilities) = view.config.map(|config| config.capabilities) else {
            return Ok(false);
        };
        let may_be_due = view.era > Era(0)
            && capabilities.requires_presence()
            && (!view.launched || capabilities.accepts_late_presence());
        if !may_be_due || self.turns.rotated == Some(view.era) {
            return Ok(false);
        }
        let has_seat = |own: &&ValidatorInfo| {
            matches!(own.status, ValidatorStatus::Active | ValidatorStatus::Jailed)
        };
        let Some(own) = view.validator_of(self.own).filter(has_seat) else {
            if view.launched {
                return Ok(false);
            }
            let set = self.store.last_set().await?;
            let member = set.as_ref().and_then(|set| set.committee.get(self.own));
            if let Some(own) = member.and_then(|it| view.endpoint_of(it)).filter(has_seat) {
                warn!(
                    validator = own.id,
                    key = %own.signer,
                    "the chain is halted, and a relaunch seats this validator with its new key: restart \
                     the node with that key now, or the validator loses its seat"
                );
                self.turns.rotated = Some(view.era);
            }
            return Ok(false);
        };
        if self.turns.present == Some(view.era) {
            return Ok(false);
        }
        let input = AndeConsensus::confirmPresenceCall { id: own.id }.abi_encode();
        let mut sent =
            self.send_as_validator(&format!("present:{}", view.era.0), input.into()).await?;
        // A jailed validator has lost its seat, or anybody may soon remove it.
        if own.status == ValidatorStatus::Jailed && !view.launched {
            let input = AndeConsensus::unjailCall { id: own.id }.abi_encode();
            let left =
                self.send_as_validator(&format!("returned:{}", view.era.0), input.into()).await?;
            if !matches!(sent, Sent::Done) {
                sent = left;
            }
        }
        match sent {
            Sent::Done => {
                info!(validator = own.id, "confirmed this validator's presence after the halt")
            }
            // The chain runs, and this validator owes no confirmation.
            Sent::Refused(_) if view.launched => {}
            Sent::Refused(reverted) => warn!(
                validator = own.id,
                %reverted,
                "the contract rejected this validator's presence confirmation; its owner must run \
                 `ande validator confirm-presence`, or `unjail` if the validator has lost its seat"
            ),
        }
        self.turns.present = Some(view.era);
        Ok(true)
    }

    /// Unjails this validator as soon as possible, and removes validators that stayed in jail too
    /// long.
    pub(super) async fn look_into_jail(&mut self, view: &L1View) -> Result<bool, BatcherError> {
        let looked = self.turns.jail.is_some_and(|at| at.elapsed() < CHECK_INTERVAL);
        // A validator that is behind would miss its turns and be jailed again.
        let is_behind = view.tip.is_none_or(|tip| self.store.latest() < tip.end_height);
        let jailed: Vec<_> = view
            .validators
            .iter()
            .filter(|v| v.status == ValidatorStatus::Jailed && !(is_behind && v.signer == self.own))
            .collect();
        self.turns.unseated.retain(|id| jailed.iter().any(|it| it.id == *id));
        let keeps_votes = view.config.is_some_and(|config| config.capabilities.jail_keeps_votes());
        if looked || jailed.is_empty() || !view.launched || !keeps_votes {
            return Ok(false);
        }
        self.turns.jail = Some(Instant::now());
        let client = self.transactions.client().clone();
        for ValidatorInfo { id, signer, .. } in jailed {
            let id = *id;
            if *signer == self.own {
                let input = AndeConsensus::unjailCall { id }.abi_encode();
                // The jail time may not be over yet.
                if let Sent::Done =
                    self.send_as_validator(&format!("unjail:{}", view.latest), input.into()).await?
                {
                    info!(validator = id, "this validator left jail and can propose again");
                    return Ok(true);
                }
                continue;
            }
            if self.turns.unseated.contains(&id) {
                continue;
            }
            let call = AndeConsensus::removeAbsentCall { id };
            if let Err(error) = client.call(self.consensus, &call, BlockId::latest()).await {
                if is_unseated(&error) {
                    self.turns.unseated.push(id);
                }
                continue;
            }
            let Some(open) = view.final_tip.zip(view.config) else { return Ok(false) };
            let set = self.set(open.1.rules.epoch_of(open.0.end_height)).await?;
            let rank = keeper_rank(&set.committee, id.into(), self.own).unwrap_or(u32::MAX);
            if !self.turns.absent.is_over(id.into(), rank, step(self.takeover, view)) {
                return Ok(false);
            }
            let purpose = format!("absent:{id}:{}", view.latest);
            if let Sent::Done = self.send(&purpose, call.abi_encode().into()).await? {
                info!(
                    validator = id,
                    "a validator that stayed in jail lost its seat in the validator set"
                );
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Whether the contract rejected the call because the validator is jailed and no longer a candidate.
/// An endpoint that is behind reports another status.
fn is_unseated(error: &L1Error) -> bool {
    let L1Error::Reverted(reverted) = error else { return false };
    matches!(reverted.error.as_deref(), Some(ContractError::WrongStatus(wrong)) if ValidatorStatus::from(wrong.status) == ValidatorStatus::Jailed)
}
