//! Admits transactions to the mempool: recovers signatures outside the lock, inserts, journals and
//! acknowledges.
//!
//! Every step works on lists. A client may send one transaction and a validator hundreds, and the
//! fixed cost of each step is paid once per list.

use std::sync::{Arc, atomic::Ordering};

use alloy_primitives::{B256, Bytes, keccak256};
use alloy_rlp::Encodable as _;
use ande_consensus_api::{IngressClosed, SubmitError};
use ande_primitives::fees::ClosingSpace;
use ande_store::StoreError;
use ande_txpool::{InsertKind, Inserted, PoolError, PooledTransaction};
use ande_util::{failpoint::failpoint, telemetry::PoolRefusalLabels};
use tracing::warn;

use super::{
    Held, TransactionPool, journaling::Journaling, screening::Charge, signer_recovery::Busy,
    signers::Arrived,
};

/// Transactions inserted under one hold of the lock.
const CHUNK: usize = 64;

/// The hash and insert outcome of an accepted transaction, or the reason for its rejection.
pub type Taken = Result<(B256, InsertOutcome), Refusal>;

/// The outcome of inserting an accepted transaction, which decides when it is gossiped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InsertOutcome {
    /// The transaction is already in the mempool or in the chain.
    Known,
    /// The transaction is new, and is its sender's next to be included.
    Next,
    /// The transaction is new, and follows other transactions of its sender.
    Behind,
    /// The transaction is new, but the next blocks will not reach it, so its gossip is postponed.
    Beyond,
}

/// The reason why a transaction was rejected.
#[derive(Clone, Debug)]
pub enum Refusal {
    /// The transaction breaks a mempool rule.
    Pool(PoolError),
    /// This node cannot accept the transaction at the moment.
    Node(String),
}

impl From<PoolError> for Refusal {
    fn from(error: PoolError) -> Self {
        Self::Pool(error)
    }
}

impl From<Busy> for Refusal {
    fn from(_: Busy) -> Self {
        Self::Node("too many transactions at the same time".into())
    }
}

impl From<Refusal> for SubmitError {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Pool(error) if !error.is_temporary() => Self::Rejected(error.to_string()),
            Refusal::Pool(error) => Self::Unavailable(error.to_string()),
            Refusal::Node(reason) => Self::Unavailable(reason),
        }
    }
}

/// The origin of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// A client's transactions are journaled before the response.
    Client,
    /// A peer's transactions are in that peer's journal. This node journals them
    /// [later](super::copies), if at all.
    Peer,
}

/// A transaction on its way into the pool.
#[derive(Clone, Debug)]
struct Arrival {
    /// The index of the transaction's outcome in the list.
    place: usize,
    hash: B256,
    raw: Bytes,
    insert_outcome: InsertOutcome,
}

/// The results of inserting a list into the mempool.
struct Placed<'a> {
    /// The newly inserted transactions.
    new: Vec<Arrival>,
    /// The transactions that the mempool already had.
    duplicates: Vec<Arrival>,
    refused: Vec<(Arrival, PoolError)>,
    /// The transactions that were evicted or replaced.
    left: Vec<B256>,
    /// The new ones of clients, which are not acknowledged before they are in the journal.
    journaling: Option<Journaling<'a>>,
}

impl Held {
    /// Classifies a transaction that has just been inserted.
    fn place(&self, hash: B256) -> InsertOutcome {
        if !self.gossip_horizon.covers(&self.pool, &hash) {
            InsertOutcome::Beyond
        } else if self.pool.is_next(&hash) {
            InsertOutcome::Next
        } else {
            InsertOutcome::Behind
        }
    }
}

impl TransactionPool {
    /// Validates and inserts clients' transactions, and makes them durable. Returns one outcome for
    /// each, in order.
    pub async fn take(&self, raws: Vec<Bytes>) -> Vec<Taken> {
        self.take_from(Origin::Client, raws, &|_| ()).await
    }

    /// Rejects a transaction that fits into no block, because it would never leave the mempool.
    pub(super) fn check_size(&self, raw: &Bytes) -> Result<(), PoolError> {
        // Only a transaction near the limit takes the lock, to see whether blocks need a closing call.
        let bytes = self.room.now().bytes;
        let beside_closing = bytes.saturating_sub(ClosingSpace::PLAIN.bytes);
        let has_closing = || self.held.lock().pool.next_block().floor > 0;
        let limit =
            if raw.length() > beside_closing && has_closing() { beside_closing } else { bytes };
        if raw.length() > limit {
            Err(PoolError::Oversized { size: raw.len(), limit })
        } else {
            Ok(())
        }
    }

    pub(super) async fn take_from(
        &self,
        origin: Origin,
        raws: Vec<Bytes>,
        charge: Charge<'_>,
    ) -> Vec<Taken> {
        let mut outcomes = Vec::with_capacity(raws.len());
        let mut waiting = Vec::with_capacity(raws.len());
        for (place, raw) in raws.into_iter().enumerate() {
            let hash = keccak256(&raw);
            outcomes.push(Ok((hash, InsertOutcome::Known)));
            if let Err(error) = self.check_size(&raw) {
                outcomes[place] = Err(error.into());
            } else {
                waiting.push(Arrival { place, hash, raw, insert_outcome: InsertOutcome::Known });
            }
        }
        // Retry the transactions that a concurrent request was inserting, in case that request failed.
        while !waiting.is_empty() {
            waiting = self.round(origin, waiting, charge, &mut outcomes).await;
        }
        if origin == Origin::Client {
            self.journal_known(&mut outcomes).await;
        }
        for refusal in outcomes.iter().filter_map(|outcome| outcome.as_ref().err()) {
            let reason = match refusal {
                Refusal::Pool(error) => error.reason(),
                Refusal::Node(_) => "node",
            };
            self.metrics.pool_refused.inc(&PoolRefusalLabels::new(reason));
        }
        outcomes
    }

    /// Tries all that wait, notes the outcomes other than "held already", and returns those that
    /// somebody else brings at this moment.
    async fn round(
        &self,
        origin: Origin,
        waiting: Vec<Arrival>,
        charge: Charge<'_>,
        outcomes: &mut [Taken],
    ) -> Vec<Arrival> {
        let mut fresh = Vec::with_capacity(waiting.len());
        for arrival in waiting {
            if !self.is_held(arrival.hash).await {
                fresh.push(arrival);
            }
        }
        // On a chain with accounts, the nonce of what is in the chain already tells it.
        if !self.knows_accounts {
            fresh = self.not_included(fresh, outcomes).await;
        }
        if fresh.is_empty() {
            return fresh;
        }
        let arrived = fresh.iter().map(|arrival| Arrived::new(arrival.hash, arrival.raw.clone()));
        let recovered = match self.screen(arrived.collect(), charge).await {
            Ok(recovered) => recovered,
            Err(busy) => {
                refuse(&fresh, &busy.into(), outcomes);
                return Vec::new();
            }
        };
        let (mut checked, mut refused) = (Vec::with_capacity(fresh.len()), Vec::new());
        for (arrival, recovered) in fresh.into_iter().zip(recovered) {
            match recovered {
                Ok(copy) if origin == Origin::Peer => checked.push((arrival, copy.into_copy())),
                Ok(transaction) => checked.push((arrival, transaction)),
                Err(error) if error.is_malformed() => outcomes[arrival.place] = Err(error.into()),
                Err(error) => refused.push((arrival, error)),
            }
        }
        let Placed { new, duplicates, refused: not_inserted, left, journaling } =
            self.insert(origin, checked);
        refused.extend(not_inserted);
        match self.journal_new(&new, journaling).await {
            Ok(()) => self.announce(new, left, outcomes),
            Err(error) => refuse(&new, &unwritten(&error), outcomes),
        }
        for (arrival, error) in &refused {
            outcomes[arrival.place] = Err(error.clone().into());
        }
        if self.knows_accounts && !refused.is_empty() {
            self.forgive_included(refused, outcomes).await;
        }
        duplicates
    }

    /// Writes what is new, if it was marked for that.
    async fn journal_new(
        &self,
        new: &[Arrival],
        journaling: Option<Journaling<'_>>,
    ) -> Result<(), StoreError> {
        let Some(journaling) = journaling.filter(|_| !new.is_empty()) else { return Ok(()) };
        failpoint("ingress-before-journal").await;
        let entries: Vec<_> = new.iter().map(|it| (it.hash, it.raw.clone())).collect();
        let written = self.store.journal_append(&entries).await;
        self.is_journal_unwritable.store(written.is_err(), Ordering::Relaxed);
        written?;
        failpoint("ingress-after-journal").await;
        journaling.succeed();
        Ok(())
    }

    /// Tells of transactions that stay, for which others have `left`.
    fn announce(&self, new: Vec<Arrival>, left: Vec<B256>, outcomes: &mut [Taken]) {
        self.pruner.forget(left);
        if !new.is_empty() {
            self.arrived.notify_waiters();
        }
        for Arrival { place, hash, insert_outcome, .. } in new {
            outcomes[place] = Ok((hash, insert_outcome));
            if self.arrivals.receiver_count() > 0 {
                // The last listener may leave meanwhile.
                let _ = self.arrivals.send(hash);
            }
        }
    }

    /// Of transactions that were just written, those that left the pool meanwhile told the journal too early.
    pub(super) fn forget_gone<'a>(&self, held: &Held, written: impl Iterator<Item = &'a B256>) {
        self.pruner.forget(written.filter(|hash| !held.pool.contains(hash)).copied());
    }

    /// What was here already may be a peer's copy.
    async fn journal_known(&self, outcomes: &mut [Taken]) {
        let known = |outcome: &Taken| match outcome {
            Ok((hash, InsertOutcome::Known)) => Some(*hash),
            _ => None,
        };
        let hashes: Vec<B256> = outcomes.iter().filter_map(known).collect();
        if let Err(error) = self.journal_pooled(&hashes).await {
            let refusal = unwritten(&error);
            for outcome in outcomes.iter_mut().filter(|outcome| known(outcome).is_some()) {
                *outcome = Err(refusal.clone());
            }
        }
    }

    /// Whether the transaction is in the pool to stay; waits for an entry being written.
    async fn is_held(&self, hash: B256) -> bool {
        loop {
            let mut written = {
                let held = self.held.lock();
                match held.journaling.get(&hash) {
                    None => return held.pool.contains(&hash),
                    Some(written) => written.clone(),
                }
            };
            // Nothing is ever sent: this ends when the writer is gone.
            let _ = written.changed().await;
        }
    }

    /// Puts transactions into the pool and marks the new ones of clients as not yet in the journal.
    fn insert(&self, origin: Origin, checked: Vec<(Arrival, PooledTransaction)>) -> Placed<'_> {
        let mut placed = Placed {
            new: Vec::with_capacity(checked.len()),
            duplicates: Vec::new(),
            refused: Vec::new(),
            left: Vec::new(),
            journaling: (origin == Origin::Client).then(|| Journaling::new(self)),
        };
        let (mut evicted, mut replaced) = (0, 0);
        let mut checked = checked.into_iter().peekable();
        while checked.peek().is_some() {
            let mut held = self.held.lock();
            let now = self.started.elapsed();
            for (mut arrival, transaction) in checked.by_ref().take(CHUNK) {
                match held.pool.insert(transaction, now) {
                    Ok(Inserted { kind: InsertKind::Duplicate, .. }) => {
                        placed.duplicates.push(arrival);
                    }
                    Ok(inserted) => {
                        evicted += inserted.evicted.len();
                        replaced += usize::from(matches!(inserted.kind, InsertKind::Replaced(_)));
                        let left = left_for(inserted);
                        if let Some(journaling) = &mut placed.journaling {
                            journaling.add(&mut held, arrival.hash, &left);
                        }
                        placed.left.extend(left.iter().map(|it| it.hash()));
                        arrival.insert_outcome = held.place(arrival.hash);
                        placed.new.push(arrival);
                    }
                    Err(error) => placed.refused.push((arrival, error)),
                }
            }
        }
        self.count_dropped("evicted", evicted);
        self.count_dropped("replaced", replaced);
        placed
    }

    /// Those that are not in the chain.
    async fn not_included(&self, arrivals: Vec<Arrival>, outcomes: &mut [Taken]) -> Vec<Arrival> {
        match self.are_included(&arrivals).await {
            Ok(included) => {
                let fresh = arrivals.into_iter().zip(included).filter(|(_, included)| !included);
                fresh.map(|(arrival, _)| arrival).collect()
            }
            Err(refusal) => {
                refuse(&arrivals, &refusal, outcomes);
                Vec::new()
            }
        }
    }

    /// What the pool refuses because it is in the chain already is a duplicate.
    async fn forgive_included(&self, refused: Vec<(Arrival, PoolError)>, outcomes: &mut [Taken]) {
        let refused: Vec<Arrival> = refused.into_iter().map(|(arrival, _)| arrival).collect();
        match self.are_included(&refused).await {
            Ok(included) => {
                for (arrival, _) in refused.iter().zip(included).filter(|(_, included)| *included) {
                    outcomes[arrival.place] = Ok((arrival.hash, InsertOutcome::Known));
                }
            }
            Err(refusal) => refuse(&refused, &refusal, outcomes),
        }
    }

    async fn are_included(&self, arrivals: &[Arrival]) -> Result<Vec<bool>, Refusal> {
        let hashes: Vec<B256> = arrivals.iter().map(|arrival| arrival.hash).collect();
        self.store.included(&hashes).await.map_err(|error| {
            warn!(%error, "the transaction index cannot be read");
            Refusal::Node("the transaction index cannot be read".into())
        })
    }
}

fn unwritten(error: &StoreError) -> Refusal {
    warn!(%error, "the mempool journal cannot be written");
    Refusal::Node(IngressClosed::JournalUnwritable.to_string())
}

fn refuse(arrivals: &[Arrival], refusal: &Refusal, outcomes: &mut [Taken]) {
    for arrival in arrivals {
        outcomes[arrival.place] = Err(refusal.clone());
    }
}

/// What an insertion moved out.
fn left_for(inserted: Inserted) -> Vec<Arc<PooledTransaction>> {
    let mut left = inserted.evicted;
    if let InsertKind::Replaced(old) = inserted.kind {
        left.push(old);
    }
    left
}
