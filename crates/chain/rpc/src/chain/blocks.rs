//! Blocks and transactions in Ethereum's JSON form.

use std::{ops::RangeInclusive, sync::Arc};

use alloy::{
    consensus::{
        Header as EthHeader, Transaction as _, TxEnvelope,
        transaction::{Recovered, SignerRecoverable as _},
    },
    eips::{Decodable2718 as _, eip4895::Withdrawals},
    rpc::types::{Block, BlockTransactions, Transaction},
};
use alloy_primitives::{Address, B256, Bytes};
use alloy_rlp::Encodable as _;
use ande_execution::IndexedReceipts;
use ande_primitives::{Commit, Height, Transactions};

use super::{
    Reference, TimedBlock,
    headers::{Sealed, eth_header},
};
use crate::{RpcError, context::Context};

/// Blocks with more transactions are converted off the async threads.
const INLINE_TRANSACTIONS: usize = 16;
/// So are blocks that take more memory.
const INLINE_BYTES: usize = 64 << 10;
/// Bytes of stored blocks read at once while headers are gathered.
const CHUNK_BYTES: usize = 8 << 20;

/// A block as it is stored.
#[derive(Clone, Debug)]
pub(crate) struct Body {
    pub(crate) sealed: Arc<Sealed>,
    pub(crate) transactions: Transactions,
}

impl Body {
    /// Returns the memory that the block takes with the hashes of its transactions, in bytes.
    pub(crate) fn size(&self) -> usize {
        let one = |raw: &Bytes| raw.len() + size_of::<(Bytes, B256)>();
        size_of::<Sealed>() + self.transactions.iter().map(one).sum::<usize>()
    }
}

impl Context {
    /// Height behind a number, a tag or an Ethereum hash. Consensus hashes are not Ethereum's: a
    /// client compares the answer's hash with the one it asked for.
    pub(crate) async fn eth_height(
        &self,
        reference: Reference,
    ) -> Result<Option<Height>, RpcError> {
        let hash = match reference {
            Reference::Block(tag) => return Ok(self.height_of_tag(tag)),
            Reference::Hash(hash) => hash,
        };
        if hash == self.genesis_hash {
            return Ok(Some(Height(0)));
        }
        let height = self.services.store.height_of_block(hash).await?;
        Ok(height.filter(|height| *height <= self.heads().latest))
    }

    /// A header that clients see.
    pub(crate) async fn sealed(&self, height: Height) -> Result<Option<Arc<Sealed>>, RpcError> {
        if height > self.heads().latest {
            return Ok(None);
        }
        if let Some(sealed) = self.headers.get(height.0) {
            return Ok(Some(sealed));
        }
        Ok(self.body(height).await?.map(|body| body.sealed))
    }

    /// The headers of a range up to the head, ascending.
    pub(crate) async fn sealed_range(
        &self,
        range: RangeInclusive<u64>,
    ) -> Result<Vec<Arc<Sealed>>, RpcError> {
        let last = (*range.end()).min(self.heads().latest.0);
        let mut headers = Vec::new();
        let mut next = *range.start();
        while next <= last {
            if let Some(sealed) = self.headers.get(next) {
                headers.push(sealed);
                next += 1;
                continue;
            }
            if next == 0 {
                headers.extend(self.sealed(Height(0)).await?);
                next += 1;
                continue;
            }
            let heights = Height(next)..=Height(last);
            let commits = self.services.store.commits(heights, CHUNK_BYTES).await?;
            if commits.first().is_none_or(|first| first.block.height() != Height(next)) {
                // Says so if it is one that is not kept.
                self.commit_at(Height(next)).await?;
                break;
            }
            for commit in commits {
                let sealed = Sealed::from_block(&commit.block)?;
                self.headers.put(&sealed);
                next = sealed.header.number + 1;
                headers.push(sealed);
            }
        }
        Ok(headers)
    }

    /// A block that clients see.
    pub(crate) async fn body(&self, height: Height) -> Result<Option<Body>, RpcError> {
        if height > self.heads().latest {
            return Ok(None);
        }
        self.stored_body(height).await
    }

    /// A block that is stored.
    pub(crate) async fn stored_body(&self, height: Height) -> Result<Option<Body>, RpcError> {
        if height == Height(0) {
            let sealed = Sealed::new(self.genesis_hash, eth_header(&self.services.info.genesis)?);
            return Ok(Some(Body { sealed, transactions: Transactions::default() }));
        }
        let load = async {
            let commit = self.commit_at(height).await?;
            commit.map(|commit| self.body_of(commit)).transpose()
        };
        self.bodies.get(height.0, load).await
    }

    pub(crate) fn body_of(&self, commit: Commit) -> Result<Body, RpcError> {
        let block = commit.block;
        let cached = self.headers.get(block.header.height.0);
        let sealed = match cached.filter(|sealed| sealed.hash == block.header.execution_hash) {
            Some(sealed) => sealed,
            None => Sealed::from_block(&block)?,
        };
        self.headers.put(&sealed);
        Ok(Body { sealed, transactions: block.transactions })
    }

    /// Receipts of a block where the node executes; their senders spare a recovery.
    pub(crate) async fn receipts_if_any(
        &self,
        number: u64,
    ) -> Result<Option<Arc<IndexedReceipts>>, RpcError> {
        if self.services.evm.is_none() {
            return Ok(None);
        }
        match self.indexed_receipts(number).await {
            Ok(receipts) => Ok(Some(receipts)),
            // Old blocks outlive their receipts.
            Err(RpcError::Failed(_) | RpcError::Pruned(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// The block of a height in Ethereum's form.
    pub(crate) async fn eth_block(
        &self,
        height: Height,
        full: bool,
    ) -> Result<Option<TimedBlock>, RpcError> {
        let _block = if full { Some(self.block_reads.acquire().await) } else { None };
        let Some(body) = self.body(height).await? else { return Ok(None) };
        if !full || (body.transactions.len() <= INLINE_TRANSACTIONS && body.size() <= INLINE_BYTES)
        {
            return Ok(Some(body.sealed.timed_block(eth_block(&body, full, |_| None)?)));
        }
        let receipts = self.receipts_if_any(height.0).await?;
        let sender = move |index: usize| Some(receipts.as_ref()?.get(index).ok()?.sender);
        let block = move || Ok(body.sealed.timed_block(eth_block(&body, true, sender)?));
        self.heavy_reads.run(block).await.map(Some)
    }
}

/// A block in Ethereum's form. Senders that are not known are recovered.
pub(crate) fn eth_block(
    body: &Body,
    full: bool,
    sender: impl Fn(usize) -> Option<Address>,
) -> Result<Block, RpcError> {
    let sealed = &body.sealed;
    let size = block_size(&sealed.header, &body.transactions);
    let transactions = if full {
        BlockTransactions::Full(
            body.transactions
                .iter()
                .enumerate()
                .map(|(index, raw)| {
                    eth_transaction(raw, Some((sealed.as_ref(), index as u64)), sender(index))
                })
                .collect::<Result<_, _>>()?,
        )
    } else {
        BlockTransactions::Hashes(body.transactions.hashes().to_vec())
    };
    let withdrawals = sealed.header.withdrawals_root.map(|_| Withdrawals::default());
    Ok(Block {
        header: sealed.rpc_header(Some(size)),
        uncles: Vec::new(),
        transactions,
        withdrawals,
    })
}

/// Decodes a transaction that is stored or pooled.
pub(crate) fn envelope(raw: &[u8]) -> Result<TxEnvelope, RpcError> {
    TxEnvelope::decode_2718_exact(raw).map_err(|error| damaged(&error))
}

fn damaged(error: &dyn std::fmt::Display) -> RpcError {
    tracing::error!(%error, "a stored transaction cannot be decoded");
    RpcError::Internal("a stored transaction cannot be decoded")
}

/// A signed transaction, with its block and index if it is in one. Without `sender` it is
/// recovered.
pub(crate) fn eth_transaction(
    raw: &[u8],
    position: Option<(&Sealed, u64)>,
    sender: Option<Address>,
) -> Result<Transaction, RpcError> {
    let envelope = envelope(raw)?;
    let inner = match sender {
        Some(sender) => Recovered::new_unchecked(envelope, sender),
        None => envelope.try_into_recovered().map_err(|error| damaged(&error))?,
    };
    let block = position.map(|(sealed, _)| sealed);
    let base_fee = block.and_then(|block| block.header.base_fee_per_gas);
    Ok(Transaction {
        effective_gas_price: Some(inner.effective_gas_price(base_fee)),
        inner,
        block_hash: block.map(|block| block.hash),
        block_number: block.map(|block| block.header.number),
        transaction_index: position.map(|(_, index)| index),
        block_timestamp: block.map(|block| block.header.timestamp),
    })
}

/// Length of the block's RLP as Ethereum nodes report it.
pub(crate) fn block_size(header: &EthHeader, transactions: &[Bytes]) -> usize {
    let list = |payload: usize| payload + alloy_rlp::length_of_length(payload);
    let bodies = transactions.iter().map(embedded_length).sum();
    let withdrawals = usize::from(header.withdrawals_root.is_some());
    list(header.length() + list(bodies) + 1 + withdrawals)
}

/// Legacy transactions are lists of their own, typed ones travel as strings.
fn embedded_length(raw: &Bytes) -> usize {
    if is_legacy(raw) { raw.len() } else { raw.length() }
}

fn is_legacy(raw: &[u8]) -> bool {
    raw.first().is_some_and(|first| *first >= alloy_rlp::EMPTY_LIST_CODE)
}

/// RLP of the block: header, transactions, no uncles, and no withdrawals from Shanghai on.
pub(crate) fn block_rlp(body: &Body) -> Bytes {
    let header = &body.sealed.header;
    let transactions: usize = body.transactions.iter().map(embedded_length).sum();
    let list = |payload: usize| alloy_rlp::Header { list: true, payload_length: payload };
    let withdrawals = header.withdrawals_root.is_some();
    let payload = header.length()
        + transactions
        + alloy_rlp::length_of_length(transactions)
        + 1
        + usize::from(withdrawals);
    let mut out = Vec::with_capacity(payload + 9);
    list(payload).encode(&mut out);
    header.encode(&mut out);
    list(transactions).encode(&mut out);
    for raw in &body.transactions {
        if is_legacy(raw) {
            out.extend_from_slice(raw);
        } else {
            raw.encode(&mut out);
        }
    }
    out.push(alloy_rlp::EMPTY_LIST_CODE);
    if withdrawals {
        out.push(alloy_rlp::EMPTY_LIST_CODE);
    }
    out.into()
}
