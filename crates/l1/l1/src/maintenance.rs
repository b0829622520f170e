//! Sends a validator's maintenance calls, which are its L1 transactions besides batches.

use std::{sync::Arc, time::Duration};

use alloy::primitives::{Address, Bytes};
use ande_contracts::Reverted;
use ande_primitives::{Epoch, EpochSet};
use ande_store::{Store, StoreError};

use crate::{
    L1Error, L1View, RefundTag, TxError, TxManager, TxOutcome, TxRequest, TxStatus, keeper_rank,
    takeover_delay,
};

/// Why a maintenance call could not be prepared or sent.
#[derive(Debug, thiserror::Error)]
pub enum MaintenanceError {
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// An L1 request failed.
    #[error(transparent)]
    L1(#[from] L1Error),
    /// An L1 transaction failed or is still pending.
    #[error(transparent)]
    Transaction(#[from] TxError),
    /// The store lacks a validator set.
    #[error("the validator set of epoch {0} is not stored")]
    MissingSet(Epoch),
}

impl MaintenanceError {
    /// Whether the node must stop instead of trying again.
    #[must_use]
    pub const fn is_fatal(&self) -> bool {
        matches!(self, Self::Store(_) | Self::Transaction(TxError::Journal(_)))
    }
}

/// The keys with which a validator sends maintenance calls, and the data that decides its turn.
#[derive(Debug)]
pub struct MaintenanceSender {
    /// Address of the validator's voting key.
    pub validator: Address,
    /// The node's database.
    pub store: Store,
    /// Sends with the posting key. The batcher must use a clone of the same manager.
    pub transactions: TxManager,
    /// Sends with the voting key, if that is not the posting key.
    pub voting_key: Option<TxManager>,
    /// The consensus contract.
    pub consensus: Address,
    /// The configured time that each validator gets before the next one takes over.
    pub takeover: Duration,
}

impl MaintenanceSender {
    /// Returns the current [`takeover_delay`].
    #[must_use]
    pub fn takeover_delay(&self, view: &L1View) -> Duration {
        takeover_delay(self.takeover, view)
    }

    /// Returns this validator's [`keeper_rank`] in the validator set of the last accepted batch.
    ///
    /// # Errors
    /// The store fails.
    pub async fn rank(&self, view: &L1View, task: u64) -> Result<Option<u32>, StoreError> {
        let Some(tip) = view.tip else { return Ok(None) };
        let set = self.store.set_at(tip.end_height).await?;
        Ok(set.and_then(|set| keeper_rank(&set.committee, task, self.validator)))
    }

    /// Returns the validator set of an epoch.
    ///
    /// # Errors
    /// The store fails or lacks the set.
    pub async fn set(&self, epoch: Epoch) -> Result<Arc<EpochSet>, MaintenanceError> {
        self.store.set(epoch).await?.ok_or(MaintenanceError::MissingSet(epoch))
    }

    /// Calls the consensus contract with the posting key.
    ///
    /// # Errors
    /// The transaction cannot be sent, or is still pending.
    pub async fn send(&self, purpose: &str, input: Bytes) -> Result<CallOutcome, MaintenanceError> {
        self.send_to(self.consensus, purpose, input).await
    }

    /// Calls a contract with the posting key. The fee fund refunds the validator.
    ///
    /// # Errors
    /// The transaction cannot be sent, or is still pending.
    pub async fn send_to(
        &self,
        to: Address,
        purpose: &str,
        input: Bytes,
    ) -> Result<CallOutcome, MaintenanceError> {
        let input = RefundTag::new(self.validator, self.transactions.address()).append_to(&input);
        CallOutcome::from_result(self.transactions.send(purpose, &TxRequest::call(to, input)).await)
    }

    /// Sends a call that the contract accepts from the voting key, but not from a posting key.
    ///
    /// # Errors
    /// The transaction cannot be sent, or is still pending.
    pub async fn send_as_validator(
        &self,
        purpose: &str,
        input: Bytes,
    ) -> Result<CallOutcome, MaintenanceError> {
        let Some(voting_key) = &self.voting_key else { return self.send(purpose, input).await };
        let request = TxRequest::call(self.consensus, input);
        CallOutcome::from_result(
            voting_key.send_funded_by(&self.transactions, purpose, &request).await,
        )
    }
}

/// The outcome of a call.
#[derive(Debug)]
pub enum CallOutcome {
    /// The transaction was mined and succeeded.
    Succeeded,
    /// The call reverted, in its simulation or on L1.
    Rejected(Reverted),
}

impl CallOutcome {
    /// Converts the result of [`TxManager::send`].
    ///
    /// # Errors
    /// Any failure but a revert.
    pub fn from_result(result: Result<TxOutcome, TxError>) -> Result<Self, MaintenanceError> {
        match result {
            Ok(outcome) => match outcome.status {
                TxStatus::Succeeded => Ok(Self::Succeeded),
                TxStatus::Reverted(reverted) => {
                    let unknown = || Reverted::decode(Bytes::default());
                    Ok(Self::Rejected(reverted.unwrap_or_else(unknown)))
                }
            },
            Err(TxError::WouldRevert(reverted)) => Ok(Self::Rejected(reverted)),
            Err(error) => Err(error.into()),
        }
    }
}
