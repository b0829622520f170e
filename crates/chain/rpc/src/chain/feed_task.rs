//! The task that prepares each new block for the feed.

use std::{sync::Arc, time::Duration};

use ande_primitives::Height;
use tokio_util::sync::CancellationToken;

use super::feed::Fresh;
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
            // Without a listener there is nothing to prepare.
            if context.feed.listeners.receiver_count() > 0 {
                match prepare(&context, next).await {
                    Ok(Some(fresh)) => drop(context.feed.listeners.send(Arc::new(fresh))),
                    Ok(None) => tracing::error!(height = next.0, "a new block is not stored"),
                    Err(error) => {
                        tracing::error!(height = next.0, %error, "a new block cannot be read");
                    }
                }
            }
            last = next;
        }
    }
}

async fn prepare(context: &Context, height: Height) -> Result<Option<Fresh>, RpcError> {
    let Some(body) = context.body(height).await? else { return Ok(None) };
    let receipts = context.receipts_if_any(height.0).await?;
    let hashes = body.transactions.hashes().to_vec();
    let index = hashes.iter().copied().collect();
    Ok(Some(Fresh { sealed: body.sealed, hashes, index, receipts }))
}
