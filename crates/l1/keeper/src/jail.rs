//! Unjails this validator, and removes the validators that stay in jail too long.
//!
//! A validator is jailed when its [downtime](crate::downtime) is settled.

use std::time::{Duration, Instant};

use alloy::{eips::BlockId, sol_types::SolCall as _};
use ande_contracts::{AndeConsensus, ContractError};
use ande_l1::{
    CallOutcome, L1Error, L1View, MaintenanceError, MaintenanceSender, TakeoverTimer,
    ValidatorInfo, ValidatorStatus, keeper_rank,
};
use tracing::info;

const CHECK_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Default)]
pub(crate) struct Jail {
    checked_at: Option<Instant>,
    absent: TakeoverTimer,
    /// Jailed validators that have already lost their seat.
    unseated: Vec<u32>,
}

impl Jail {
    /// Unjails this validator as soon as possible, and removes validators that stayed in jail too
    /// long.
    pub(crate) async fn check(
        &mut self,
        sender: &MaintenanceSender,
        view: &L1View,
    ) -> Result<bool, MaintenanceError> {
        let was_checked = self.checked_at.is_some_and(|at| at.elapsed() < CHECK_INTERVAL);
        // A validator that is behind would miss its turns and be jailed again.
        let is_behind = view.tip.is_none_or(|tip| sender.store.latest() < tip.end_height);
        let jailed: Vec<_> = view
            .validators
            .iter()
            .filter(|v| {
                v.status == ValidatorStatus::Jailed && !(is_behind && v.signer == sender.validator)
            })
            .collect();
        self.unseated.retain(|id| jailed.iter().any(|it| it.id == *id));
        let keeps_votes = view.config.is_some_and(|config| config.capabilities.jail_keeps_votes());
        if was_checked || jailed.is_empty() || !view.launched || !keeps_votes {
            return Ok(false);
        }
        self.checked_at = Some(Instant::now());
        let client = sender.transactions.client().clone();
        for ValidatorInfo { id, signer, .. } in jailed {
            let id = *id;
            if *signer == sender.validator {
                let input = AndeConsensus::unjailCall { id }.abi_encode();
                // The jail time may not be over yet.
                if let CallOutcome::Succeeded = sender
                    .send_as_validator(&format!("unjail:{}", view.latest), input.into())
                    .await?
                {
                    info!(validator = id, "this validator left jail and can propose again");
                    return Ok(true);
                }
                continue;
            }
            if self.unseated.contains(&id) {
                continue;
            }
            let call = AndeConsensus::removeAbsentCall { id };
            if let Err(error) = client.call(sender.consensus, &call, BlockId::latest()).await {
                if is_unseated(&error) {
                    self.unseated.push(id);
                }
                continue;
            }
            let Some(open) = view.final_tip.zip(view.config) else { return Ok(false) };
            let set = sender.set(open.1.rules.epoch_of(open.0.end_height)).await?;
            let rank = keeper_rank(&set.committee, id.into(), sender.validator).unwrap_or(u32::MAX);
            if !self.absent.is_over(id.into(), rank, sender.takeover_delay(view)) {
                return Ok(false);
            }
            let purpose = format!("absent:{id}:{}", view.latest);
            if let CallOutcome::Succeeded = sender.send(&purpose, call.abi_encode().into()).await? {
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
