//! Finds transactions in blocks.

use std::sync::Arc;

use alloy_primitives::{B256, Bytes, keccak256};
use ande_primitives::{Height, Transactions};

use super::Sealed;
use crate::{RpcError, context::Context};

/// A transaction of a block that clients see.
pub(crate) struct Located {
    pub(crate) height: Height,
    pub(crate) index: u32,
    pub(crate) sealed: Arc<Sealed>,
    pub(crate) raw: Bytes,
    /// All transactions of the block.
    pub(crate) transactions: Transactions,
}

/// The location of a transaction.
pub(crate) enum Found {
    Included(Located),
    Pooled(Bytes),
}

/// Finds a transaction in a block or in the mempool.
pub(crate) async fn find(context: &Context, hash: B256) -> Result<Option<Found>, RpcError> {
    // Check the mempool first: the transaction may move into a block while the blocks are searched.
    let pooled = context.services.ingress.pending(hash).map(|raw| Found::Pooled(raw.into()));
    Ok(locate(context, hash).await?.map(Found::Included).or(pooled))
}

/// Returns a transaction that the mempool has accepted, even if a block has taken it since.
pub(crate) async fn find_accepted(
    context: &Context,
    hash: B256,
) -> Result<Option<Bytes>, RpcError> {
    match context.services.ingress.pending(hash) {
        Some(raw) => Ok(Some(raw.into())),
        // A slice would keep its whole block in memory.
        None => Ok(locate(context, hash).await?.map(|it| Bytes::copy_from_slice(&it.raw))),
    }
}

/// Finds a transaction in a block.
pub(crate) async fn locate(context: &Context, hash: B256) -> Result<Option<Located>, RpcError> {
    let Some((height, index)) = context.services.store.locate_transaction(hash).await? else {
        return Ok(None);
    };
    let Some(body) = context.body(height).await? else { return Ok(None) };
    let raw = body.transactions.get(index as usize).filter(|raw| keccak256(raw) == hash);
    match raw.cloned() {
        Some(raw) => Ok(Some(Located {
            height,
            index,
            sealed: body.sealed,
            raw,
            transactions: body.transactions,
        })),
        None => {
            tracing::error!(%hash, %height, index, "the transaction index points to a different \
                transaction");
            Err(RpcError::Internal("the transaction index is corrupt"))
        }
    }
}
