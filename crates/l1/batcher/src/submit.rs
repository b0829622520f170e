//! Sends a certified batch to the contract and waits until it is accepted.

use std::{sync::Arc, time::Duration};

use alloy::{eips::BlockId, primitives::Address, sol_types::SolCall as _};
use ande_contracts::{
    AndeSequencerCoordinator as Coordinator, ContractError, Reverted, batch_header_to_sol,
    da_pointer_to_sol, quorum_certificate_to_sol,
};
use ande_l1::{
    BlobBundle, L1Error, L1View, Queued, RefundTag, TxError, TxManager, TxRequest, TxStatus, TxTurn,
};
use ande_primitives::DaKind;
use ande_store::{BatchRow, BatchState};
use ande_util::{
    failpoint::failpoint,
    telemetry::{DaLabels, Metrics},
};
use tokio::sync::watch;
use tracing::{debug, info};

use crate::{
    BatcherError, Ledger,
    steps::{Role, Step, steps},
};

/// Extra time, beyond the next poll, to wait for this node's receipt after the batch is seen
/// accepted.
const OWN_RECEIPT_TIMEOUT: Duration = Duration::from_secs(1);
/// Timeout for the L1 reader to see a posted batch.
const VIEW_TIMEOUT: Duration = Duration::from_secs(20);
/// Interval between checks of whether a mempool has accepted the previous batch.
const QUEUE_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Gas limit of a batch whose parent the contract does not know yet, so that its gas cannot be
/// estimated. It exceeds the cost for 256 validators in `contracts/GAS.md` with the most expensive
/// calldata. Unused gas costs nothing.
const QUEUED_GAS: u64 = 1_000_000;
const QUEUED_GAS_PER_BYTE: u64 = 64;
/// Gas for each byte of skip records. A record has 12 bytes, and makes the contract count a missed
/// window for up to eight validators. The first miss of each in an epoch needs a new storage slot.
const QUEUED_GAS_PER_SKIP_BYTE: u64 = 30_000;

/// Submits batches.
pub(crate) struct Submitter {
    pub(crate) ledger: Ledger,
    pub(crate) transactions: TxManager,
    pub(crate) tag: RefundTag,
    pub(crate) view: watch::Receiver<L1View>,
    pub(crate) metrics: Metrics,
}

/// The state of a batch after one of its transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Posted {
    Not,
    /// The batch is accepted, but this node's transaction has no receipt yet.
    BySomebody,
    ByThisNode,
}

impl Submitter {
    pub(crate) fn coordinator(&self) -> Address {
        self.view.borrow().coordinators.present()
    }

    /// Returns the transactions that are left to send for a batch.
    pub(crate) async fn steps(
        &self,
        row: &BatchRow,
        bundle: Option<&Arc<BlobBundle>>,
    ) -> Result<Vec<Step>, L1Error> {
        steps(self.transactions.client(), self.coordinator(), &self.tag, row, bundle).await
    }

    /// Simulates the submission before any fee is paid. Returns false if the contract already has
    /// the batch.
    pub(crate) async fn is_wanted(&self, row: &BatchRow) -> Result<bool, BatcherError> {
        let Some(certificate) = &row.qc else { return Ok(true) };
        let call = Coordinator::checkBatchCall {
            header: batch_header_to_sol(&row.header),
            da: da_pointer_to_sol(&row.da),
            qc: quorum_certificate_to_sol(certificate),
            skips: row.skips.clone(),
        };
        let client = self.transactions.client();
        let answer = client
            .dry_run(
                self.transactions.address(),
                self.coordinator(),
                call.abi_encode().into(),
                BlockId::latest(),
            )
            .await;
        match answer {
            Ok(()) => Ok(true),
            Err(L1Error::Reverted(reverted)) => self.refused(row, &reverted).await.map(|()| false),
            Err(error) => Err(error.into()),
        }
    }

    /// Records why the contract rejects a batch. Losing the race to another validator is not an
    /// error. A rejected certificate is collected again.
    async fn refused(&self, row: &BatchRow, reverted: &Reverted) -> Result<(), BatcherError> {
        let index = row.header.batch_index;
        let mut reason = reverted.to_string();
        match reverted.error.as_deref() {
            Some(ContractError::NotContiguous(next)) if next.expectedIndex > index => {
                debug!(batch = index, "batch was posted by another validator");
                self.metrics.contract_already_known.inc();
                self.wait_for_view(index).await;
                return Ok(());
            }
            // This batch is not at fault: the previous batch was reorged out or differs from this
            // node's.
            Some(ContractError::NotContiguous(_) | ContractError::WrongParent(_)) => {
                return Err(BatcherError::Refused { index, reason });
            }
            Some(ContractError::ForcedOverdue(entry)) => {
                reason = format!("{reason}. {}", self.overdue_remedy(entry.deadline).await?);
            }
            _ => {}
        }
        self.metrics.settlement_failed.inc();
        let bad_certificate = matches!(
            reverted.error.as_deref(),
            Some(
                ContractError::BadSigner(_)
                    | ContractError::BadBitmap(_)
                    | ContractError::BadCertLength(_)
                    | ContractError::QuorumNotReached(_)
            )
        );
        let noted = reason.clone();
        self.ledger
            .update(index, row.header.content_hash(), |row| {
                if matches!(row.state, BatchState::Included | BatchState::Finalized) {
                    return;
                }
                row.state = BatchState::Failed;
                row.error = Some(noted);
                if bad_certificate {
                    row.qc = None;
                }
            })
            .await?;
        Err(BatcherError::Refused { index, reason })
    }

    /// Explains what follows when the contract has rejected a batch for omitting a forced
    /// transaction with this deadline. From the escape delay on, that rejection is permanent: the
    /// transaction's recovery is over (rule R195), or the coordinator has no recoveries.
    async fn overdue_remedy(&self, deadline: u64) -> Result<String, L1Error> {
        let (client, coordinator) = (self.transactions.client(), self.coordinator());
        let call = Coordinator::escapeDelayCall {};
        let delay = client.call(coordinator, &call, BlockId::latest()).await?;
        Ok(if self.view.borrow().latest_time < deadline.saturating_add(delay) {
            "The contract accepts late batches after 30 minutes without a batch, and the node \
             retries by itself"
                .to_owned()
        } else {
            "The contract will never accept this batch, so only the escape hatch resumes \
             posting, and it reorgs out the unposted blocks. Run `ande recover escape` as \
             described in docs/chain-owners/halt-and-relaunch.md#use-the-escape-hatch"
                .to_owned()
        })
    }

    async fn note_submitted(&self, row: &BatchRow) -> Result<(), BatcherError> {
        let (index, content) = (row.header.batch_index, row.header.content_hash());
        let stored = self.ledger.store().batch_summary(index).await?;
        if stored.is_some_and(|it| it.state == BatchState::Submitted) {
            return Ok(());
        }
        let mut is_first = false;
        self.ledger
            .update(index, content, |row| {
                is_first = row.state == BatchState::Created;
                if matches!(row.state, BatchState::Created | BatchState::Failed) {
                    row.state = BatchState::Submitted;
                    row.error = None;
                }
            })
            .await?;
        if is_first {
            self.metrics.settlement_submitted.inc();
            let place = match row.da.kind {
                DaKind::Calldata => "calldata",
                DaKind::Blobs => "blobs",
                DaKind::Celestia => "celestia",
            };
            self.metrics.da_submissions.inc(&DaLabels::new(place));
            self.metrics.da_bytes.inc_by(row.data.len() as u64);
        }
        Ok(())
    }

    /// Queues a batch transaction behind the transactions with these purposes. Returns whether it
    /// was queued.
    pub(crate) async fn queue(
        &self,
        turn: &TxTurn<'_>,
        before: &[String],
        row: &BatchRow,
        step: &Step,
    ) -> Result<bool, BatcherError> {
        let gas = QUEUED_GAS
            + QUEUED_GAS_PER_BYTE * step.request.input.len() as u64
            + QUEUED_GAS_PER_SKIP_BYTE * row.skips.len() as u64;
        let request = TxRequest { gas_limit: Some(gas), ..step.request.clone() };
        loop {
            match turn.queue(before, &step.purpose, &request).await? {
                Queued::Yes => return self.note_submitted(row).await.map(|()| true),
                Queued::NotYet => tokio::time::sleep(QUEUE_POLL_INTERVAL).await,
                Queued::No => return Ok(false),
            }
        }
    }

    /// Sends a batch transaction and waits until it is mined or another poster's is accepted.
    /// `meanwhile` runs while the transaction is pending, and ends only with a fatal error.
    pub(crate) async fn submit(
        &self,
        turn: &TxTurn<'_>,
        row: &BatchRow,
        Step { role, purpose, request }: &Step,
        meanwhile: impl Future<Output = BatcherError> + Send,
    ) -> Result<Posted, BatcherError> {
        let index = row.header.batch_index;
        let content = row.header.content_hash();
        self.note_submitted(row).await?;
        let accepted = async {
            self.until_accepted(index).await;
            // Usually the accepted transaction is this node's, and its receipt is about to arrive.
            tokio::time::sleep(self.transactions.poll_interval() + OWN_RECEIPT_TIMEOUT).await;
        };
        let outcome = tokio::select! {
            outcome = turn.send(purpose, request) => match outcome {
                Ok(outcome) => outcome,
                Err(TxError::WouldRevert(reverted)) => {
                    self.refused(row, &reverted).await?;
                    return Ok(Posted::Not);
                }
                Err(error) => return Err(error.into()),
            },
            // The pending transaction will be replaced by the next one, or rejected by the
            // contract.
            () = accepted => {
                info!(batch = index, "batch is already accepted, not waiting for this node's transaction");
                return Ok(Posted::BySomebody);
            }
            fatal = meanwhile => return Err(fatal),
        };
        failpoint("batcher-after-post").await;
        match outcome.status {
            TxStatus::Succeeded if *role == Role::Stages => {
                info!(batch = index, l1_block = outcome.block, transaction = %outcome.hash, "blobs staged");
                Ok(Posted::Not)
            }
            TxStatus::Succeeded => {
                info!(batch = index, l1_block = outcome.block, transaction = %outcome.hash, gas = outcome.gas_used, "batch posted");
                self.ledger
                    .update(index, content, |row| {
                        if row.state != BatchState::Finalized {
                            row.state = BatchState::Included;
                        }
                        row.l1_tx = Some(outcome.hash);
                        row.l1_block = Some(outcome.block);
                        row.error = None;
                    })
                    .await?;
                self.wait_for_view(index).await;
                Ok(Posted::ByThisNode)
            }
            TxStatus::Reverted(reverted) => {
                let reverted = reverted.unwrap_or_else(|| Reverted::decode(Default::default()));
                self.refused(row, &reverted).await?;
                Ok(Posted::Not)
            }
        }
    }

    /// The reader sees the block a moment later; until then the batch would look unposted.
    async fn wait_for_view(&self, index: u64) {
        let _ = tokio::time::timeout(VIEW_TIMEOUT, self.until_accepted(index)).await;
    }

    /// Resolves when the reader sees a batch accepted.
    pub(crate) async fn until_accepted(&self, index: u64) {
        let mut view = self.view.clone();
        if view.wait_for(|view| view.tip.is_some_and(|tip| tip.index >= index)).await.is_err() {
            // The reader has ended, and the node ends with it.
            std::future::pending().await
        }
    }
}
