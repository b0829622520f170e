//! Watches a pending nonce until one of its transactions is confirmed, and raises fees meanwhile.

use std::time::{Duration, Instant};

use alloy::rpc::types::TransactionReceipt;
use ande_store::{L1TxRow, L1TxState};
use ande_util::{clock::now_ms, failpoint::failpoint};
use tracing::debug;

use super::{
    TxError, TxManager, TxRequest,
    draft::{Draft, same_call},
    fees::base_fee,
    manager::Slot,
    offer::Cause,
    send::Broadcast,
};
use crate::{L1Error, MinedTransaction};

/// Number of polls that find a nonce used without a receipt before its transaction is searched for.
const SEARCH_AFTER: u32 = 5;
/// A command's first poll interval. It doubles, so that a chain that mines at once causes no delay.
const FIRST_POLL_INTERVAL: Duration = Duration::from_millis(25);
/// A command gives up after this many rebroadcasts with an unknown error and without an effect.
const MAX_UNCLEAR: u32 = 3;

/// The journal purpose and the call for which a caller waits.
type Wanted<'a> = Option<(&'a str, &'a TxRequest)>;

/// The result of one poll of a pending nonce.
enum Progress {
    /// No transaction has enough confirmations yet.
    Open,
    /// A transaction has enough confirmations. `None` if it is not the wanted call.
    Settled(Option<Box<TransactionReceipt>>),
}

/// The transaction that replaces one which takes too long.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Remedy {
    /// The same call with higher fees.
    Bump,
    /// The same, but never in place of another program's pending transaction.
    BumpOwn,
    /// The cheapest empty transaction that the mempool allows, which only uses up the nonce.
    Cancel,
}

/// The timers of a pending nonce.
pub(super) struct Watch {
    remedy: Remedy,
    started: Instant,
    /// The time of the last broadcast, or `None` if the next one is due.
    offered: Option<Instant>,
    replaced: Instant,
    /// Consecutive polls in which the nonce was used but no own transaction was found.
    unseen: u32,
    /// Consecutive rebroadcasts that were neither accepted nor rejected.
    unclear: u32,
}

impl Watch {
    /// The replacement timer starts when the transaction was journaled, so it includes time spent
    /// queued and time under earlier callers.
    fn new(remedy: Remedy, slot: &Slot) -> Self {
        let now = Instant::now();
        let age = slot.last().map_or(0, |row| now_ms().saturating_sub(row.created_at_ms));
        let replaced = now.checked_sub(Duration::from_millis(age)).unwrap_or(now);
        // No endpoint has accepted a prepared transaction, and a reorg has removed a mined one.
        let offered = slot.last().filter(|row| row.state == L1TxState::Broadcast).map(|_| now);
        Self { remedy, started: now, offered, replaced, unseen: 0, unclear: 0 }
    }

    pub(super) fn of_command(slot: &Slot, shares_nonces: bool) -> Self {
        Self::new(if shares_nonces { Remedy::BumpOwn } else { Remedy::Bump }, slot)
    }
}

impl TxManager {
    /// Watches a pending nonce until one of its transactions has enough confirmations, and bumps
    /// fees if that takes too long. Returns `None` if the mined transaction is not the wanted call.
    /// Transient L1 errors are retried until the deadline.
    pub(super) async fn settle(
        &self,
        mut slot: Slot,
        wanted: Wanted<'_>,
        deadline: Instant,
    ) -> Result<Option<TransactionReceipt>, TxError> {
        let watch = Watch::new(Remedy::Bump, &slot);
        self.watch(&mut slot, wanted, watch, deadline).await
    }

    /// Clears a pending nonce that blocks a transaction for the other mempool (blob or regular).
    /// Waits for it to be mined, and cancels it if that takes too long. The owner of a cancelled
    /// call has to send that call again.
    pub(super) async fn clear(&self, mut slot: Slot, deadline: Instant) -> Result<(), TxError> {
        let watch = Watch::new(Remedy::Cancel, &slot);
        self.watch(&mut slot, None, watch, deadline).await.map(|_| ())
    }

    /// Settles a nonce again that a reorg has freed. Returns `false` if no transaction of the
    /// journal was mined with that nonce.
    pub(super) async fn restore(&self, nonce: u64, deadline: Instant) -> Result<bool, TxError> {
        let slot = self.inner.journal.open(self.address(), nonce..=nonce).await?;
        if !slot.iter().any(|row| matches!(row.state, L1TxState::Mined { .. })) {
            return Ok(false);
        }
        if self.mined_of(&slot).await?.is_none() {
            let text =
                format!("a reorg removed the transaction with nonce {nonce}; sending it again");
            self.client().report(&text);
        }
        match Box::pin(self.settle(slot, None, deadline)).await {
            Ok(_) | Err(TxError::ForeignTransaction { .. } | TxError::Cancelled(_)) => Ok(true),
            Err(error) => Err(error),
        }
    }

    pub(super) async fn watch(
        &self,
        slot: &mut Slot,
        wanted: Wanted<'_>,
        mut watch: Watch,
        deadline: Instant,
    ) -> Result<Option<TransactionReceipt>, TxError> {
        let config = &self.inner.config;
        loop {
            match self.advance(slot, wanted, &mut watch, deadline).await {
                Ok(Progress::Settled(receipt)) => return Ok(receipt.map(|it| *it)),
                Ok(Progress::Open) => {}
                Err(TxError::L1(error)) if error.is_transient() => {
                    debug!(%error, "cannot query the status of an L1 transaction");
                    self.client().report(&format!("{error}; trying again"));
                }
                // A command must not end while an earlier offer can still be mined.
                Err(error @ (TxError::Refused(_) | TxError::InsufficientFunds { .. }))
                    if self.is_for_command() && self.is_known(slot).await =>
                {
                    self.client().report(&format!("{error}; the earlier offer stays pending"));
                }
                Err(error) => return Err(error),
            }
            if Instant::now() >= deadline {
                let purpose = slot.last().map(|row| row.purpose.clone()).unwrap_or_default();
                let seconds = config.send_timeout.as_secs();
                return Err(TxError::Timeout { purpose, seconds });
            }
            let interval = match self.is_for_command() {
                true => watch.started.elapsed().clamp(FIRST_POLL_INTERVAL, config.poll_interval),
                false => config.poll_interval,
            };
            tokio::time::sleep(interval).await;
        }
    }

    /// Polls the transactions of a nonce once, and rebroadcasts or replaces them when due.
    async fn advance(
        &self,
        slot: &mut Slot,
        wanted: Wanted<'_>,
        watch: &mut Watch,
        deadline: Instant,
    ) -> Result<Progress, TxError> {
        let depth = self.inner.config.confirmations;
        if let Some((row, receipt)) = self.mined_of(slot).await? {
            // If a reorg removes the transaction, it is sent again at once.
            (watch.unseen, watch.offered) = (0, None);
            let block = receipt.block_number.unwrap_or(u64::MAX);
            let is_confirmed = self.client().is_confirmed(block, receipt.block_hash, depth).await?;
            return match is_confirmed {
                true => self.finish(row, receipt, wanted).await,
                false => Ok(Progress::Open),
            };
        }
        let Some(nonce) = slot.last().map(|last| last.nonce) else {
            return Ok(Progress::Settled(None));
        };
        let used = self.client().mined_nonce(self.address()).await?;
        if used > nonce {
            watch.unseen += 1;
            return match watch.unseen >= SEARCH_AFTER {
                true => self.yield_to_holder(nonce, slot, wanted).await,
                false => Ok(Progress::Open),
            };
        }
        watch.unseen = 0;
        if used < nonce && self.restore(used, deadline).await? {
            watch.offered = None;
            return Ok(Progress::Open);
        }
        self.push(nonce, slot, watch).await.map(|()| Progress::Open)
    }

    /// Rebroadcasts or replaces the transaction of an unused nonce, if that is due.
    async fn push(&self, nonce: u64, slot: &mut Slot, watch: &mut Watch) -> Result<(), TxError> {
        let (config, now) = (&self.inner.config, Instant::now());
        let cause = if watch.replaced.elapsed() >= config.resubmit_after {
            (watch.replaced, watch.offered) = (now, Some(now));
            if watch.remedy == Remedy::Cancel {
                return self.cancel(slot).await;
            }
            Cause::Late
        } else if watch.offered.is_none_or(|at| at.elapsed() >= config.rebroadcast_after) {
            watch.offered = Some(now);
            let Some(cause) = self.rebroadcast(slot, watch).await? else { return Ok(()) };
            cause
        } else {
            return Ok(());
        };
        let is_occupied = self.client().pending_nonce(self.address()).await? > nonce;
        if watch.remedy == Remedy::BumpOwn && is_occupied && !self.is_in_pool(slot).await? {
            let blocked = TxError::Blocked { address: self.address(), nonce };
            self.client().report(&format!("waiting, because {blocked}"));
            return Ok(());
        }
        // A private mempool hides an accepted transaction. Only a node, which has a fee limit, may
        // outbid one that it cannot see.
        let may_be_hidden =
            !self.is_for_command() && slot.iter().any(|row| row.state != L1TxState::Prepared);
        let is_alone = cause == Cause::Underpriced && !is_occupied && !may_be_hidden;
        self.bump(slot, if is_alone { Cause::BelowMinimum } else { cause }).await
    }

    /// Whether the mempool holds a transaction of the slot now. A private mempool shows none, but
    /// accepts the newest one again.
    async fn is_in_pool(&self, slot: &Slot) -> Result<bool, TxError> {
        for row in slot {
            if self.client().transaction(row.hash).await?.is_some() {
                return Ok(true);
            }
        }
        let Some(last) = slot.last() else { return Ok(false) };
        Ok(self.offer(last).await? == Broadcast::Accepted)
    }

    /// Sends the newest transaction of a slot again. Returns the reason to replace it, if any.
    async fn rebroadcast(
        &self,
        slot: &mut Slot,
        watch: &mut Watch,
    ) -> Result<Option<Cause>, TxError> {
        let Some(last) = slot.last_mut() else { return Ok(None) };
        let answer = self.offer(last).await?;
        match answer {
            Broadcast::Underpriced => return Ok(Some(Cause::Underpriced)),
            Broadcast::Accepted => (last.state, watch.unclear) = (L1TxState::Broadcast, 0),
            _ => {}
        }
        let (hash, cap) = (last.hash, Draft::from_row(last)?.fees.cap);
        if let Broadcast::Unclear(reason) = answer {
            watch.unclear += 1;
            if self.is_for_command() && watch.unclear >= MAX_UNCLEAR && !self.is_known(slot).await {
                return Err(TxError::NotAccepted(reason));
            }
        }
        if watch.started.elapsed() >= self.inner.config.rebroadcast_after {
            self.client().report(&format!("waiting for a block that includes {hash}"));
        }
        // A mempool keeps a transaction whose fee cap is below the base fee, but no block takes it.
        let is_priced_out = base_fee(&self.client().latest_block().await?) > cap;
        Ok((is_priced_out && watch.remedy != Remedy::Cancel).then_some(Cause::Late))
    }

    /// Whether an endpoint has accepted a transaction of the slot, or shows one now.
    async fn is_known(&self, slot: &Slot) -> bool {
        for row in slot {
            if row.state != L1TxState::Prepared
                || matches!(self.client().transaction(row.hash).await, Ok(Some(_)))
            {
                return true;
            }
        }
        false
    }

    /// Handles a nonce that is used although the endpoint has no receipt for the slot.
    async fn yield_to_holder(
        &self,
        nonce: u64,
        slot: &Slot,
        wanted: Wanted<'_>,
    ) -> Result<Progress, TxError> {
        let (client, address) = (self.client(), self.address());
        // An endpoint can serve a block before its receipts.
        let holder =
            self.holder(nonce).await?.filter(|it| slot.iter().all(|row| row.hash != it.hash));
        let Some(holder) = holder else { return Ok(Progress::Open) };
        let (hash, block, depth) = (holder.hash, holder.block(), self.inner.config.confirmations);
        if !client.is_confirmed(block, holder.block_hash, depth).await? {
            return Ok(Progress::Open);
        }
        let outcome = match wanted.map(|(_, request)| request).filter(|it| it.resembles(&holder)) {
            // A wallet or an earlier run has sent the same call with other fees.
            Some(request) if request.value == holder.value => match client.receipt(hash).await? {
                Some(receipt) => Ok(Progress::Settled(Some(Box::new(receipt)))),
                None => return Ok(Progress::Open),
            },
            Some(_) if self.is_for_command() && client.result_of(&holder).await?.is_success => {
                Err(TxError::repeated(&holder))
            }
            _ if self.is_for_command() && holder.to == Some(address) && holder.input.is_empty() => {
                Err(TxError::Cancelled(hash))
            }
            _ => Err(TxError::ForeignTransaction { address, nonce }),
        };
        for row in slot {
            self.inner.journal.set_state(row.id, L1TxState::Dropped).await?;
        }
        outcome
    }

    /// Returns the transaction that has used a nonce, if a block has one.
    pub(super) async fn holder(&self, nonce: u64) -> Result<Option<MinedTransaction>, L1Error> {
        let (client, address) = (self.client(), self.address());
        if client.mined_nonce(address).await? <= nonce {
            return Ok(None);
        }
        let holder = client.transaction_with_nonce(address, nonce).await?;
        client.saw_receipt_in(holder.block());
        Ok(Some(holder))
    }

    async fn finish(
        &self,
        row: &L1TxRow,
        receipt: TransactionReceipt,
        wanted: Wanted<'_>,
    ) -> Result<Progress, TxError> {
        failpoint("tx-after-mined").await;
        let block = receipt.block_number.unwrap_or_default();
        self.inner.journal.set_state(row.id, L1TxState::Mined { block }).await?;
        let is_wanted = match wanted {
            Some((purpose, request)) => row.purpose == purpose && same_call(row, request)?,
            None => false,
        };
        Ok(Progress::Settled(is_wanted.then(|| Box::new(receipt))))
    }
}
