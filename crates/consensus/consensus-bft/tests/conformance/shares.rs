//! Large blocks of seven validators.

use std::{
    collections::HashMap,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use ande_consensus_api::{
    OrderingEngine,
    conformance::{Cluster, EngineFactory, Member, Options},
};
use ande_consensus_bft::ShareLinks;
use ande_primitives::{NodeId, Round};
use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::mpsc;

use super::Bft;

const ALL: [usize; 7] = [0, 1, 2, 3, 4, 5, 6];
const BLOCK_BYTES: usize = 840 << 10;
const TRANSACTIONS: usize = 7;

/// What becomes of the shares for a node.
#[derive(Clone, Copy, PartialEq)]
enum Relay {
    Honest,
    /// Honest, behind a narrow link of the proposer.
    Slow,
    /// Says that it has them, and passes none on.
    Withholds,
    Unreachable,
    /// Has not announced that it accepts shares.
    Unannounced,
}

#[derive(Default)]
struct Network {
    inboxes: Mutex<HashMap<NodeId, mpsc::Sender<(NodeId, Bytes)>>>,
    relays: Mutex<HashMap<NodeId, Relay>>,
    handed_bytes: AtomicUsize,
}

struct Links(NodeId, Arc<Network>);

#[async_trait]
impl ShareLinks for Links {
    fn takes_shares(&self, node: NodeId) -> bool {
        self.1.relays.lock()[&node] != Relay::Unannounced
    }

    async fn hand_over(&self, node: NodeId, share: Bytes) -> bool {
        let Self(me, network) = self;
        let relay = network.relays.lock()[&node];
        if relay == Relay::Slow {
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
        network.handed_bytes.fetch_add(share.len(), Ordering::Relaxed);
        match relay {
            Relay::Honest | Relay::Slow => {
                network.inboxes.lock()[&node].try_send((*me, share)).is_ok()
            }
            Relay::Withholds => true,
            Relay::Unreachable | Relay::Unannounced => false,
        }
    }
}

struct Factory(Arc<Network>);

impl EngineFactory for Factory {
    fn engine(&self, member: &Member) -> Box<dyn OrderingEngine> {
        let (me, (inbox, handed)) = (member.node_key.id(), mpsc::channel(64));
        self.0.inboxes.lock().insert(me, inbox);
        self.0.relays.lock().insert(me, Relay::Honest);
        Box::new(Bft::of(member).with_shares(Arc::new(Links(me, self.0.clone())), handed))
    }
}

/// After its first block. It knows the set of one window, which has so many heights.
async fn cluster(rotation_interval: u32) -> (Cluster, Arc<Network>) {
    let network = Arc::new(Network::default());
    let options = Options {
        nodes: ALL.len(),
        committees: vec![ALL.to_vec()],
        rotation_interval,
        windows_per_epoch: 1,
        // Without a mesh, and without a round that ends because the machine is slow.
        block_time: Duration::from_secs(2),
        propose_timeout: Duration::from_secs(40),
        busy: false,
        ..Options::four()
    };
    let cluster = Cluster::started(Arc::new(Factory(network.clone())), options);
    let is_connected = |it: &Cluster| ALL.iter().all(|index| it.view(*index).peers.len() == 6);
    cluster.wait_for("all connections", is_connected).await;
    cluster.wait_height(&ALL, 1).await;
    (cluster, network)
}

fn submit_block(cluster: &Cluster, proposer: usize, case: usize) {
    for part in 0..TRANSACTIONS {
        cluster.submit(
            &[proposer],
            &format!("{case} {part} {}", "x".repeat(BLOCK_BYTES / TRANSACTIONS)),
        );
    }
}

async fn is_certified_at_once(cluster: &Cluster, height: u64) {
    cluster.wait_height(&ALL, height).await;
    let commit = cluster.chain(0).all().pop().unwrap();
    assert_eq!(
        (commit.block.transactions.len(), commit.certificate.round),
        (TRANSACTIONS, Round(0))
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn large_blocks_reach_all_in_the_first_round_whatever_a_third_does_with_its_shares() {
    use Relay::{Honest, Slow, Unannounced, Unreachable, Withholds};

    let (mut cluster, network) = cluster(1_000).await;
    let last = || cluster.chain(0).all().pop().unwrap();
    let cases = [
        (vec![Honest], 1.5),
        (vec![Withholds, Withholds], 1.5),
        (vec![Withholds, Withholds, Unreachable], 1.5),
        (vec![Slow; 6], 1.5),
        // The other six are a quorum. Five of them get the shares, of which three give the block.
        (vec![Unannounced], 1.65),
        (vec![Unannounced; 3], 0.0),
    ];
    for (case, (faults, handed_over)) in cases.into_iter().enumerate() {
        let proposer = cluster.index_of(last().block.header.proposer);
        let others = ALL.iter().filter(|index| **index != proposer);
        for (index, relay) in others.zip(faults.into_iter().chain([Honest; 6])) {
            network.relays.lock().insert(cluster.node_id(*index), relay);
        }
        // All at once: the proposer begins with the first.
        let tip = cluster.chain(0).tip().0;
        cluster.chain(proposer).set_paused(true);
        submit_block(&cluster, proposer, case);
        cluster.chain(proposer).set_paused(false);
        is_certified_at_once(&cluster, tip + 1).await;
        let blocks = network.handed_bytes.swap(0, Ordering::Relaxed) as f64 / BLOCK_BYTES as f64;
        let expected = handed_over..handed_over + 0.1;
        assert!(expected.contains(&blocks), "case {case}: {blocks} blocks handed over");
    }
    cluster.stop_all().await;
    cluster.check();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn shares_that_come_before_their_height_are_passed_on_when_it_is_known() {
    let (mut cluster, network) = cluster(2).await;
    let proposer = cluster.scheduled(2);
    // The block needs the shares of the late one.
    let [late, withholding @ ..] = [1, 2, 3].map(|step| (proposer + step) % ALL.len());
    network
        .relays
        .lock()
        .extend(withholding.map(|index| (cluster.node_id(index), Relay::Withholds)));
    submit_block(&cluster, proposer, 0);
    ALL.into_iter()
        .filter(|index| *index != late)
        .for_each(|index| cluster.publish_sets(index, 1..2));
    let inbox = network.inboxes.lock()[&cluster.node_id(late)].clone();
    let has_them = |_: &Cluster| {
        2 * network.handed_bytes.load(Ordering::Relaxed) >= 3 * BLOCK_BYTES
            && inbox.capacity() == inbox.max_capacity()
    };
    cluster.wait_for("the late one to have its shares", has_them).await;
    cluster.publish_sets(late, 1..2);
    is_certified_at_once(&cluster, 2).await;
    cluster.stop_all().await;
    cluster.check();
}
