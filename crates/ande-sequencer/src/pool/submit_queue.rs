//! Clients bring transactions one by one; they are taken in lists.
//!
//! Whatever comes while earlier ones are being taken makes the next list, so a node that has nothing
//! to do takes each at once, and a busy one pays for what a list costs once.

use std::sync::{Arc, Weak};

use alloy_primitives::{B256, Bytes};
use ande_consensus::SubmitError;
use tokio::sync::{Semaphore, mpsc, oneshot};

use super::{TransactionPool, admission::Taken};
use crate::network::{Gossip, hinted};

/// Transactions that may wait to be taken; their clients wait with them.
const QUEUE: usize = 1024;
/// Most transactions in a list: the last one waits for all of them.
const LONGEST: usize = 256;
/// Lists taken at the same time, so that one can be in the journal while the next is recovered.
const LISTS: usize = 4;

/// A transaction and who wants to know what became of it.
type Waiting = (Bytes, oneshot::Sender<Taken>);

/// Where clients' transactions are taken and then passed on to all validators.
#[derive(Debug)]
pub(crate) struct SubmitQueue(mpsc::Sender<Waiting>);

impl SubmitQueue {
    /// Takes transactions into the pool until this or the pool is dropped.
    pub(crate) fn spawn(pool: &Arc<TransactionPool>, gossip: Gossip) -> Self {
        let (queue, waiting) = mpsc::channel(QUEUE);
        tokio::spawn(take_lists(Arc::downgrade(pool), gossip, waiting));
        Self(queue)
    }

    /// Takes a transaction and makes it durable; also when nobody waits for the answer any more.
    ///
    /// # Errors
    /// [`SubmitError`] with geth's texts.
    pub(crate) async fn submit(&self, raw: Bytes) -> Result<B256, SubmitError> {
        let unanswered = || SubmitError::Unavailable("the transaction was not handled".into());
        let (reply, taken) = oneshot::channel();
        self.0.send((raw, reply)).await.map_err(|_| unanswered())?;
        let (hash, _) = taken.await.map_err(|_| unanswered())??;
        Ok(hash)
    }
}

async fn take_lists(
    pool: Weak<TransactionPool>,
    gossip: Gossip,
    mut waiting: mpsc::Receiver<Waiting>,
) {
    let slots = Arc::new(Semaphore::new(LISTS));
    // First a free slot: while there is none, the next list grows.
    while let Ok(slot) = slots.clone().acquire_owned().await {
        let mut list = Vec::new();
        if waiting.recv_many(&mut list, LONGEST).await == 0 {
            return;
        }
        let Some(pool) = pool.upgrade() else { return };
        let gossip = gossip.clone();
        tokio::spawn(async move {
            take_list(&pool, &gossip, list).await;
            drop(slot);
        });
    }
}

async fn take_list(pool: &TransactionPool, gossip: &Gossip, list: Vec<Waiting>) {
    let (raws, replies): (Vec<Bytes>, Vec<_>) = list.into_iter().unzip();
    let taken = pool.take(raws).await;
    for (transaction, is_next) in pool.pass_on(taken.iter().flatten()) {
        gossip.push(hinted::join(&transaction), is_next);
    }
    for (reply, taken) in replies.into_iter().zip(taken) {
        // The client may be gone.
        let _ = reply.send(taken);
    }
}
