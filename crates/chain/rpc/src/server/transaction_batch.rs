//! Batches of nothing but transactions, which go to the pool in lists.
//!
//! That spares each its timer, its places in queues and most waits for the disk. A batch with anything unusual in it goes
//! call by call, so the errors of calls are in one place.

use std::time::{Duration, Instant};

use alloy_primitives::{B256, hex};
use ande_consensus_api::ListIngress;
use ande_primitives::MAX_TRANSACTION_BYTES;
use axum::body::Bytes;
use jsonrpsee::{
    ResponsePayload,
    core::middleware::{Batch, BatchEntry},
    server::MethodResponse,
    types::{ErrorObjectOwned, Id, Request},
};
use tokio::sync::{Semaphore, SemaphorePermit};

use super::calls::{Calls, timed_out};
use crate::{
    methods::{SEND, counted},
    reads::Permit,
};

/// A list may have more than `batch_concurrency` transactions while it takes at most one of so many free places.
const SHARE_OF_FREE: usize = 4;

/// What is not answered yet of such a batch.
pub(super) struct TransactionBatch<'a> {
    all: &'a Calls,
    ingress: &'a dyn ListIngress,
    calls: std::vec::IntoIter<(Id<'a>, Bytes)>,
    /// As many as any batch of this length holds.
    _admitted: (SemaphorePermit<'a>, Permit),
}

impl<'a> TransactionBatch<'a> {
    /// None for another batch, and where a call of it may be refused. `own` bounds its client.
    pub(super) fn detect(batch: &'a Batch<'_>, all: &'a Calls, own: &'a Semaphore) -> Option<Self> {
        let is_stalled = all.context.services.l1.borrow().bridge_stall().is_some();
        if !all.methods.contains(SEND) || all.forbids(SEND) || is_stalled {
            return None;
        }
        let ingress = all.context.services.ingress.lists()?;
        let calls = batch.iter().map(|entry| match entry {
            Ok(BatchEntry::Call(call)) => Some((call.id.clone(), transaction(call)?)),
            _ => None,
        });
        let calls = calls.collect::<Option<Vec<_>>>()?.into_iter();
        let places = u32::try_from(calls.len().min(all.limits().batch_concurrency)).ok()?;
        let (own, admitted) =
            (own.try_acquire_many(places).ok()?, all.admitted.try_acquire(places as usize)?);
        Some(Self { all, ingress, calls, _admitted: (own, admitted) })
    }

    /// Submits the next list. Returns how long that took, and the answers; none after the last.
    pub(super) async fn next(&mut self) -> Option<(Duration, Vec<(Id<'a>, MethodResponse)>)> {
        let (limits, started) = (self.all.limits(), Instant::now());
        let least = limits.batch_concurrency.min(limits.calls_at_once).max(1);
        let length = least.max(self.all.working.free() / SHARE_OF_FREE);
        let (ids, raws): (Vec<_>, Vec<_>) = self.calls.by_ref().take(length).unzip();
        if ids.is_empty() {
            return None;
        }
        let outcomes = tokio::time::timeout(limits.call_timeout, self.submit(raws)).await;
        let outcomes = outcomes.unwrap_or_else(|_| vec![Err(timed_out()); ids.len()]);
        let answers = ids.into_iter().zip(outcomes).map(|(id, outcome)| {
            let payload = outcome.map_or_else(ResponsePayload::error, ResponsePayload::success);
            (id.clone(), MethodResponse::response(id, payload, limits.answer_bytes as usize))
        });
        Some((started.elapsed(), answers.collect()))
    }

    async fn submit(&self, raws: Vec<Bytes>) -> Vec<Result<B256, ErrorObjectOwned>> {
        let _working = self.all.working.acquire_many(raws.len()).await;
        let outcomes = self.ingress.submit_all(raws).await.into_iter();
        outcomes.map(|outcome| Ok(counted(&self.all.context, outcome)?)).collect()
    }
}

/// What a call sends, if it is written in the usual way.
pub(super) fn transaction(call: &Request<'_>) -> Option<Bytes> {
    let params = call.params.as_ref().filter(|_| call.method == SEND)?;
    let [text]: [&str; 1] = serde_json::from_str(params.get()).ok()?;
    hex::decode(text).ok().filter(|raw| raw.len() <= MAX_TRANSACTION_BYTES).map(Into::into)
}
