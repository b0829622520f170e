//! The transaction manager.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use alloy::{
    eips::BlockId,
    primitives::{Address, U256},
    rpc::types::TransactionReceipt,
};
use ande_store::{L1TxRow, L1TxState, Store};
use tokio::sync::{Mutex, watch};
use tracing::{debug, warn};

use super::{
    FeePolicy, Prices, TxError, TxKey, TxOutcome, TxRequest, TxStatus, TxTurn,
    draft::{is_of_the_other_pool, same_call},
    journal::Journal,
};
use crate::{BlobForm, L1Client, L1Error};

/// Settings of a [`TxManager`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TxConfig {
    /// Number of confirmations, including its own block, before a transaction counts as mined.
    pub confirmations: u64,
    /// Interval between receipt requests.
    pub poll_interval: Duration,
    /// Delay before a pending transaction is rebroadcast, in case the mempool dropped it.
    pub rebroadcast_after: Duration,
    /// Delay before a pending transaction is replaced with higher fees.
    pub resubmit_after: Duration,
    /// After this time the caller gets [`TxError::Timeout`]; the transaction stays journaled.
    pub send_timeout: Duration,
    /// Fee limits.
    pub fees: FeePolicy,
}

impl Default for TxConfig {
    fn default() -> Self {
        Self {
            confirmations: 1,
            poll_interval: Duration::from_secs(1),
            rebroadcast_after: Duration::from_secs(15),
            resubmit_after: Duration::from_secs(48),
            send_timeout: Duration::from_secs(600),
            fees: FeePolicy::default(),
        }
    }
}

/// Sends the transactions of one key, in order. Each transaction is journaled with its nonce before
/// it is broadcast, so after a crash the manager resumes it instead of sending a duplicate.
#[derive(Clone, Debug)]
pub struct TxManager {
    pub(super) inner: Arc<Inner>,
}

#[derive(Debug)]
pub(super) struct Inner {
    pub(super) client: L1Client,
    pub(super) journal: Journal,
    pub(super) signer: TxKey,
    pub(super) config: TxConfig,
    pub(super) unaffordable: watch::Sender<Option<U256>>,
    pub(super) blob_form: watch::Sender<Option<BlobForm>>,
    /// Lock held by the caller that may use the next nonces.
    turn: Mutex<()>,
}

/// All journaled transactions with one nonce, oldest first.
pub(super) type Slot = Vec<L1TxRow>;

impl TxManager {
    /// A manager for `key`. No other program may send with this key.
    #[must_use]
    pub fn new(client: L1Client, store: Store, key: impl Into<TxKey>, config: TxConfig) -> Self {
        Self::with_journal(client, Journal::Stored(store), key.into(), config)
    }

    pub(super) fn with_journal(
        client: L1Client,
        journal: Journal,
        signer: TxKey,
        config: TxConfig,
    ) -> Self {
        let (unaffordable, blob_form, turn) = Default::default();
        let inner = Inner { client, journal, signer, config, unaffordable, blob_form, turn };
        Self { inner: Arc::new(inner) }
    }

    pub(super) fn is_for_command(&self) -> bool {
        self.inner.journal.store().is_none()
    }

    /// Watches the balance that the last new transaction needed, if L1 rejected that transaction
    /// for lack of funds.
    #[must_use]
    pub fn unaffordable(&self) -> watch::Receiver<Option<U256>> {
        self.inner.unaffordable.subscribe()
    }

    /// Returns the form in which to send blobs, if L1 has rejected the other form.
    #[must_use]
    pub fn blob_form(&self) -> Option<BlobForm> {
        *self.inner.blob_form.borrow()
    }

    /// The paying account.
    #[must_use]
    pub fn address(&self) -> Address {
        self.inner.signer.address()
    }

    /// The client.
    #[must_use]
    pub fn client(&self) -> &L1Client {
        &self.inner.client
    }

    /// Interval between receipt requests.
    #[must_use]
    pub fn poll_interval(&self) -> Duration {
        self.inner.config.poll_interval
    }

    /// Reads the current gas prices of L1.
    ///
    /// # Errors
    /// L1 cannot be read.
    pub async fn prices(&self) -> Result<Prices, L1Error> {
        Prices::now(&self.inner.client, &self.inner.config.fees).await
    }

    /// Reconciles the journal with L1: marks transactions as mined or as final (at or below
    /// `final_block`), and rebroadcasts pending ones, including those that were reorged out. Called
    /// at startup and periodically afterwards.
    ///
    /// # Errors
    /// L1 cannot be read, or the journal cannot be written.
    pub async fn reconcile(&self, final_block: u64) -> Result<(), TxError> {
        // If the lock is held, its holder is already watching the pending transactions.
        let Ok(_turn) = self.inner.turn.try_lock() else { return Ok(()) };
        let pending = self.look(final_block).await?;
        for row in pending.values().filter_map(|slot| slot.last()) {
            debug!(purpose = %row.purpose, nonce = row.nonce, "L1 transaction is not in a block, sending it again");
            self.offer(row).await?;
        }
        Ok(())
    }

    /// Sends a transaction and waits until it has enough confirmations. A journaled transaction
    /// with the same purpose and content is resumed, not repeated.
    ///
    /// # Errors
    /// See [`TxError`]. After [`TxError::Timeout`] and [`TxError::L1`] the transaction may still be
    /// mined, and the next call resumes it.
    pub async fn send(&self, purpose: &str, request: &TxRequest) -> Result<TxOutcome, TxError> {
        self.turn().await.send(purpose, request).await
    }

    /// Waits for exclusive use of the key.
    pub async fn turn(&self) -> TxTurn<'_> {
        TxTurn { manager: self, _held: self.inner.turn.lock().await }
    }

    pub(super) async fn send_in_turn(
        &self,
        purpose: &str,
        request: &TxRequest,
    ) -> Result<TxOutcome, TxError> {
        let deadline = Instant::now() + self.inner.config.send_timeout;
        let mut foreign = 0u32;
        loop {
            let mut pending = self.look(0).await?;
            if let Some(done) = self.already_mined(purpose, request).await? {
                return Ok(done);
            }
            let open = match pending.pop_first() {
                // A nonce gap: a transaction was rejected after others were queued behind it.
                // Mempools hold those back until its nonce is used.
                Some((nonce, slot))
                    if nonce > self.inner.client.mined_nonce(self.address()).await? =>
                {
                    if is_of_the_other_pool(&slot, request)? {
                        self.fill_gap(&slot).await?
                    } else {
                        vec![self.first(purpose, request).await?]
                    }
                }
                // Several nonces are pending, queued or after a reorg. The lowest goes first,
                // unchanged.
                Some((_, slot))
                    if !pending.is_empty()
                        && slot.last().is_some_and(|row| row.purpose != purpose) =>
                {
                    self.settle(slot, None, deadline).await?;
                    continue;
                }
                // L1 clients keep blob transactions in a separate mempool and admit an account to
                // only one of the two. So the pending transaction is mined or cancelled first. The
                // exception is a blob transaction that no endpoint accepted, whose cancellation
                // they would reject too.
                Some((_, slot))
                    if is_of_the_other_pool(&slot, request)?
                        && (request.blobs.is_some() || !self.is_in_no_pool(&slot).await?) =>
                {
                    self.clear(slot, deadline).await?;
                    continue;
                }
                Some((nonce, slot)) => self.take_over(nonce, slot, purpose, request).await?,
                None => vec![self.first(purpose, request).await?],
            };
            let nonce = open.last().map_or(0, |row| row.nonce);
            match self.settle(open, Some((purpose, request)), deadline).await {
                Ok(Some(receipt)) => return Ok(self.outcome(nonce, &receipt, request).await),
                // An earlier transaction of this node used the nonce, so check again.
                Ok(None) => {}
                Err(TxError::ForeignTransaction { address, nonce }) => {
                    foreign += 1;
                    warn!(%address, nonce, "nonce was used by a transaction that this node did not send");
                    if foreign >= 3 {
                        return Err(TxError::ForeignTransaction { address, nonce });
                    }
                }
                Err(other) => return Err(other),
            }
        }
    }

    /// Marks journaled transactions as mined or final, and returns the pending nonces.
    async fn look(&self, final_block: u64) -> Result<BTreeMap<u64, Slot>, TxError> {
        let Inner { client, journal, .. } = self.inner.as_ref();
        let Some(store) = journal.store() else { return Ok(BTreeMap::new()) };
        let nonces = store.open_l1_nonces(self.address()).await?;
        if nonces.is_empty() {
            return Ok(BTreeMap::new());
        }
        // Use the L1 reader's final block, unless the caller knows a later one.
        let read = store.l1_cursor().await?.map_or(0, |cursor| cursor.number);
        let final_block = final_block.max(read);
        let used = client.mined_nonce(self.address()).await?;
        let mut open = BTreeMap::new();
        for (nonce, mined) in nonces {
            // A mined transaction that is not final yet needs no further receipt request.
            if nonce < used && mined.is_some_and(|block| block > final_block) {
                continue;
            }
            let mut slot = store.open_l1_txs(self.address(), nonce..=nonce).await?;
            // A write whose caller stopped waiting may have closed the nonce meanwhile.
            if slot.is_empty() {
                continue;
            }
            if let Some((row, receipt)) = self.mined_of(&slot).await? {
                let block = receipt.block_number.unwrap_or_default();
                if block <= final_block {
                    store.set_l1_tx_state(row.id, L1TxState::Final).await?;
                } else if row.state != (L1TxState::Mined { block }) {
                    store.set_l1_tx_state(row.id, L1TxState::Mined { block }).await?;
                }
                if block <= final_block {
                    self.close_others(&slot, row.id, L1TxState::Replaced).await?;
                }
                continue;
            }
            if nonce < used {
                // The nonce is used, but this endpoint knows none of this node's transactions for
                // it. Only finality decides, because the block with this node's transaction may
                // return.
                if final_block > 0 && client.nonce_at(self.address(), final_block).await? > nonce {
                    self.close_others(&slot, 0, L1TxState::Dropped).await?;
                }
                continue;
            }
            for row in &mut slot {
                if matches!(row.state, L1TxState::Mined { .. }) {
                    warn!(purpose = %row.purpose, nonce, "L1 transaction was reorged out");
                    store.set_l1_tx_state(row.id, L1TxState::Broadcast).await?;
                    row.state = L1TxState::Broadcast;
                }
            }
            open.insert(nonce, slot);
        }
        Ok(open)
    }

    async fn close_others(
        &self,
        slot: &[L1TxRow],
        winner: i64,
        state: L1TxState,
    ) -> Result<(), TxError> {
        for row in slot.iter().filter(|row| row.id != winner && row.state != state) {
            self.inner.journal.set_state(row.id, state).await?;
        }
        Ok(())
    }

    pub(super) async fn mined_of<'a>(
        &self,
        slot: &'a [L1TxRow],
    ) -> Result<Option<(&'a L1TxRow, TransactionReceipt)>, L1Error> {
        for row in slot.iter().rev() {
            if let Some(receipt) = self.inner.client.receipt(row.hash).await?
                && receipt.block_number.is_some()
            {
                return Ok(Some((row, receipt)));
            }
        }
        Ok(None)
    }

    /// Returns the outcome of a transaction with the same purpose and content that was mined before
    /// a crash.
    async fn already_mined(
        &self,
        purpose: &str,
        request: &TxRequest,
    ) -> Result<Option<TxOutcome>, TxError> {
        let Some(store) = self.inner.journal.store() else { return Ok(None) };
        let rows = store.l1_txs_for(purpose).await?;
        let is_dropped = |row: &L1TxRow| row.state == L1TxState::Dropped;
        // An unfunded account leaves one dropped row at every attempt.
        let unused = match rows.iter().any(is_dropped) {
            true => self.inner.client.mined_nonce(self.address()).await?,
            false => u64::MAX,
        };
        for row in rows.iter().filter(|row| !is_dropped(row) || row.nonce < unused) {
            if row.sender != self.address() || !same_call(row, request)? {
                continue;
            }
            if let Some(receipt) = self.inner.client.receipt(row.hash).await?
                && receipt.status()
            {
                return Ok(Some(self.outcome(row.nonce, &receipt, request).await));
            }
        }
        Ok(None)
    }

    async fn outcome(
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
