//! Two nodes that pass transactions on to each other.

use std::{collections::BTreeSet, ops::Range, sync::Arc, time::Duration};

use alloy_primitives::{Address, Bytes, keccak256};
use ande_consensus_api::TransactionIngress as _;
use ande_ecdsa::{Hint, recover_with_hints};
use ande_peer::{
    CheckpointRequest, Hello, PeerAuth, PeerClient, PeerHandler, PeerRefusal, PeerTarget,
    PeerTimeouts, router,
};
use ande_primitives::{Height, NodeId, NodeKey, Signature};
use ande_sequencer::{Gossip, GossipPace, Ingress};
use ande_txpool::{PoolLimits, UnrecoveredTransaction};
use async_trait::async_trait;
use serde_json::json;
use tokio::{net::TcpListener, sync::watch};
use tokio_util::sync::CancellationToken;

use crate::fixture::{Admit as _, L2_CHAIN, Node, ingress_of, wallet};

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
    takes_hints: bool,
) -> (Arc<Ingress>, impl Sized + use<>) {
    // As the first release greets.
    let mut hello = json!({
        "nodeId": other.node_id, "name": "", "p2pAddress": "", "version": "", "l2ChainId": L2_CHAIN, "height": Height(0),
    });
    if takes_hints {
        hello["takesHints"] = true.into();
    }
    let (_, book) =
        watch::channel([(other.node_id, serde_json::from_value(hello).unwrap())].into());
    let (allowing, allowed) = watch::channel(Arc::new([other.node_id].into()));
    let (targeting, targets) = watch::channel(vec![other]);
    let client = PeerClient::new(key.clone(), L2_CHAIN, PeerTimeouts::default()).unwrap();
    let stop = CancellationToken::new();
    let gossip = Gossip::spawn(
        Arc::new(client),
        targets,
        book,
        GossipPace::default(),
        &node.metrics,
        stop.clone(),
    );
    let ingress = Arc::new(Ingress::new(node.pool.clone(), gossip));
    tokio::spawn(ingress.clone().regossip(Duration::ZERO, stop.clone()));
    let app = router(PeerAuth::new(key, L2_CHAIN, allowed), Arc::new(Service(ingress.clone())));
    tokio::spawn(async move { axum::serve(listener, app).await });
    (ingress, (allowing, targeting, stop.drop_guard()))
}

/// Each node has told the other whether it takes hints.
async fn connect_both(
    nodes: &[Node; 2],
    take_hints: [bool; 2],
) -> [(Arc<Ingress>, impl Sized + use<>); 2] {
    let listen = async |seed| {
        let (key, listener) =
            (NodeKey::from_seed(&[seed; 32]), TcpListener::bind("127.0.0.1:0").await.unwrap());
        let url = format!("http://{}", listener.local_addr().unwrap());
        (PeerTarget::new(key.id(), &url).unwrap(), key, listener)
    };
    let (first, second) = (listen(1).await, listen(2).await);
    [
        connect(&nodes[0], first.1, first.2, second.0, take_hints[1]),
        connect(&nodes[1], second.1, second.2, first.0, take_hints[0]),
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

    let _connected = connect_both(&nodes, [false; 2]).await;
    wait_pending(&nodes, NONCES as usize).await;
}

/// On one thread, so that all transactions wait before the first is taken.
#[tokio::test]
async fn only_a_node_that_takes_hints_gets_them_and_both_find_the_same_signers() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let nodes = [Node::with_hints(dirs[0].path()).await, Node::with_hints(dirs[1].path()).await];
    let connected = connect_both(&nodes, [false, true]).await;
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
    let has_confirmed = nodes.map(|node| node.metrics.gossip_confirmed.get() > 0);
    assert_eq!(has_confirmed, [false, Hint::is_supported()]);
}

/// Each node believes that the other takes hints, so the node with hints sends them.
#[tokio::test]
async fn a_node_with_hints_off_neither_sends_nor_uses_them_and_accepts_hinted_transactions() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let nodes = [Node::with_sets(dirs[0].path()).await, Node::with_hints(dirs[1].path()).await];
    let connected = connect_both(&nodes, [true; 2]).await;
    for ((ingress, _), senders) in connected.iter().zip([0..120, 120..240]) {
        let submitted = signed(senders).into_iter().map(|(_, raw)| ingress.submit(raw.0));
        futures::future::try_join_all(submitted).await.unwrap();
    }
    wait_pending(&nodes, 240).await;
    assert_eq!(nodes.each_ref().map(pooled), [signed(0..240), signed(0..240)]);
    assert_eq!(nodes.map(|node| node.metrics.gossip_confirmed.get()), [0, 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn no_hint_gives_a_transaction_to_another_sender() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    for (dir, lies) in dirs.iter().zip([false, true]) {
        let (node, all) = (Node::with_hints(dir.path()).await, signed(0..48));
        let decode =
            |raw: &Bytes| UnrecoveredTransaction::decode(raw.clone(), keccak256(raw), L2_CHAIN);
        let signatures: Vec<_> = all.iter().map(|(_, raw)| decode(raw).unwrap().signed()).collect();
        let mut hints: Vec<_> =
            recover_with_hints(&signatures).into_iter().map(|it| it.unwrap().1).collect();
        hints[5] = None;
        if let (true, [Some(own), Some(victim), ..]) = (lies, &mut hints[..]) {
            own.0[..64].copy_from_slice(&victim.0[..64]);
        }
        let list = all.iter().zip(&hints).map(|((_, raw), hint)| match hint {
            Some(Hint(hint)) => [&[0x80], &hint[..], raw].concat().into(),
            None => raw.0.clone(),
        });
        ingress_of(&node).submit_from(NodeKey::from_seed(&[2; 32]).id(), list.collect()).await;
        assert_eq!(pooled(&node), all);
        let confirmed = if lies { 0 } else { hints.iter().flatten().count() as u64 };
        assert_eq!(node.metrics.gossip_confirmed.get(), confirmed);
    }
}
