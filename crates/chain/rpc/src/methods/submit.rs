//! Taking transactions.

use std::{sync::Arc, time::Duration};

use alloy_primitives::{B256, Bytes};
use ande_consensus_api::SubmitError;
use ande_l1::BridgeStall;
use ande_primitives::MAX_TRANSACTION_BYTES;
use tokio::{
    sync::broadcast::error::RecvError,
    time::{Instant, timeout_at},
};

use super::{args::Args, receipts};
use crate::{RpcError, chain::TimedReceipt, context::Context};

pub(crate) async fn send_raw_transaction(
    context: Arc<Context>,
    args: Args,
) -> Result<B256, RpcError> {
    let raw: Bytes = args.required(0)?;
    take(&context, raw).await
}

/// Checks the size, submits and counts.
async fn take(context: &Context, raw: Bytes) -> Result<B256, RpcError> {
    // The pool says the same; this spares it the copy.
    if raw.len() > MAX_TRANSACTION_BYTES {
        context.services.metrics.tx_rejected.inc();
        return Err(RpcError::Rejected(format!(
            "oversized data: transaction size {}, limit {MAX_TRANSACTION_BYTES}",
            raw.len()
        )));
    }
    // A follower that relayed the transaction could not tell its client this reason.
    let stall = context.services.l1.borrow().bridge_stall();
    if let Some(stall) = stall {
        return counted(context, Err(refusal(stall)));
    }
    counted(context, context.services.ingress.submit(raw.0).await)
}

fn refusal(stall: BridgeStall) -> SubmitError {
    let remedy = match stall {
        BridgeStall::Overdue { .. } => {
            "send the transaction again when the bridge has a recent record, or force it through L1"
        }
        BridgeStall::Ended { .. } => "leave with `ande bridge exit`",
    };
    SubmitError::Unavailable(format!("{stall}; {remedy}"))
}

/// Counts what the pool has said of a transaction.
pub(crate) fn counted(
    context: &Context,
    submitted: Result<B256, SubmitError>,
) -> Result<B256, RpcError> {
    let metrics = &context.services.metrics;
    let counter = if submitted.is_ok() { &metrics.tx_submitted } else { &metrics.tx_rejected };
    counter.inc();
    Ok(submitted?)
}

/// EIP-7966: takes a transaction and answers with its receipt.
pub(crate) async fn send_raw_transaction_sync(
    context: Arc<Context>,
    args: Args,
) -> Result<TimedReceipt, RpcError> {
    let raw: Bytes = args.required(0)?;
    let limits = &context.services.limits;
    let wait = match args.number(1)? {
        None | Some(0) => limits.sync_wait,
        Some(millis) => Duration::from_millis(millis),
    };
    let wait = wait.min(limits.max_sync_wait);
    let Some(_place) = context.sync_waits.try_acquire(1) else {
        return Err(RpcError::Unavailable("too many clients wait for receipts".into()));
    };
    // Watched from before the submission on, so that no block is missed.
    let mut blocks = context.feed.blocks.subscribe();
    // The submission counts: on a follower it may take seconds, and the call would end without the hash.
    let (deadline, mut is_late) = (Instant::now() + wait, false);
    let hash = take(&context, raw).await?;
    loop {
        // Not bounded by the wait: what is in a block is never called unprocessed, however short the wait is and
        // however long the read takes.
        if let Some(receipt) = receipts::receipt(&context, hash).await? {
            return Ok(receipt);
        }
        if is_late {
            let millis = wait.as_millis();
            let message = format!(
                "The transaction was added to the mempool but wasn't processed in {millis}ms."
            );
            return Err(RpcError::NotYetIncluded { message, hash });
        }
        let may_be_included = async {
            loop {
                match blocks.recv().await {
                    Ok((_, block))
                        if block.upgrade().is_some_and(|it| !it.hashes.contains(&hash)) => {}
                    Ok(_) | Err(RecvError::Lagged(_)) => return Ok(()),
                    Err(RecvError::Closed) => {
                        return Err(RpcError::Unavailable("the node is stopping".into()));
                    }
                }
            }
        };
        is_late = timeout_at(deadline, may_be_included).await.ok().transpose()?.is_none();
    }
}
