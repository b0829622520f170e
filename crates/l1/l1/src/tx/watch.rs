//! Watches a pending nonce until one of its transactions is mined, and bumps fees meanwhile.

use std::time::{Duration, Instant};

use alloy::{eips::BlockId, rpc::types::TransactionReceipt};
use ande_store::{L1TxRow, L1TxState};
use ande_util::{clock::now_ms, failpoint::failpoint};
use tracing::debug;

use super::{
    TxError, TxManager, TxOutcome, TxRequest, TxStatus, draft::same_call, manager::Slot,
    offer::Cause, send::Broadcast,
};
use crate::L1Error;

/// Number of polls that find a nonce used without a receipt before another sender is assumed.
const FOREIGN_AFTER: u32 = 5;

/// The result of one poll of a pending nonce.
enum Progress {
    /// No transaction has enough confirmations yet.
    Open,
    /// A transaction has enough confirmations. `None` if it is not the wanted call.
    Settled(Option<TxOutcome>),
}

/// What replaces a transaction that takes too long.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Remedy {
    /// The same call with higher fees.
    Bump,
    /// The cheapest empty transaction that the mempool allows, which only uses up the nonce.
    Cancel,
}

/// The timers of a pending nonce.
struct Watch {
    remedy: Remedy,
    started: Instant,
    offered: Instant,
    replaced: Instant,
    /// Consecutive polls in which the nonce was used but none of this node's transactions was
    /// found.
    unseen: u32,
}

impl Watch {
    /// The replacement timer starts when the transaction was journaled, so it includes time spent
    /// queued and time under earlier callers.
    fn new(remedy: Remedy, slot: &Slot) -> Self {
        let now = Instant::now();
        let age = slot.last().map_or(0, |row| now_ms().saturating_sub(row.created_at_ms));
        let replaced = now.checked_sub(Duration::from_millis(age)).unwrap_or(now);
        Self { remedy, started: now, offered: now, replaced, unseen: 0 }
    }
}

impl TxManager {
    /// Watches a pending nonce until one of its transactions has enough confirmations, and bumps
    /// fees if that takes too long. Returns `None` if the mined transaction is not the wanted call.
    /// Transient L1 errors are retried until the deadline.
    pub(super) async fn settle(
        &self,
        slot: Slot,
        wanted: Option<(&str, &TxRequest)>,
        deadline: Instant,
    ) -> Result<Option<TxOutcome>, TxError> {
        let watch = Watch::new(Remedy::Bump, &slot);
        self.watch(slot, wanted, watch, deadline).await
    }

    /// Clears a pending nonce that blocks a transaction for the other mempool (blob or regular).
    /// Waits for it to be mined, and cancels it if that takes too long. The owner of a cancelled
    /// call has to send that call again.
    pub(super) async fn clear(&self, slot: Slot, deadline: Instant) -> Result<(), TxError> {
        let watch = Watch::new(Remedy::Cancel, &slot);
        self.watch(slot, None, watch, deadline).await.map(|_| ())
    }

    async fn watch(
        &self,
        mut slot: Slot,
        wanted: Option<(&str, &TxRequest)>,
        mut watch: Watch,
        deadline: Instant,
    ) -> Result<Option<TxOutcome>, TxError> {
        let config = &self.inner.config;
        loop {
            match self.advance(&mut slot, wanted, &mut watch).await {
                Ok(Progress::Settled(outcome)) => return Ok(outcome),
                Ok(Progress::Open) => {}
                Err(TxError::L1(error)) if error.is_transient() => {
                    debug!(%error, "cannot query the status of an L1 transaction");
                }
                Err(error) => return Err(error),
            }
            if Instant::now() >= deadline {
                let purpose = slot.last().map(|row| row.purpose.clone()).unwrap_or_default();
                let seconds = config.send_timeout.as_secs();
                return Err(TxError::Timeout { purpose, seconds });
            }
            tokio::time::sleep(config.poll_interval).await;
        }
    }

    /// Polls the transactions of a nonce once, and rebroadcasts or replaces them when due.
    async fn advance(
        &self,
        slot: &mut Slot,
        wanted: Option<(&str, &TxRequest)>,
        watch: &mut Watch,
    ) -> Result<Progress, TxError> {
        if let Some((row, receipt)) = self.mined_of(slot).await? {
            watch.unseen = 0;
            return if self.deep_enough(&receipt).await? {
                self.finish(row, &receipt, wanted).await.map(Progress::Settled)
            } else {
                Ok(Progress::Open)
            };
        }
        let Some(last) = slot.last() else { return Ok(Progress::Settled(None)) };
        let nonce = last.nonce;
        if self.inner.client.mined_nonce(self.address()).await? > nonce {
            watch.unseen += 1;
            if watch.unseen < FOREIGN_AFTER {
                return Ok(Progress::Open);
            }
            for row in slot {
                self.inner.store.set_l1_tx_state(row.id, L1TxState::Dropped).await?;
            }
            return Err(TxError::ForeignTransaction { address: self.address(), nonce });
        }
        watch.unseen = 0;
        let config = &self.inner.config;
        if watch.replaced.elapsed() >= config.resubmit_after {
            watch.replaced = Instant::now();
            watch.offered = Instant::now();
            match watch.remedy {
                Remedy::Bump => self.bump(slot, Cause::Late).await?,
                Remedy::Cancel => self.cancel(slot).await?,
            }
        } else if watch.offered.elapsed() >= config.rebroadcast_after {
            watch.offered = Instant::now();
            if self.offer(last).await? == Broadcast::Underpriced {
                self.bump(slot, Cause::Underpriced).await?;
            }
        } else if watch.started.elapsed() < config.poll_interval
            && last.state == L1TxState::Prepared
            && self.offer(last).await? == Broadcast::Underpriced
        {
            // Rejected at once: another transaction holds the nonce in the mempool.
            self.bump(slot, Cause::Underpriced).await?;
        }
        Ok(Progress::Open)
    }

    async fn deep_enough(&self, receipt: &TransactionReceipt) -> Result<bool, L1Error> {
        if self.inner.config.confirmations <= 1 {
            return Ok(true);
        }
        let latest = self.inner.client.latest_number().await?;
        let block = receipt.block_number.unwrap_or(u64::MAX);
        Ok(latest.saturating_add(1) >= block.saturating_add(self.inner.config.confirmations))
    }

    async fn finish(
        &self,
        row: &L1TxRow,
        receipt: &TransactionReceipt,
        wanted: Option<(&str, &TxRequest)>,
    ) -> Result<Option<TxOutcome>, TxError> {
        failpoint("tx-after-mined").await;
        let block = receipt.block_number.unwrap_or_default();
        self.inner.store.set_l1_tx_state(row.id, L1TxState::Mined { block }).await?;
        match wanted {
            Some((purpose, request)) if row.purpose == purpose && same_call(row, request)? => {
                Ok(Some(self.outcome(row.nonce, receipt, request).await))
            }
            _ => Ok(None),
        }
    }

    pub(super) async fn outcome(
        &self,
        nonce: u64,
        receipt: &TransactionReceipt,
        request: &TxRequest,
    ) -> TxOutcome {
        let block = receipt.block_number.unwrap_or_default();
        let status = if receipt.status() {
            TxStatus::Succeeded
        } else {
            // The call is repeated on the state after the block, which shows whether another sender
            // was faster.
            let at = BlockId::number(block);
            let call = self.call(request);
            TxStatus::Reverted(match self.inner.client.simulate(&call, at).await {
                Err(L1Error::Reverted(reverted)) => Some(reverted),
                _ => None,
            })
        };
        TxOutcome {
            hash: receipt.transaction_hash,
            nonce,
            block,
            block_hash: receipt.block_hash.unwrap_or_default(),
            gas_used: receipt.gas_used,
            status,
        }
    }
}
