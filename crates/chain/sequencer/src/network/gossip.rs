//! Pushes transactions to all other validators in small batches.
//!
//! Under overload, thousands of transactions wait for each peer. A sender's next transaction
//! overtakes that backlog, because the next block has space for it if the proposer knows it.

use std::{collections::HashMap, sync::Arc, time::Duration};

use alloy_primitives::Bytes;
use ande_net::peer::{PeerClient, PeerTarget};
use ande_primitives::NodeId;
use ande_util::telemetry::{Counter, Metrics};
use tokio::{
    sync::{Semaphore, mpsc, watch},
    time::Instant,
};
use tokio_util::sync::CancellationToken;
use tracing::debug;

use super::{
    gossip_pace::{GossipPace, LONG, Request},
    gossip_queue::{self, BATCH, QUEUE},
};

/// Concurrent large requests to one peer, so that network latency does not limit throughput.
const IN_FLIGHT: usize = 4;
/// The number of small requests that take the place of a large one. A distant proposer gets many of
/// them within one round trip.
const SMALL_PER_LARGE: u32 = 4;
/// The size from which a request is large even if it has few transactions.
const LARGE_BYTES: usize = 32 << 10;
/// Pause after a failed request.
const RETRY: Duration = Duration::from_millis(200);
/// Requests for one batch before it is given up.
const ATTEMPTS: u32 = 3;

/// Handle to push transactions.
#[derive(Clone, Debug)]
pub struct Gossip {
    queue: mpsc::Sender<Pushed>,
    peers: watch::Receiver<Vec<PeerTarget>>,
    dropped: Counter,
}

/// How transactions get to peers, and what counts those that do not.
#[derive(Clone)]
struct Link {
    client: Arc<PeerClient>,
    peers: watch::Receiver<Vec<PeerTarget>>,
    pace: GossipPace,
    dropped: Counter,
}

#[derive(Debug)]
struct Pushed {
    raw: Bytes,
    next: bool,
}

impl Gossip {
    /// Maximum size of the transactions in the ordinary and the express queue of a peer, in bytes.
    /// The queues of all peers share the bytes of a transaction.
    pub const MEMORY: usize = 2 * gossip_queue::QUEUE_BYTES;

    /// Starts the workers, which follow the peer list until `shutdown`.
    #[must_use]
    pub fn spawn(
        client: Arc<PeerClient>,
        peers: watch::Receiver<Vec<PeerTarget>>,
        pace: GossipPace,
        metrics: &Metrics,
        shutdown: CancellationToken,
    ) -> Self {
        let ((queue, incoming), dropped) = (mpsc::channel(QUEUE), metrics.gossip_dropped.clone());
        tokio::spawn(dispatch(
            Link { client, peers: peers.clone(), pace, dropped: dropped.clone() },
            incoming,
            shutdown,
        ));
        Self { queue, peers, dropped }
    }

    /// How many nodes get what is pushed.
    pub(crate) fn peers(&self) -> usize {
        self.peers.borrow().len()
    }

    /// Queues a transaction for all peers; the `next` one of its sender overtakes others.
    /// Drops it when the queue is full: it stays in the pool and is sent again later.
    pub fn push(&self, raw: Bytes, next: bool) {
        if self.queue.try_send(Pushed { raw, next }).is_err() {
            self.dropped.inc();
        }
    }
}

/// What waits for one peer.
struct Worker {
    target: PeerTarget,
    queue: gossip_queue::Sender,
    /// For those that overtake.
    express: gossip_queue::Sender,
    dropped: Counter,
    stop: CancellationToken,
}

impl Worker {
    /// Queues a transaction; a full queue loses it to the periodic second sending.
    fn offer(&self, Pushed { raw, next }: &Pushed) {
        let queue = if *next && self.queue.fills_a_request() { &self.express } else { &self.queue };
        if !queue.push(raw) {
            self.dropped.inc();
        }
    }
}

async fn dispatch(link: Link, mut incoming: mpsc::Receiver<Pushed>, shutdown: CancellationToken) {
    let mut peers = link.peers.clone();
    let mut workers: HashMap<NodeId, Worker> = HashMap::new();
    loop {
        let targets = peers.borrow_and_update().clone();
        workers.retain(|_, worker| {
            let kept = targets.contains(&worker.target);
            if !kept {
                worker.stop.cancel();
            }
            kept
        });
        for target in targets {
            workers.entry(target.node_id).or_insert_with(|| start_worker(&link, target));
        }
        loop {
            let mut list = Vec::new();
            tokio::select! {
                () = shutdown.cancelled() => {
                    // Dropping the queues lets every worker send what it still has.
                    while let Ok(pushed) = incoming.try_recv() {
                        workers.values().for_each(|worker| worker.offer(&pushed));
                    }
                    return;
                }
                changed = peers.changed() => {
                    if changed.is_err() {
                        return;
                    }
                    break;
                }
                count = incoming.recv_many(&mut list, BATCH) => {
                    if count == 0 {
                        return;
                    }
                    for worker in workers.values() {
                        list.iter().for_each(|pushed| worker.offer(pushed));
                    }
                }
            }
        }
    }
}

fn start_worker(link: &Link, target: PeerTarget) -> Worker {
    let stop = CancellationToken::new();
    let start = || {
        let (queue, incoming) = gossip_queue::channel();
        tokio::spawn(send_all(link.clone(), target.clone(), incoming, stop.clone()));
        queue
    };
    let (queue, express) = (start(), start());
    Worker { target, queue, express, dropped: link.dropped.clone(), stop }
}

async fn send_all(
    link: Link,
    target: PeerTarget,
    mut incoming: gossip_queue::Receiver,
    stop: CancellationToken,
) {
    let slots = Arc::new(Semaphore::new(IN_FLIGHT * SMALL_PER_LARGE as usize));
    let mut last = None;
    loop {
        let peers = link.peers.borrow().len();
        // First a free slot: while there is none, the next batch grows.
        let next = async {
            let mut slot = slots.clone().acquire_many_owned(SMALL_PER_LARGE).await.ok();
            let batch = incoming.gather(link.pace.due(target.node_id, last, peers)).await;
            if !is_large(&batch) {
                slot = slot.and_then(|mut slot| slot.split(1));
            }
            (slot, batch)
        };
        let (slot, batch) = tokio::select! {
            () = stop.cancelled() => return,
            next = next => next,
        };
        if batch.is_empty() {
            return;
        }
        let transactions = batch.len();
        let (link, target, stop) = (link.clone(), target.clone(), stop.clone());
        let answer = tokio::spawn(async move {
            tokio::select! {
                () = stop.cancelled() => {}
                () = send(&link, &target, &batch) => {}
            }
            drop(slot);
        });
        last = Some(Request { sent: Instant::now(), transactions, answer });
    }
}

fn is_large(batch: &[Bytes]) -> bool {
    batch.len() >= LONG || batch.iter().map(|raw| raw.len()).sum::<usize>() >= LARGE_BYTES
}

async fn send(link: &Link, target: &PeerTarget, batch: &[Bytes]) {
    for attempt in 1..=ATTEMPTS {
        match link.client.send_transactions(target, batch).await {
            Ok(()) => return,
            Err(error) => debug!(peer = %target.node_id, attempt, %error, "gossip failed"),
        }
        tokio::time::sleep(RETRY).await;
    }
    link.dropped.inc_by(batch.len() as u64);
}

#[cfg(test)]
mod tests {
    use ande_net::peer::{
        CheckpointRequest, Hello, PeerAuth, PeerHandler, PeerRefusal, PeerTimeouts, router,
    };
    use ande_primitives::{Height, NodeKey, Signature};
    use async_trait::async_trait;
    use tokio::sync::Notify;

    use super::*;

    const CHAIN: u64 = 6174;
    const DEADLINE: Duration = Duration::from_secs(30);
    const NEXT: Bytes = Bytes::from_static(b"next");

    /// A validator that never gets done with a list, unless it is only the next one of a sender.
    #[derive(Default)]
    struct Busy(Notify);

    #[async_trait]
    impl PeerHandler for Busy {
        async fn hello(&self) -> Hello {
            Hello {
                forks: Default::default(),
                forced: 0,
                reports: Vec::new(),
                votes_from: Height(0),
                takes_shares: false,
                time_ms: 0,
                clock_differs: false,
                era: Default::default(),
                node_id: NodeKey::from_seed(&[1; 32]).id(),
                name: "busy".into(),
                signer: None,
                p2p_address: String::new(),
                version: String::new(),
                l2_chain_id: CHAIN,
                height: Height(0),
            }
        }

        async fn transactions(&self, _from: NodeId, list: Vec<Bytes>) -> Result<(), PeerRefusal> {
            if list != [NEXT] {
                std::future::pending::<()>().await;
            }
            self.0.notify_one();
            Ok(())
        }

        async fn checkpoint(
            &self,
            _from: NodeId,
            _request: CheckpointRequest,
        ) -> Result<Signature, PeerRefusal> {
            Err(PeerRefusal::Invalid("none".into()))
        }
    }

    #[tokio::test]
    async fn what_a_peer_does_not_take_is_counted() {
        let key = NodeKey::from_seed(&[1; 32]);
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let target =
            PeerTarget::new(key.id(), &format!("http://{}", listener.local_addr().unwrap()));
        tokio::spawn(async move { axum::serve(listener, axum::Router::new()).await });
        let client = Arc::new(PeerClient::new(key, CHAIN, PeerTimeouts::default()).unwrap());
        let ((_targeting, targets), metrics) =
            (watch::channel(vec![target.unwrap()]), Metrics::new());
        let gossip = Gossip::spawn(
            client,
            targets,
            GossipPace::default(),
            &metrics,
            CancellationToken::new(),
        );
        (0..3).for_each(|_| gossip.push(NEXT, false));
        let counted = async {
            while metrics.gossip_dropped.get() != 3 {
                tokio::time::sleep(RETRY).await;
            }
        };
        assert!(tokio::time::timeout(DEADLINE, counted).await.is_ok());
    }

    #[tokio::test]
    async fn the_next_one_of_a_sender_overtakes_the_backlog_of_others() {
        let (server, client) = (NodeKey::from_seed(&[1; 32]), NodeKey::from_seed(&[2; 32]));
        let (_allowing, allowed) = watch::channel(Arc::new([client.id()].into()));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let target = PeerTarget::new(server.id(), &url).unwrap();
        let busy = Arc::new(Busy::default());
        let app = router(PeerAuth::new(server, CHAIN, allowed), busy.clone());
        tokio::spawn(async move { axum::serve(listener, app).await });

        // No request may end before the test does: that would let the backlog go on.
        let timeouts = PeerTimeouts { request: 2 * DEADLINE, ..PeerTimeouts::default() };
        let client = PeerClient::new(client, CHAIN, timeouts).unwrap();
        let (_targeting, targets) = watch::channel(vec![target]);
        let gossip = Gossip::spawn(
            Arc::new(client),
            targets,
            GossipPace::default(),
            &Metrics::new(),
            CancellationToken::new(),
        );
        // More than all requests at the same time can carry.
        for number in 0..(IN_FLIGHT + 1) * BATCH {
            gossip.push(Bytes::copy_from_slice(&number.to_be_bytes()), false);
        }
        gossip.push(NEXT, true);
        let taken = tokio::time::timeout(DEADLINE, busy.0.notified()).await;
        assert!(taken.is_ok(), "it waits behind the others");
    }
}
