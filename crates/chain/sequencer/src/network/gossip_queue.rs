//! Transactions that wait to be sent to one peer.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering::Relaxed},
};

use alloy_primitives::Bytes;
use tokio::sync::mpsc;

/// Transactions that may wait, and their bytes: as many as a pool has unless it is told otherwise.
pub(super) const QUEUE: usize = 20_000;
pub(super) const QUEUE_BYTES: usize = 64 << 20;
/// Most transactions in one request.
pub(super) const BATCH: usize = 512;
/// Bytes after which a request is sent.
const BATCH_BYTES: usize = 128 << 10;

pub(super) struct Sender {
    queue: mpsc::Sender<Bytes>,
    bytes: Arc<AtomicUsize>,
}

pub(super) struct Receiver {
    queue: mpsc::Receiver<Bytes>,
    bytes: Arc<AtomicUsize>,
}

pub(super) fn channel() -> (Sender, Receiver) {
    let ((sender, receiver), bytes) = (mpsc::channel(QUEUE), Arc::<AtomicUsize>::default());
    (Sender { queue: sender, bytes: bytes.clone() }, Receiver { queue: receiver, bytes })
}

impl Sender {
    /// Whether one more would miss the next request.
    pub(super) fn fills_a_request(&self) -> bool {
        QUEUE - self.queue.capacity() >= BATCH || self.bytes.load(Relaxed) >= BATCH_BYTES
    }

    /// False when there is no room.
    pub(super) fn push(&self, raw: &Bytes) -> bool {
        let fits = self.bytes.load(Relaxed) + raw.len() <= QUEUE_BYTES;
        let (true, Ok(place)) = (fits, self.queue.try_reserve()) else { return false };
        self.bytes.fetch_add(raw.len(), Relaxed);
        place.send(raw.clone());
        true
    }
}

impl Receiver {
    /// The next batch, when it is full or `due`; empty when the queue is closed.
    pub(super) async fn gather(&mut self, due: impl Future<Output = ()>) -> Vec<Bytes> {
        let Some(first) = self.queue.recv().await else { return Vec::new() };
        let mut bytes = first.len();
        let mut batch = vec![first];
        tokio::pin!(due);
        while batch.len() < BATCH && bytes < BATCH_BYTES {
            let next = match self.queue.try_recv() {
                Ok(raw) => Some(raw),
                Err(_) => tokio::select! {
                    next = self.queue.recv() => next,
                    () = &mut due => None,
                },
            };
            let Some(raw) = next else { break };
            bytes += raw.len();
            batch.push(raw);
        }
        self.bytes.fetch_sub(bytes, Relaxed);
        batch
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    const DEADLINE: Duration = Duration::from_secs(30);
    const SMALL: Bytes = Bytes::from_static(b"small");

    #[test]
    fn a_request_is_filled_by_count_or_by_bytes() {
        for (count, bytes) in [(BATCH, 1), (4, BATCH_BYTES / 4)] {
            let (sender, _receiver) = channel();
            for _ in 0..count {
                assert!(!sender.fills_a_request() && sender.push(&vec![0; bytes].into()));
            }
            assert!(sender.fills_a_request());
        }
    }

    #[tokio::test]
    async fn a_batch_gathers_until_it_is_due_or_full() {
        let (queue, mut incoming) = channel();
        assert!(queue.push(&SMALL));
        assert_eq!(incoming.gather(async {}).await, [SMALL]);

        assert!(queue.push(&SMALL));
        let mut gathering = std::pin::pin!(incoming.gather(std::future::pending()));
        assert!(futures::poll!(&mut gathering).is_pending());
        assert!((0..BATCH).all(|_| queue.push(&SMALL)));
        assert_eq!(tokio::time::timeout(DEADLINE, gathering).await.unwrap().len(), BATCH);
    }

    #[tokio::test]
    async fn a_peer_that_takes_nothing_holds_only_so_many_bytes() {
        let ((queue, mut incoming), large) = (channel(), Bytes::from(vec![0; 128 << 10]));
        let fill = || (0..QUEUE).filter(|_| queue.push(&large)).count();
        assert_eq!(fill(), QUEUE_BYTES / large.len());
        assert_eq!(incoming.gather(async {}).await.len(), fill());
    }
}
