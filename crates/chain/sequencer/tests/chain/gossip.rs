//! Two nodes that pass transactions on to each other.

use std::{collections::BTreeSet, ops::Range, sync::Arc, time::Duration};

use alloy_primitives::{Address, Bytes};
use ande_consensus_api::TransactionIngress as _;
use ande_net::peer::{
    CheckpointRequest, Hello, PeerAuth, PeerClient, PeerHandler, PeerRefusal, PeerTarget,
    PeerTimeouts, router,
};
use ande_primitives::{NodeId, NodeKey, Signature};
use ande_sequencer::{Gossip, GossipPace, Ingress};
use ande_txpool::PoolLimits;
use async_trait::async_trait;
use tokio::{net::TcpListener, sync::watch};
use tokio_util::sync::CancellationToken;

use crate::fixture::{Admit as _, L2_CHAIN, Node, wallet};

/// Each node gets half of them, fewer than a sender may have behind a gap.
const NONCES: u64 = 120;
/// Less than it takes to send them one by one, with a look each second.
const DEADLINE: Duration = Duration::from_secs(60);

struct Service(Arc<Ingress>);

#[async_trait]
impl PeerHandler for Service {
    async fn hello(&self) -> Hello {
        panic!("nobody asks")
    }

    async fn transactions(&self, from: NodeId, list: Vec<Bytes>) -> Result<(), PeerRefusal> {
        self.0.submit_from(from, list.into_iter().map(|raw| raw.0).collect()).await;
        Ok(())
    }

    async fn checkpoint(&self, _: NodeId, _: CheckpointRequest) -> Result<Signature, PeerRefusal> {
        panic!("nobody asks")
    }
}

/// Has a node serve the other one, and send to it.
fn connect(
    node: &Node,
    key: NodeKey,
    listener: TcpListener,
    other: PeerTarget,
) -> (Arc<Ingress>, impl Sized + use<>) {
    let (allowing, allowed) = watch::channel(Arc::new([other.node_id].into()));
    let (targeting, targets) = watch::channel(vec![other]);
    let client = PeerClient::new(key.clone(), L2_CHAIN, PeerTimeouts::default()).unwrap();
    let stop = CancellationToken::new();
    let gossip = Gossip::spawn(
        Arc::new(client),
        targets,
        GossipPace::default(),
        &node.metrics,
        stop.clone(),
    );
    let ingress = Arc::new(Ingress::new(node.pool.clone(), gossip));
    tokio::spawn(ingress.clone().regossip(Duration::ZERO.into(), stop.clone()));
    let app = router(PeerAuth::new(key, L2_CHAIN, allowed), Arc::new(Service(ingress.clone())));
    tokio::spawn(async move { axum::serve(listener, app).await });
    (ingress, (allowing, targeting, stop.drop_guard()))
}

async fn connect_both(nodes: &[Node; 2]) -> [(Arc<Ingress>, impl Sized + use<>); 2] {
    let listen = async |seed| {
        let (key, listener) =
            (NodeKey::from_seed(&[seed; 32]), TcpListener::bind("127.0.0.1:0").await.unwrap());
        let url = format!("http://{}", listener.local_addr().unwrap());
        (PeerTarget::new(key.id(), &url).unwrap(), key, listener)
    };
    let (first, second) = (listen(1).await, listen(2).await);
    [
        connect(&nodes[0], first.1, first.2, second.0),
        connect(&nodes[1], second.1, second.2, first.0),
    ]
}

async fn wait_pending(nodes: &[Node; 2], count: usize) {
    let ready = || nodes.each_ref().map(|node| node.pool.status().pending);
    let together = async {
        while ready() != [count; 2] {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    assert!(tokio::time::timeout(DEADLINE, together).await.is_ok(), "{:?} are ready", ready());
}

/// Senders with their transactions, as the pool has them.
fn pooled(node: &Node) -> BTreeSet<(Address, Bytes)> {
    node.pool.content(None).into_iter().map(|entry| (entry.sender, entry.raw.into())).collect()
}

fn signed(senders: Range<u8>) -> BTreeSet<(Address, Bytes)> {
    senders.map(wallet).map(|wallet| (wallet.address(), wallet.tip(0, 1))).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn transactions_of_one_sender_that_were_dealt_to_two_nodes_get_to_both() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let limits = PoolLimits { max_per_sender: NONCES as usize, ..PoolLimits::default() };
    let open = async |node: usize| Node::limited_with_sets(dirs[node].path(), limits.clone()).await;
    let nodes = [open(0).await, open(1).await];
    // Past the ingress, so nobody hears of them.
    for (nonce, node) in (0..NONCES).zip(nodes.iter().cycle()) {
        node.pool.admit(wallet(1).tip(nonce, 1)).await.unwrap();
    }
    let ready = || nodes.each_ref().map(|node| node.pool.status().pending as u64);
    assert_eq!(ready(), [1, 0]);

    let _connected = connect_both(&nodes).await;
    wait_pending(&nodes, NONCES as usize).await;
}

#[tokio::test]
async fn gossiped_transactions_arrive_as_copies_with_their_senders() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let nodes = [Node::with_sets(dirs[0].path()).await, Node::with_sets(dirs[1].path()).await];
    let connected = connect_both(&nodes).await;
    for ((ingress, _), senders) in connected.iter().zip([0..120, 120..240]) {
        let submitted = signed(senders).into_iter().map(|(_, raw)| ingress.submit(raw.0));
        futures::future::try_join_all(submitted).await.unwrap();
    }
    wait_pending(&nodes, 240).await;
    assert_eq!(nodes.each_ref().map(pooled), [signed(0..240), signed(0..240)]);
    for (node, of_other) in nodes.iter().zip([120..240, 0..120]) {
        let copies = node.pool.best_for(node.pool.room_within(usize::MAX), |it| it.is_copy());
        let copies: BTreeSet<_> = copies.iter().map(|it| (it.sender(), it.raw().clone())).collect();
        assert_eq!(copies, signed(of_other));
    }
}
