//! Finds a mined transaction by its sender and nonce, without an index of transaction hashes.

use std::time::Duration;

use alloy::primitives::{Address, B256, Bytes, U64, U256};
use serde::Deserialize;

use crate::{Answer, L1Client, L1Error, Params, unless_refused};

/// Number of requests for a block that a lagging node does not have yet.
const MAX_BLOCK_REQUESTS: u32 = 8;
const BLOCK_RETRY_DELAY: Duration = Duration::from_millis(250);

/// A transaction in a block. It has only the fields that all transaction types of all chains have.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MinedTransaction {
    /// The transaction hash.
    pub hash: B256,
    /// The recipient, or `None` if the transaction creates a contract.
    pub to: Option<Address>,
    /// The transferred wei.
    #[serde(default)]
    pub value: U256,
    /// The calldata.
    #[serde(default)]
    pub input: Bytes,
    /// The hash of the transaction's block.
    pub block_hash: Option<B256>,
    from: Address,
    nonce: Option<U64>,
    block_number: U64,
}

impl MinedTransaction {
    /// Returns the number of the transaction's block.
    #[must_use]
    pub fn block(&self) -> u64 {
        self.block_number.saturating_to()
    }
}

/// The result of a mined transaction.
#[derive(Clone, Copy, Debug)]
pub struct Executed {
    /// Whether the transaction took effect.
    pub is_success: bool,
    /// The gas that it used.
    pub gas_used: u64,
}

#[derive(Debug, Deserialize)]
struct Block {
    transactions: Vec<MinedTransaction>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Receipt {
    transaction_hash: B256,
    status: U64,
    gas_used: U64,
}

impl L1Client {
    /// Returns the transaction with this sender and nonce, if this block has it.
    ///
    /// # Errors
    /// See [`request`](Self::request).
    pub async fn transaction_in(
        &self,
        block: u64,
        sender: Address,
        nonce: u64,
    ) -> Result<Option<MinedTransaction>, L1Error> {
        let found: Option<Block> =
            self.of_block(block, "eth_getBlockByNumber", (U64::from(block), true)).await?;
        let mut all = found.into_iter().flat_map(|block| block.transactions);
        Ok(all.find(|it| (it.from, it.nonce) == (sender, Some(U64::from(nonce)))))
    }

    /// Searches for the transaction that has used a nonce. Unless the endpoint is an archive node,
    /// that transaction must be recent.
    ///
    /// # Errors
    /// [`L1Error::UnknownBlock`] if the endpoint shows no such transaction, or a failed request.
    pub async fn transaction_with_nonce(
        &self,
        sender: Address,
        nonce: u64,
    ) -> Result<MinedTransaction, L1Error> {
        // An exponential search from the head, and then a binary search, find the first block after
        // which the nonce is used.
        let (mut high, mut span) = (self.latest_number().await?, 1);
        while high > 0 && self.nonce_at(sender, high.saturating_sub(span)).await? > nonce {
            (high, span) = (high.saturating_sub(span), span * 2);
        }
        let mut low = high.saturating_sub(span);
        while high - low > 1 {
            let middle = low.midpoint(high);
            let is_used = self.nonce_at(sender, middle).await? > nonce;
            (low, high) = if is_used { (low, middle) } else { (middle, high) };
        }
        let found = self.transaction_in(high, sender, nonce).await?;
        found.ok_or_else(|| L1Error::UnknownBlock(format!("that used nonce {nonce}")))
    }

    /// Returns the result of a transaction. geth finds a receipt by its hash for less than a year,
    /// and by its block for as long as it keeps that block.
    ///
    /// # Errors
    /// [`L1Error::UnknownBlock`] if the endpoint has no receipt, or a failed request.
    pub async fn result_of(&self, transaction: &MinedTransaction) -> Result<Executed, L1Error> {
        let (hash, block) = (transaction.hash, transaction.block());
        if let Some(receipt) = unless_refused(self.receipt(hash).await)?.flatten() {
            return Ok(Executed { is_success: receipt.status(), gas_used: receipt.gas_used });
        }
        let all: Option<Vec<Receipt>> =
            self.of_block(block, "eth_getBlockReceipts", (U64::from(block),)).await?;
        let receipt = all.into_iter().flatten().find(|it| it.transaction_hash == hash);
        let receipt = receipt.ok_or_else(|| L1Error::UnknownBlock(block.to_string()))?;
        self.saw_receipt_in(block);
        Ok(Executed {
            is_success: !receipt.status.is_zero(),
            gas_used: receipt.gas_used.saturating_to(),
        })
    }

    /// Returns whether a block is still part of the chain, and has this many confirmations including
    /// itself. If not, a command says that it waits.
    ///
    /// # Errors
    /// See [`request`](Self::request).
    pub async fn is_confirmed(
        &self,
        block: u64,
        hash: Option<B256>,
        confirmations: u64,
    ) -> Result<bool, L1Error> {
        if confirmations <= 1 {
            return Ok(true);
        }
        let last = block.saturating_add(confirmations - 1);
        if self.latest_number().await? < last {
            self.report(&format!("included in block {block}; waiting for block {last}"));
            return Ok(false);
        }
        // A reorg may have happened since the caller saw the block.
        Ok(self.block(block.into()).await?.map(|found| found.hash) == hash)
    }

    /// Requests a part of a block. A node that lags returns `null`, so the request is repeated if a
    /// receipt has shown that the block exists.
    async fn of_block<R: Answer>(
        &self,
        block: u64,
        method: &'static str,
        params: impl Params,
    ) -> Result<Option<R>, L1Error> {
        for attempt in 1..MAX_BLOCK_REQUESTS {
            let found: Option<R> = self.request(method, params.clone()).await?;
            if found.is_some() || self.receipt_block().is_none_or(|known| known < block) {
                return Ok(found);
            }
            tokio::time::sleep(BLOCK_RETRY_DELAY * attempt).await;
        }
        self.request(method, params).await
    }
}
