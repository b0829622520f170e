//! Reports evidence of equivocation to the contract.

use alloy::{
    primitives::{Address, Bytes, U256},
    sol_types::SolCall as _,
};
use ande_consensus_api::{CheckpointEvidence, Evidence};
use ande_contracts::{AndeConsensus, ContractError, checkpoint_to_sol, vote_to_sol};
use ande_l1::{L1View, TxError};
use ande_primitives::{Epoch, Era, Signature};
use tracing::{error, info, warn};

use super::{Keeper, Sent, Turns};
use crate::{
    BatcherError,
    turn::{Waiting, accuser_rank, step},
};

impl Keeper {
    /// Reports the oldest pair of conflicting votes that the contract has not processed.
    pub(super) async fn report_votes(&mut self, view: &L1View) -> Result<bool, BatcherError> {
        let Some(config) = view.config else { return Ok(false) };
        let Some(evidence) = self.store.unreported_evidence(1).await?.pop() else {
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
        if !self.accuse(view, &accusation, |turns| &mut turns.reporting, input).await? {
            return Ok(false);
        }
        self.store.mark_reported(&evidence).await?;
        Ok(true)
    }

    /// Reports the oldest pair of conflicting checkpoints that the contract has not processed.
    pub(super) async fn report_checkpoints(&mut self, view: &L1View) -> Result<bool, BatcherError> {
        let Some(config) = view.config else { return Ok(false) };
        let Some(evidence) = self.store.unreported_checkpoints(1).await?.pop() else {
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
        if !self.accuse(view, &accusation, |turns| &mut turns.accusing, input).await? {
            return Ok(false);
        }
        self.store.mark_checkpoints_reported(&evidence).await?;
        Ok(true)
    }

    /// Reports evidence when it is this node's turn. Returns whether the evidence needs no further
    /// report.
    async fn accuse(
        &mut self,
        view: &L1View,
        accusation: &Accusation,
        waiting: impl Fn(&mut Turns) -> &mut Waiting + Send,
        input: impl Fn(usize) -> Vec<u8> + Send,
    ) -> Result<bool, BatcherError> {
        let Accusation { signer, era, epoch, task, purpose } = accusation;
        let set = self.store.set_in(*era, *epoch).await?;
        let set = set.ok_or(BatcherError::MissingSet(*epoch))?;
        let Some(offender) = set.committee.index_of(*signer) else {
            error!(%signer, epoch = epoch.0, "discarding evidence against a signer outside the validator set");
            return Ok(true);
        };
        let rank = accuser_rank(&set.committee, *task, self.own, *signer);
        if !waiting(&mut self.turns).is_over(*task, rank, step(self.takeover, view)) {
            return Ok(false);
        }
        match self.send(purpose, input(offender).into()).await? {
            Sent::Done => {
                warn!(%signer, purpose, "equivocation reported to the contract, the validator is slashed");
                self.metrics.evidence_reported.inc();
            }
            Sent::Refused(reverted) => match reverted.error.as_deref() {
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
