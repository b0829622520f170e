//! Slashing: reports double votes and conflicting checkpoints to the consensus contract.
//!
//! The consensus engine and the batcher put this evidence of equivocation into the store.

use alloy::{
    primitives::{Address, Bytes, U256},
    sol_types::SolCall as _,
};
use ande_consensus_api::{CheckpointEvidence, Evidence};
use ande_contracts::{AndeConsensus, ContractError, checkpoint_to_sol, vote_to_sol};
use ande_l1::{
    CallOutcome, L1View, MaintenanceError, MaintenanceSender, TakeoverTimer, TxError, keeper_rank,
};
use ande_primitives::{Committee, Epoch, Era, Signature};
use ande_util::telemetry::Metrics;
use tracing::{error, info, warn};

#[derive(Default)]
pub(crate) struct EvidenceReporter {
    votes: TakeoverTimer,
    checkpoints: TakeoverTimer,
}

impl EvidenceReporter {
    /// Reports the oldest pair of conflicting votes that the contract has not processed.
    pub(crate) async fn report_votes(
        &mut self,
        sender: &MaintenanceSender,
        view: &L1View,
        metrics: &Metrics,
    ) -> Result<bool, MaintenanceError> {
        let Some(config) = view.config else { return Ok(false) };
        let Some(evidence) = sender.store.unreported_evidence(1).await?.pop() else {
            return Ok(false);
        };
        let vote = &evidence.first.vote;
        let (signer, kind) = (evidence.signer, vote.kind as u8);
        let accusation = Accusation {
            signer,
            era: vote.era,
            epoch: vote.epoch,
            task: vote.height.0,
            purpose: format!("evidence:{signer}:{}:{}:{kind}", vote.height, vote.round),
        };
        let input = |offender| vote_call(config.l2_chain_id, &evidence, offender);
        if !Self::accuse(sender, view, metrics, &accusation, &mut self.votes, input).await? {
            return Ok(false);
        }
        sender.store.mark_reported(&evidence).await?;
        Ok(true)
    }

    /// Reports the oldest pair of conflicting checkpoints that the contract has not processed.
    pub(crate) async fn report_checkpoints(
        &mut self,
        sender: &MaintenanceSender,
        view: &L1View,
        metrics: &Metrics,
    ) -> Result<bool, MaintenanceError> {
        let Some(config) = view.config else { return Ok(false) };
        let Some(evidence) = sender.store.unreported_checkpoints(1).await?.pop() else {
            return Ok(false);
        };
        let checkpoint = &evidence.first.checkpoint;
        let (signer, batch) = (evidence.signer, checkpoint.batch_index);
        let accusation = Accusation {
            signer,
            era: checkpoint.era,
            epoch: checkpoint.epoch,
            task: batch,
            purpose: format!("checkpoints:{signer}:{}:{batch}", checkpoint.era),
        };
        let input = |offender| checkpoint_call(config.l2_chain_id, &evidence, offender);
        if !Self::accuse(sender, view, metrics, &accusation, &mut self.checkpoints, input).await? {
            return Ok(false);
        }
        sender.store.mark_checkpoints_reported(&evidence).await?;
        Ok(true)
    }

    /// Reports evidence when it is this node's turn. Returns whether the evidence needs no further
    /// report.
    async fn accuse(
        sender: &MaintenanceSender,
        view: &L1View,
        metrics: &Metrics,
        accusation: &Accusation,
        timer: &mut TakeoverTimer,
        input: impl Fn(usize) -> Vec<u8> + Send,
    ) -> Result<bool, MaintenanceError> {
        let Accusation { signer, era, epoch, task, purpose } = accusation;
        let set = sender.store.set_in(*era, *epoch).await?;
        let set = set.ok_or(MaintenanceError::MissingSet(*epoch))?;
        let Some(offender) = set.committee.index_of(*signer) else {
            error!(%signer, epoch = epoch.0, "discarding evidence against a signer outside the validator set");
            return Ok(true);
        };
        let rank = accuser_rank(&set.committee, *task, sender.validator, *signer);
        if !timer.is_over(*task, rank, sender.takeover_delay(view)) {
            return Ok(false);
        }
        match sender.send(purpose, input(offender).into()).await? {
            CallOutcome::Succeeded => {
                warn!(%signer, purpose, "equivocation reported to the contract, the validator is slashed");
                metrics.evidence_reported.inc();
            }
            CallOutcome::Rejected(reverted) => match reverted.error.as_deref() {
                Some(ContractError::AlreadyTombstoned(_)) => {
                    info!(%signer, "the equivocating validator is already slashed");
                }
                Some(
                    ContractError::EvidenceExpired(_)
                    // The evidence predates the contracts.
                    | ContractError::EpochNotFrozen(_)
                    | ContractError::InvalidEvidence(_)
                    | ContractError::NotInSet(_)
                    | ContractError::WrongStatus(_),
                ) => {
                    error!(%signer, purpose, %reverted, "the contract rejected the evidence");
                }
                // The revert does not concern the evidence, so it is kept and reported again.
                _ => return Err(TxError::WouldRevert(reverted).into()),
            },
        }
        Ok(true)
    }
}

/// Returns the position of `signer` among the validators that may report `offender`. Nobody waits for
/// the offender, and a signer outside the validator set comes last.
pub(crate) fn accuser_rank(
    committee: &Committee,
    task: u64,
    signer: Address,
    offender: Address,
) -> u32 {
    let rank_of = |signer| keeper_rank(committee, task, signer);
    let rank = rank_of(signer).unwrap_or(committee.size() as u32);
    rank - u32::from(rank_of(offender).is_some_and(|offenders| offenders < rank))
}

/// The subject of evidence, independent of its message type.
struct Accusation {
    signer: Address,
    era: Era,
    epoch: Epoch,
    /// Number that the order of the reporters depends on.
    task: u64,
    /// The purpose in the transaction journal, which prevents a duplicate report.
    purpose: String,
}

fn vote_call(l2_chain_id: u64, evidence: &Evidence, offender: usize) -> Vec<u8> {
    AndeConsensus::submitVoteEvidenceCall {
        a: vote_to_sol(l2_chain_id, &evidence.first.vote),
        otherBlockHash: evidence.second.vote.block_hash,
        setIndex: U256::from(offender),
        sigA: bytes_of(&evidence.first.signature),
        sigB: bytes_of(&evidence.second.signature),
    }
    .abi_encode()
}

fn checkpoint_call(l2_chain_id: u64, evidence: &CheckpointEvidence, offender: usize) -> Vec<u8> {
    AndeConsensus::submitCheckpointEvidenceCall {
        a: checkpoint_to_sol(l2_chain_id, &evidence.first.checkpoint),
        b: checkpoint_to_sol(l2_chain_id, &evidence.second.checkpoint),
        setIndex: U256::from(offender),
        sigA: bytes_of(&evidence.first.signature),
        sigB: bytes_of(&evidence.second.signature),
    }
    .abi_encode()
}

fn bytes_of(signature: &Signature) -> Bytes {
    Bytes::copy_from_slice(signature.as_bytes())
}

#[cfg(test)]
mod tests {
    use ande_primitives::Member;

    use super::*;

    #[test]
    fn accusers_follow_each_other_without_the_offender_and_outsiders_come_last() {
        let signer = Address::repeat_byte;
        let members = (1..=4).map(|id| Member { signer: signer(id), weight: 1, id: id.into() });
        let committee = Committee::new(members.collect()).unwrap();
        let ranks = [2, 4, 1, 9].map(|own| accuser_rank(&committee, 1, signer(own), signer(3)));
        assert_eq!(ranks, [0, 1, 2, 3]);
    }
}
