//! `ande_forcedTransaction`: what became of an entry of the forced queue.

use std::sync::Arc;

use alloy_primitives::keccak256;
use ande_execution::Payload;
use ande_primitives::{ForcedOutcome, Height};

use super::{ande::MAX_STORED, args::Args};
use crate::{
    RpcError,
    context::Context,
    views::{ForcedStatus, ForcedView},
};

pub(crate) async fn forced_transaction(
    context: Arc<Context>,
    args: Args,
) -> Result<Option<ForcedView>, RpcError> {
    entry(&context, args.index(0)?).await
}

pub(super) async fn entry(context: &Context, index: u64) -> Result<Option<ForcedView>, RpcError> {
    if index >= MAX_STORED {
        return Ok(None);
    }
    if index < context.services.store.forced_start().await?.position.up_to {
        return Err(not_kept(&format!("forced transaction {index}")));
    }
    let entries = context.services.store.forced(index, 1).await?;
    let Some(entry) = entries.into_iter().find(|entry| entry.index == index) else {
        return Ok(None);
    };
    let mut view = ForcedView {
        index,
        sender: entry.sender,
        tx_hash: keccak256(&entry.raw),
        l1_block: entry.l1_block,
        enqueued_at: entry.enqueued_at,
        deadline: entry.deadline,
        status: ForcedStatus::Waiting,
        outcome: None,
        reason: None,
        block_number: None,
        block_hash: None,
    };
    let Some(height) = consumed_at(context, index).await? else { return Ok(Some(view)) };
    let Some(commit) = context.commit_at(height).await? else { return Ok(Some(view)) };
    let outcomes = Payload::of_block(&commit.block)
        .forced_outcomes()
        .map_err(|_| RpcError::Internal("a stored block cannot be read"))?;
    let first = commit.block.header.forced_up_to.saturating_sub(outcomes.len() as u64);
    let place = usize::try_from(index.saturating_sub(first)).unwrap_or(usize::MAX);
    let Some(outcome) = outcomes.get(place).copied() else {
        return Err(RpcError::Internal(
            "a stored block lacks the outcome of the forced transaction",
        ));
    };
    if outcome == ForcedOutcome::Included {
        // A message of the bridge gets its transaction in the block.
        let before = outcomes[..place].iter().filter(|earlier| **earlier == outcome).count();
        view.tx_hash = commit.block.transactions.get(before).map_or(view.tx_hash, keccak256);
    }
    view.reason = outcome.reason();
    (view.status, view.outcome) = match view.reason {
        None => (ForcedStatus::Included, None),
        Some(_) => (ForcedStatus::Skipped, Some(outcome)),
    };
    view.block_number = Some(height);
    view.block_hash = Some(commit.block.header.execution_hash);
    Ok(Some(view))
}

/// Returns the error for an entry that the chain consumed before this node's state sync.
pub(super) fn not_kept(what: &str) -> RpcError {
    RpcError::Pruned(format!("{what} is older than the state that this node synced from"))
}

/// The block that consumed an entry: the position in the queue never goes back, so it is found by
/// halving.
async fn consumed_at(context: &Context, index: u64) -> Result<Option<Height>, RpcError> {
    let latest = context.heads().latest;
    // Blocks up to `low` have not come to it, `high` has.
    let oldest = context.services.store.oldest().await?;
    let (mut low, mut high) = (oldest.0.saturating_sub(1), latest.0);
    if !is_past(context, latest, index).await? {
        return Ok(None);
    }
    if low > 0 && is_past(context, oldest, index).await? {
        // Says that the block before is not kept.
        context.commit_at(Height(low)).await?;
    }
    while high - low > 1 {
        let middle = low + (high - low) / 2;
        if is_past(context, Height(middle), index).await? {
            high = middle;
        } else {
            low = middle;
        }
    }
    Ok(Some(Height(high)))
}

async fn is_past(context: &Context, height: Height, index: u64) -> Result<bool, RpcError> {
    let commit = context.commit_at(height).await?;
    Ok(commit.is_some_and(|commit| commit.block.header.forced_up_to > index))
}
