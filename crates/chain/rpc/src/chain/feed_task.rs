//! The task that prepares each new block for the feed.

use std::{collections::HashSet, sync::Arc, time::Duration};

use alloy_primitives::B256;
use ande_execution::IndexedReceipts;
use ande_primitives::Height;
use tokio_util::sync::CancellationToken;

use super::{BlockLogs, Body, Feed, Sealed, feed::Fresh};
use crate::{RpcError, context::Context};

/// Interval at which the task checks whether a stored block is applied.
const APPLY_POLL: Duration = Duration::from_millis(2);

/// Sends each new block to the listeners of the feed, until `shutdown`.
pub(crate) async fn feed(context: Arc<Context>, shutdown: CancellationToken) {
    let mut stored = context.stored_heads();
    // Blocks may be stored and not yet applied, or have come before this task ran.
    stored.mark_changed();
    let mut last = context.feed.start;
    loop {
        tokio::select! {
            () = shutdown.cancelled() => return,
            changed = stored.changed() => if changed.is_err() { return },
        }
        let latest = stored.borrow_and_update().latest;
        while last < latest {
            let next = last.next();
            while context.heads().latest < next {
                if shutdown.is_cancelled() {
                    return;
                }
                tokio::time::sleep(APPLY_POLL).await;
            }
            context.feed.note(next);
            if let Err(error) = send(&context, next).await {
                tracing::error!(height = next.0, %error, "a new block cannot be read");
            }
            last = next;
        }
    }
}

/// Prepares a block for the channels that have listeners.
async fn send(context: &Context, height: Height) -> Result<(), RpcError> {
    let Feed { blocks, logs, .. } = &context.feed;
    if !blocks.has_listeners() && !logs.has_listeners() {
        return Ok(());
    }
    let body = context.body(height).await?.ok_or_else(RpcError::header_not_found)?;
    if blocks.has_listeners() {
        let hashes: HashSet<_> = body.transactions.hashes().iter().copied().collect();
        let bytes = size_of::<Sealed>() + hashes.capacity() * size_of::<B256>();
        blocks.send(height, Fresh { sealed: body.sealed.clone(), hashes }, bytes);
    }
    if logs.has_listeners() {
        let receipts = context.indexed_receipts(height.0).await?;
        let block = context.state_reads.run(move || logs_of(body, &receipts)).await?;
        let bytes = block.size();
        logs.send(height, block, bytes);
    }
    Ok(())
}

fn logs_of(body: Body, receipts: &IndexedReceipts) -> Result<BlockLogs, RpcError> {
    let mut logs = Vec::new();
    for (index, receipt) in receipts.iter().enumerate() {
        logs.extend(receipt?.decode()?.receipt.logs.into_iter().map(|log| (index, log)));
    }
    Ok(BlockLogs::new(body.sealed, body.transactions.hashes().to_vec(), logs))
}
