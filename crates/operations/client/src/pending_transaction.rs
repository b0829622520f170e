//! Tracks a signed transaction until a block includes it or another transaction with its nonce.
//! Only then is it safe to sign the call again: mempools hide pending transactions, and responses
//! get lost.

use std::time::Duration;

use alloy::{
    consensus::{Transaction as _, TxEnvelope},
    eips::eip2718::Encodable2718 as _,
    primitives::{Address, B256, Bytes, U64, U256},
    providers::{Provider as _, RootProvider},
    rpc::types::TransactionReceipt,
};
use ande_l1::{Broadcast, classify_refusal};
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use serde::Deserialize;

use crate::text::note;

/// Interval at which the receipt is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Polls between rebroadcasts, in case a mempool has dropped the transaction.
const POLLS_PER_REBROADCAST: u64 = 6;
/// Maximum number of consecutive rebroadcasts that the endpoint does not confirm.
const MAX_UNCONFIRMED: usize = 20;
/// Polls after which the user is told about the wait.
const QUIET_POLLS: u64 = 60;
/// Number of blocks by which the node that supplied the nonce may have lagged.
const MAX_LAG_BLOCKS: u64 = 16;

/// A signed transaction that no block has included yet.
#[derive(Debug)]
pub struct PendingTransaction<'a> {
    /// The endpoint that receives the transaction.
    pub chain: &'a RootProvider,
    /// The account that signed.
    pub from: Address,
    /// The signed transaction.
    pub transaction: TxEnvelope,
}

/// The block fields that all chains have.
#[derive(Debug, Deserialize)]
struct Block {
    transactions: Vec<Included>,
}

#[derive(Debug, Deserialize)]
struct Included {
    hash: B256,
    from: Address,
    nonce: Option<U64>,
    to: Option<Address>,
    value: Option<U256>,
    input: Option<Bytes>,
}

impl PendingTransaction<'_> {
    /// Sends the transaction and returns its receipt, or that of the same call with other fees.
    /// Returns `None` if a different call took the nonce.
    ///
    /// # Errors
    /// The transaction was rejected, or its fate is unknown and the error names its hash.
    pub async fn send(&self) -> Result<Option<TransactionReceipt>> {
        let since = self.chain.get_block_number().await?.saturating_sub(MAX_LAG_BLOCKS);
        self.broadcast().await?;
        let hash = self.transaction.tx_hash();
        self.wait(since).await.wrap_err_with(|| {
            format!("sent as {hash}, but its inclusion is unknown; look it up before you try again")
        })
    }

    /// Broadcasts the transaction and returns whether the endpoint confirmed it. Fails on a
    /// rejection.
    async fn broadcast(&self) -> Result<bool> {
        let sent = self.chain.send_raw_transaction(&self.transaction.encoded_2718()).await;
        let Err(error) = sent else { return Ok(true) };
        let Some(answer) = error.as_error_resp() else { return Ok(false) };
        match classify_refusal(&answer.message) {
            Broadcast::Accepted => Ok(true),
            Broadcast::NonceTooLow => Ok(false),
            Broadcast::Underpriced if answer.message.contains("replace") => Ok(false),
            Broadcast::Unclear(_) => Err(error).wrap_err_with(|| {
                let hash = self.transaction.tx_hash();
                format!("the endpoint did not confirm {hash}; look it up before you try again")
            }),
            _ => Err(error.into()),
        }
    }

    async fn wait(&self, since: u64) -> Result<Option<TransactionReceipt>> {
        let (mut hash, mut polls, mut unconfirmed) = (*self.transaction.tx_hash(), 0, 0);
        loop {
            let is_used =
                self.chain.get_transaction_count(self.from).await? > self.transaction.nonce();
            if let Some(receipt) = self.chain.get_transaction_receipt(hash).await? {
                return Ok(Some(receipt));
            }
            polls += 1;
            if polls % POLLS_PER_REBROADCAST == 0 {
                match is_used {
                    true => match self.holder_of_nonce(since).await? {
                        // A wallet may have replaced the transaction to speed it up.
                        holder if holder.hash == hash || self.is_same_call(&holder) => {
                            hash = holder.hash
                        }
                        Included { hash: other, .. } => {
                            note(&format!("{other} took the nonce of {hash}; signing again"));
                            return Ok(None);
                        }
                    },
                    false if self.broadcast().await? => unconfirmed = 0,
                    false => unconfirmed += 1,
                }
                ensure!(
                    unconfirmed < MAX_UNCONFIRMED,
                    "the endpoint does not confirm that it has the transaction"
                );
            }
            if polls == QUIET_POLLS {
                note(&format!("waiting for a block that includes {hash}"));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    fn is_same_call(&self, other: &Included) -> bool {
        let own = &self.transaction;
        (other.to, other.value, other.input.as_ref())
            == (own.to(), Some(own.value()), Some(own.input()))
    }

    async fn holder_of_nonce(&self, since: u64) -> Result<Included> {
        let place = (self.from, Some(U64::from(self.transaction.nonce())));
        let mut found = None;
        for number in (since..=self.chain.get_block_number().await?).rev() {
            let block: Option<Block> = self
                .chain
                .client()
                .request("eth_getBlockByNumber", (U64::from(number), true))
                .await?;
            let mut included = block.into_iter().flat_map(|block| block.transactions);
            found = included.find(|it| (it.from, it.nonce) == place);
            if found.is_some() {
                break;
            }
        }
        found.wrap_err("the nonce is used, but not by a transaction in the recent blocks")
    }
}
