//! Groups clients' transactions into lists for admission.
//!
//! Transactions that arrive while earlier ones are being admitted form the next list. An idle node
//! therefore admits each transaction at once, and a busy node pays the fixed costs once per list.

use std::sync::{Arc, Weak};

use alloy_primitives::{B256, Bytes};
use ande_consensus_api::SubmitError;
use ande_txpool::is_set_code;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};

use super::{TransactionPool, admission::Taken};
use crate::network::Gossip;

/// Total [`weight`] of the transactions that may wait to be taken; their clients wait with them.
const QUEUE: usize = 1024;
/// The [`weight`] at which a list is full: its last transaction waits for all the others.
const LONGEST: usize = 256;
/// Lists taken at the same time, so that one can be in the journal while the next is recovered.
const LISTS: usize = 4;
/// Size of the shortest EIP-7702 authorization that costs a recovery.
const MIN_AUTHORIZATION_BYTES: usize = 27;

/// An upper bound on the recoveries for a transaction, known without decoding it, and capped at one full list.
fn weight(raw: &Bytes) -> usize {
    if is_set_code(raw) { (1 + raw.len() / MIN_AUTHORIZATION_BYTES).min(LONGEST) } else { 1 }
}

/// Takes the next transactions up to a weight of [`LONGEST`]. Returns them with their weight.
fn next_list(raws: &mut impl Iterator<Item = Bytes>) -> (Vec<Bytes>, usize) {
    let (mut list, mut total) = (Vec::new(), 0);
    while total < LONGEST
        && let Some(raw) = raws.next()
    {
        total += weight(&raw);
        list.push(raw);
    }
    (list, total)
}

/// Transactions, and who wants to know what became of them.
type Submission = (Vec<Bytes>, oneshot::Sender<Vec<Taken>>);
/// With their places in the queue.
type Waiting = (Submission, OwnedSemaphorePermit);

/// Where clients' transactions are taken and then passed on to all validators.
#[derive(Debug)]
pub(crate) struct SubmitQueue {
    queue: mpsc::UnboundedSender<Waiting>,
    places: Arc<Semaphore>,
}

impl SubmitQueue {
    /// Takes transactions into the pool until this or the pool is dropped.
    pub(crate) fn spawn(pool: &Arc<TransactionPool>, gossip: Gossip) -> Self {
        let (queue, waiting) = mpsc::unbounded_channel();
        tokio::spawn(take_lists(Arc::downgrade(pool), gossip, waiting));
        Self { queue, places: Arc::new(Semaphore::new(QUEUE)) }
    }

    /// Takes transactions and makes them durable; those in the queue also when nobody waits for the answer any more. One
    /// outcome for each, in order, with geth's texts.
    pub(crate) async fn submit(
        &self,
        mut raws: impl ExactSizeIterator<Item = Bytes>,
    ) -> Vec<Result<B256, SubmitError>> {
        let count = raws.len();
        let mut outcomes = Vec::with_capacity(count);
        while raws.len() > 0
            && let Some(taken) = self.submit_some(next_list(&mut raws)).await
        {
            outcomes.extend(taken.into_iter().map(|taken| Ok(taken?.0)));
        }
        outcomes.resize_with(count, || {
            Err(SubmitError::Unavailable("the transaction was not handled".into()))
        });
        outcomes
    }

    async fn submit_some(&self, (raws, weight): (Vec<Bytes>, usize)) -> Option<Vec<Taken>> {
        let places = self.places.clone().acquire_many_owned(weight as u32).await.ok()?;
        let (reply, taken) = oneshot::channel();
        self.queue.send(((raws, reply), places)).ok()?;
        taken.await.ok()
    }
}

async fn take_lists(
    pool: Weak<TransactionPool>,
    gossip: Gossip,
    mut waiting: mpsc::UnboundedReceiver<Waiting>,
) {
    let slots = Arc::new(Semaphore::new(LISTS));
    // First a free slot: while there is none, the next list grows.
    while let Ok(slot) = slots.clone().acquire_owned().await {
        let Some((first, places)) = waiting.recv().await else { return };
        let (mut length, mut list) = (places.num_permits(), vec![first]);
        drop(places);
        while length < LONGEST
            && let Ok((next, places)) = waiting.try_recv()
        {
            length += places.num_permits();
            list.push(next);
        }
        let Some(pool) = pool.upgrade() else { return };
        let gossip = gossip.clone();
        tokio::spawn(async move {
            take_list(&pool, &gossip, list).await;
            drop(slot);
        });
    }
}

async fn take_list(pool: &TransactionPool, gossip: &Gossip, list: Vec<Submission>) {
    let (mut raws, mut replies) = (Vec::new(), Vec::new());
    for (some, reply) in list {
        replies.push((some.len(), reply));
        raws.extend(some);
    }
    let taken = pool.take(raws).await;
    let due = pool.pass_on(taken.iter().flatten());
    if gossip.peers() > 0 {
        for (transaction, is_next) in due {
            gossip.push(transaction.raw().clone(), is_next);
        }
    }
    let mut taken = taken.into_iter();
    for (count, reply) in replies {
        // The client may be gone.
        let _ = reply.send(taken.by_ref().take(count).collect());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_holds_fewer_transactions_when_they_may_have_authorizations() {
        let taken = |kind: u8, bytes: usize| {
            next_list(&mut std::iter::repeat(Bytes::from(vec![kind; bytes]))).0.len()
        };
        assert_eq!(taken(2, 63 * MIN_AUTHORIZATION_BYTES), LONGEST);
        assert_eq!(taken(4, 63 * MIN_AUTHORIZATION_BYTES), LONGEST / 64);
        assert_eq!(taken(4, 128 << 10), 1);
    }
}
