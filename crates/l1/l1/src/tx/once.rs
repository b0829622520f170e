//! Sends the transactions of a command.
//!
//! A node's calls are harmless to repeat, and its key is its own. A command's call, such as a
//! deposit, must take effect once, and a wallet or an earlier run may be using its key. So a command
//! signs a call with a second nonce only after a confirmed block has given the first to another call.

use std::time::{Duration, Instant};

use alloy::{primitives::U256, rpc::types::TransactionReceipt};
use ande_store::L1TxState;

use super::{
    FeePolicy, Fees, Recorder, TxConfig, TxError, TxKey, TxManager, TxRequest, draft::Draft,
    journal::Journal, watch::Watch,
};
use crate::{L1Block, L1Client, L1Error};

/// The journal purpose of every transaction of a command.
const PURPOSE: &str = "command";
/// Maximum number of nonces tried. A node that posts batches with the same key may take a nonce
/// first.
const MAX_NONCES: usize = 10;

/// Choices that a command makes in place of the manager.
#[derive(Clone, Copy, Debug, Default)]
pub struct Terms {
    /// The only nonce that the call may have. A pending transaction with that nonce is replaced.
    pub nonce: Option<u64>,
    /// The fees of the first offer.
    pub fees: Option<Fees>,
}

impl TxManager {
    /// Creates the manager of a command, which keeps its journal in memory.
    #[must_use]
    pub fn for_command(client: L1Client, key: TxKey, confirmations: u64, record: Recorder) -> Self {
        let config = TxConfig {
            confirmations,
            rebroadcast_after: Duration::from_secs(4),
            fees: FeePolicy::OF_COMMANDS,
            ..TxConfig::default()
        };
        Self::with_journal(client, Journal::InMemory(Default::default(), record), key, config)
    }

    /// Sends a call and waits for its confirmations.
    ///
    /// # Errors
    /// [`TxError::Repeated`] if an interrupted run has made the call. After [`TxError::Unconfirmed`]
    /// the call may still take effect. After any other error, no mempool has it.
    pub async fn send_once(
        &self,
        request: &TxRequest,
        terms: Terms,
    ) -> Result<TransactionReceipt, TxError> {
        let deadline = || Instant::now() + self.inner.config.send_timeout;
        if let Some(nonce) = terms.nonce {
            let sent = self.send_with(nonce, request, terms, deadline()).await;
            return sent.inspect(|_| self.client().note_own(self.address(), nonce));
        }
        let (start, mut attempts) = (self.client().latest_block().await?, 0);
        loop {
            let nonce = self.wait_for_turn(Some(request), deadline()).await?;
            attempts += 1;
            match self.send_with(nonce, request, terms, deadline()).await {
                Err(TxError::ForeignTransaction { .. }) if attempts < MAX_NONCES => {
                    self.client().report("another transaction took the nonce; signing again");
                }
                // A lagging node gave an old nonce, with which the user made the same call before.
                Ok(receipt) if attempts < MAX_NONCES && self.precedes(&receipt, &start).await => {}
                result => return result.inspect(|_| self.client().note_own(self.address(), nonce)),
            }
        }
    }

    /// Whether a transaction is certain to have been in the chain that ended with block `start`.
    async fn precedes(&self, receipt: &TransactionReceipt, start: &L1Block) -> bool {
        receipt.block_number.is_some_and(|block| block <= start.number)
            && matches!(self.client().block(start.number.into()).await,
                Ok(Some(block)) if block.hash == start.hash)
    }

    async fn send_with(
        &self,
        nonce: u64,
        request: &TxRequest,
        terms: Terms,
        deadline: Instant,
    ) -> Result<TransactionReceipt, TxError> {
        let gas = self.gas(request).await?;
        let fees = match terms.fees {
            Some(fees) => fees,
            None => self.first_fees(gas, false).await?,
        };
        let row = self.journal_and_offer(PURPOSE, &Draft::new(request, nonce, gas, fees)).await?;
        let (address, mut slot) = (self.address(), vec![row]);
        let watch = Watch::of_command(&slot, terms.nonce.is_none());
        let error = match self.watch(&mut slot, Some((PURPOSE, request)), watch, deadline).await {
            Ok(Some(receipt)) => return Ok(receipt),
            Ok(None) => return Err(TxError::ForeignTransaction { address, nonce }),
            Err(error) => error,
        };
        let reason = match error {
            // The watch passes these on only if no mempool has a transaction of the slot.
            TxError::ForeignTransaction { .. }
            | TxError::Cancelled(_)
            | TxError::Repeated { .. }
            | TxError::Refused(_)
            | TxError::InsufficientFunds { .. } => return Err(error),
            TxError::Timeout { seconds, .. } => format!("it is not confirmed after {seconds} s"),
            other => other.to_string(),
        };
        let accepted = slot.iter().rfind(|row| row.state != L1TxState::Prepared);
        let hash = accepted.or(slot.last()).map(|row| row.hash).unwrap_or_default();
        Err(TxError::Unconfirmed { hash, nonce, reason })
    }

    /// Waits until the key's pending transactions are mined.
    ///
    /// # Errors
    /// [`TxError::Blocked`] if one stays pending, or a failed request.
    pub async fn wait_for_pending(&self) -> Result<(), TxError> {
        self.wait_for_turn(None, Instant::now() + self.inner.config.send_timeout).await.map(drop)
    }

    /// Waits for the key's pending transactions, and returns the next nonce. Fails if one that was
    /// unconfirmed when the command started resembles the request, because that transaction may be
    /// from an interrupted run.
    async fn wait_for_turn(
        &self,
        request: Option<&TxRequest>,
        deadline: Instant,
    ) -> Result<u64, TxError> {
        let (client, address) = (self.client(), self.address());
        // In this order, a transaction that is mined between the requests is still examined.
        let mined = client.mined_nonce(address).await?;
        let first = client.nonce_at_start(address, self.inner.config.confirmations).await?;
        let first = first.unwrap_or(mined);
        let end = client.pending_nonce(address).await?.max(mined).max(first);
        for nonce in (first..end).filter(|nonce| !client.is_own(address, *nonce)) {
            let blocked = || TxError::Blocked { address, nonce };
            let holder = loop {
                match self.holder(nonce).await {
                    Ok(Some(holder)) => break holder,
                    // The mempool has dropped it. With the same nonce, only one can take effect.
                    Ok(None) if client.pending_nonce(address).await? <= nonce => return Ok(nonce),
                    Ok(None) => client.report(&format!("waiting, because {}", blocked())),
                    Err(error) if error.is_transient() => {}
                    Err(error) => return Err(error.into()),
                }
                if Instant::now() >= deadline {
                    return Err(blocked());
                }
                tokio::time::sleep(self.poll_interval()).await;
            };
            if request.is_some_and(|request| request.resembles(&holder))
                && client.result_of(&holder).await?.is_success
            {
                return Err(TxError::repeated(&holder));
            }
        }
        // Transactions that have arrived since then are not from an earlier run.
        Ok(if end > first { client.pending_nonce(address).await?.max(end) } else { end })
    }

    /// Waits until all nonces below `nonce` are used. Sends this manager's earlier transactions
    /// again if a reorg has removed them.
    ///
    /// # Errors
    /// [`TxError::NonceGap`] if a transaction of an earlier run stays missing, or a failed request.
    pub async fn wait_for_nonce(&self, nonce: u64) -> Result<(), TxError> {
        let (started, config) = (Instant::now(), &self.inner.config);
        loop {
            let used = self.client().mined_nonce(self.address()).await?;
            if used >= nonce {
                return Ok(());
            }
            if !self.restore(used, started + config.send_timeout).await? {
                // The endpoint may only lag, or its mempool may bring the transaction back.
                if started.elapsed() >= config.rebroadcast_after {
                    return Err(TxError::NonceGap { nonce: used });
                }
                tokio::time::sleep(config.poll_interval).await;
            }
        }
    }

    /// Returns the wei that a transaction with this gas limit can transfer, and its fees. Nothing
    /// is left for higher fees, so they include the tip that the endpoint asks for.
    ///
    /// # Errors
    /// A request fails.
    pub async fn spendable(&self, gas: u64) -> Result<(U256, Fees), L1Error> {
        let fees = self.asked(gas, false).await?;
        let balance = self.client().balance(self.address()).await?;
        Ok((balance.saturating_sub(U256::from(gas) * U256::from(fees.cap)), fees))
    }
}
