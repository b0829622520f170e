//! Where transactions enter: admission, journal, then gossip to every validator.

use std::{
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};

use alloy_primitives::{Address, B256};
use ande_consensus_api::{
    IngressClosed, ListIngress, PoolStatus, PooledEntry, SubmitError, TransactionIngress,
};
use ande_l1::L1View;
use ande_primitives::NodeId;
use ande_util::clock::Scheduled;
use async_trait::async_trait;
use bytes::Bytes;
use tokio::sync::{broadcast, watch};
use tokio_util::sync::CancellationToken;

use super::{
    TransactionPool,
    admission::{InsertOutcome, Refusal, Taken},
    inclusion::Inclusion,
    submit_queue::SubmitQueue,
};
use crate::network::{Gossip, GossipOutcome, PeerQuotas, Regossip};

/// Time between two looks for what the other validators lack.
const REGOSSIP_INTERVAL: Duration = Duration::from_secs(1);

/// Transactions of a peer taken together. What they cost it is known after that.
const AT_ONCE: usize = 512;

/// Takes signed transactions from clients and peers.
#[derive(Debug)]
pub struct Ingress {
    pool: Arc<TransactionPool>,
    gossip: Gossip,
    submissions: SubmitQueue,
    quotas: PeerQuotas,
    inclusion: Option<Inclusion>,
}

impl Ingress {
    /// Over a pool, gossiping what clients bring. Belongs into a runtime.
    #[must_use]
    pub fn new(pool: Arc<TransactionPool>, gossip: Gossip) -> Self {
        let submissions = SubmitQueue::spawn(&pool, gossip.clone());
        Self { pool, gossip, submissions, quotas: PeerQuotas::default(), inclusion: None }
    }

    /// Refuses transactions of clients that would not be in the chain to stay: while the node `me` is no
    /// registered validator's, and when no batch was accepted for longer than `limit`.
    #[must_use]
    pub fn refusing(mut self, me: NodeId, limit: Duration, l1: watch::Receiver<L1View>) -> Self {
        self.inclusion = Some(Inclusion { l1, me, limit });
        self
    }

    /// Sends transactions whose turn has come near, until `shutdown`. Those that a block should have
    /// taken by now are sent again: the others may have restarted or been unreachable.
    pub async fn regossip(
        self: Arc<Self>,
        block_time: Scheduled<Duration>,
        shutdown: CancellationToken,
    ) {
        let (mut regossip, mut since) = (Regossip::new(rand::random()), Instant::now());
        let mut seen = self.pool.store.latest();
        loop {
            tokio::select! {
                () = shutdown.cancelled() => return,
                () = tokio::time::sleep(REGOSSIP_INTERVAL) => {}
            }
            for raw in self.pool.due_for_gossip() {
                self.gossip.push(raw, false);
            }
            let latest = self.pool.store.latest();
            if !Regossip::is_due(block_time.now(), since.elapsed(), latest.0.saturating_sub(seen.0))
            {
                continue;
            }
            for raw in self.pool.due_again(&mut regossip, self.gossip.peers()) {
                self.gossip.push(raw, false);
            }
            (since, seen) = (Instant::now(), latest);
        }
    }
}

#[async_trait]
impl ListIngress for Ingress {
    async fn submit_all(&self, raws: Vec<Bytes>) -> Vec<Result<B256, SubmitError>> {
        if let Some(reason) = self.inclusion.as_ref().and_then(Inclusion::refusal) {
            return vec![Err(SubmitError::Unavailable(reason)); raws.len()];
        }
        self.submissions.submit(raws.into_iter().map(Into::into)).await
    }
}

#[async_trait]
impl TransactionIngress for Ingress {
    async fn submit(&self, raw: Bytes) -> Result<B256, SubmitError> {
        self.submit_all(vec![raw]).await.swap_remove(0)
    }

    fn closed(&self) -> Option<IngressClosed> {
        let is_unwritable = self.pool.is_journal_unwritable.load(Ordering::Relaxed);
        let unwritable = is_unwritable.then_some(IngressClosed::JournalUnwritable);
        self.inclusion.as_ref().and_then(Inclusion::closed).or(unwritable)
    }

    fn lists(&self) -> Option<&dyn ListIngress> {
        Some(self)
    }

    async fn submit_from(&self, peer: NodeId, raws: Vec<Bytes>) -> Vec<Result<B256, SubmitError>> {
        let mut outcomes = Vec::with_capacity(raws.len());
        for chunk in raws.chunks(AT_ONCE) {
            let allowed = &chunk[..self.quotas.reserve(peer, chunk.len(), Instant::now())];
            let list = allowed.iter().cloned().map(Into::into).collect();
            let charge = |count| self.quotas.charge_authorizations(peer, count);
            let taken = self.pool.take_copies(list, &charge).await;
            self.quotas.settle(peer, taken.iter().map(gossip_outcome));
            outcomes.extend(taken.into_iter().map(|taken| match taken {
                Ok((hash, _)) => Ok(hash),
                Err(Refusal::Node(reason)) => Err(SubmitError::Unavailable(reason)),
                // Whatever rule it is, sending the whole batch again at once does not help: while
                // the transaction is pending elsewhere, it comes again by itself.
                Err(Refusal::Pool(error)) => Err(SubmitError::Rejected(error.to_string())),
            }));
            if allowed.len() < chunk.len() {
                break;
            }
        }
        outcomes.resize_with(raws.len(), || {
            Err(SubmitError::Unavailable("too many transactions from this peer".into()))
        });
        outcomes
    }

    fn pending(&self, hash: B256) -> Option<Bytes> {
        self.pool.get(hash).map(|raw| raw.0)
    }

    fn status(&self) -> PoolStatus {
        self.pool.status()
    }

    fn content(&self, sender: Option<Address>) -> Vec<PooledEntry> {
        self.pool.content(sender)
    }

    fn next_nonce(&self, sender: Address, nonce: u64) -> u64 {
        self.pool.next_nonce(sender, nonce)
    }

    fn arrivals(&self) -> Option<broadcast::Receiver<B256>> {
        Some(self.pool.arrivals())
    }
}

/// What a peer's transaction turned out to be.
const fn gossip_outcome(taken: &Taken) -> GossipOutcome {
    match taken {
        Ok((_, InsertOutcome::Known)) => GossipOutcome::Duplicate,
        Err(Refusal::Pool(error)) if error.is_malformed() => GossipOutcome::Malformed,
        _ => GossipOutcome::New,
    }
}
