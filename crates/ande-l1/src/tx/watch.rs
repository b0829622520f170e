//! Watches an open nonce until one of its transactions is in a block, and replaces them meanwhile.

use std::time::{Duration, Instant};

use alloy::{eips::BlockId, rpc::types::TransactionReceipt};
use ande_clock::now_ms;
use ande_failpoint::failpoint;
use ande_store::{L1TxRow, L1TxState};
use tracing::debug;

use super::{
    TxError, TxManager, TxOutcome, TxRequest, TxStatus, draft::same_call, manager::Slot,
    send::Broadcast,
};
use crate::L1Error;

/// Looks at a used nonce without a receipt before the transaction counts as foreign.
const FOREIGN_AFTER: u32 = 5;

/// What one look at an open nonce showed.
enum Progress {
    /// Nothing is deep enough yet.
    Open,
    /// One of its transactions is; `None` when that is not the wanted call.
    Settled(Option<TxOutcome>),
}

/// What replaces a transaction that takes too long.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Remedy {
    /// The same call with higher fees.
    Bump,
    /// Nothing, as cheaply as its pool allows: the nonce has to be used up.
    Cancel,
}

/// What was done for an open nonce, and when.
struct Watch {
    remedy: Remedy,
    started: Instant,
    offered: Instant,
    replaced: Instant,
    /// Looks in a row in which the nonce was used but none of our transactions was found.
    unseen: u32,
}

impl Watch {
    /// Time behind others counts, and that of callers who stopped waiting.
    fn new(remedy: Remedy, slot: &Slot) -> Self {
        let now = Instant::now();
        let age = slot.last().map_or(0, |row| now_ms().saturating_sub(row.created_at_ms));
        let replaced = now.checked_sub(Duration::from_millis(age)).unwrap_or(now);
        Self { remedy, started: now, offered: now, replaced, unseen: 0 }
    }
}

impl TxManager {
    /// Watches an open nonce until one of its transactions is deep enough, replacing it with
    /// higher fees when it takes too long. `None` when the mined one is not the wanted call.
    /// A settlement chain that cannot be asked is waited for until the deadline.
    pub(super) async fn settle(
        &self,
        slot: Slot,
        wanted: Option<(&str, &TxRequest)>,
        deadline: Instant,
    ) -> Result<Option<TxOutcome>, TxError> {
        let watch = Watch::new(Remedy::Bump, &slot);
        self.watch(slot, wanted, watch, deadline).await
    }

    /// Gets an open nonce out of the way of a transaction for the other pool: waits for its block,
    /// and when that takes too long replaces it by an empty transaction of the same pool. What it
    /// was for is sent again by whoever wants it.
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
                    debug!(%error, "settlement chain cannot be asked about a transaction");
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

    /// Asks once what became of the transactions of a nonce, and sends or replaces them when due.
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
                Remedy::Bump => self.bump(slot).await?,
                Remedy::Cancel => self.cancel(slot).await?,
            }
        } else if watch.offered.elapsed() >= config.rebroadcast_after {
            watch.offered = Instant::now();
            if self.offer(last).await? == Broadcast::Underpriced {
                self.bump(slot).await?;
            }
        } else if watch.started.elapsed() < config.poll_interval
            && last.state == L1TxState::Prepared
            && self.offer(last).await? == Broadcast::Underpriced
        {
            // Refused at once: somebody's transaction holds the nonce in the pool.
            self.bump(slot).await?;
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
            // On the state after the block, which shows who was faster in it.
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
