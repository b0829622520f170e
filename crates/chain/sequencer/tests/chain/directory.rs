//! Where a node finds the others.

use std::{collections::HashSet, sync::Arc, time::Duration};

use alloy_primitives::{Address, Bytes, U256};
use ande_consensus_api::PeerAddress;
use ande_l1::{L1View, ValidatorInfo, ValidatorStatus};
use ande_net::peer::{
    CheckpointRequest, Hello, PeerAuth, PeerClient, PeerHandler, PeerRefusal, PeerTarget,
    PeerTimeouts, router,
};
use ande_primitives::{Committee, EpochSet, Height, Member, NodeId, NodeKey, Signature};
use ande_sequencer::PeerDirectory;
use async_trait::async_trait;
use tokio::{net::TcpListener, sync::watch};
use tokio_util::sync::CancellationToken;

use crate::fixture::{L2_CHAIN, Node, set};

/// Contract id of the validator whose node answers.
const OWNER: u8 = 4;
/// Contract id of the node under test.
const ME: u8 = 9;

struct Greeter(NodeId);

#[async_trait]
impl PeerHandler for Greeter {
    async fn hello(&self) -> Hello {
        Hello {
            node_id: self.0,
            name: String::new(),
            signer: Some(Address::with_last_byte(OWNER)),
            p2p_address: "127.0.0.1:1".into(),
            version: String::new(),
            l2_chain_id: L2_CHAIN,
            height: Height(0),
            forks: Default::default(),
            forced: 0,
            reports: Vec::new(),
            votes_from: Height(0),
            takes_shares: true,
            time_ms: 0,
            clock_differs: false,
            era: Default::default(),
        }
    }

    async fn transactions(&self, _: NodeId, _: Vec<Bytes>) -> Result<(), PeerRefusal> {
        panic!("nobody asks")
    }

    async fn checkpoint(&self, _: NodeId, _: CheckpointRequest) -> Result<Signature, PeerRefusal> {
        panic!("nobody asks")
    }
}

async fn serve(app: axum::Router) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    tokio::spawn(async move { axum::serve(listener, app).await });
    url
}

async fn greeter(key: &NodeKey) -> String {
    let auth = PeerAuth::new(key.clone(), L2_CHAIN, watch::channel(Arc::default()).1);
    serve(router(auth, Arc::new(Greeter(key.id())))).await
}

fn registered(id: u8, node_id: NodeId, endpoint: &str) -> ValidatorInfo {
    ValidatorInfo {
        id: id.into(),
        owner: Address::ZERO,
        signer: Address::with_last_byte(id),
        node_id,
        rpc_endpoint: endpoint.to_owned(),
        stake: U256::ONE,
        weight: U256::ONE,
        status: ValidatorStatus::Active,
    }
}

/// The node under test; its validator key is that of registration `ME`.
fn me() -> NodeKey {
    NodeKey::from_seed(&[1; 32])
}

fn start(l1: watch::Receiver<L1View>, node: &Node) -> Arc<PeerDirectory> {
    let client = Arc::new(PeerClient::new(me(), L2_CHAIN, PeerTimeouts::default()).unwrap());
    let signer = Some(Address::with_last_byte(ME));
    let directory = Arc::new(PeerDirectory::new(me().id(), signer, client, node.store.clone()));
    tokio::spawn(directory.clone().run(l1, CancellationToken::new()));
    directory
}

async fn wait<T: Sync>(mut channel: watch::Receiver<T>, is_wanted: impl FnMut(&T) -> bool) {
    let wanted = tokio::time::timeout(Duration::from_secs(60), channel.wait_for(is_wanted));
    wanted.await.unwrap().unwrap();
}

/// A directory of these validators, once it has the address of one.
async fn directory_of(validators: Vec<ValidatorInfo>, node: &Node) -> Arc<PeerDirectory> {
    let directory = start(watch::channel(L1View { validators, ..L1View::default() }).1, node);
    wait(directory.addresses(), |it| !it.is_empty()).await;
    directory
}

/// Stores the set of an epoch with these contract ids.
async fn seat(node: &Node, epoch: u64, ids: &[u8]) {
    let member =
        |id: &u8| Member { signer: Address::with_last_byte(*id), weight: 1, id: (*id).into() };
    let committee = Committee::new(ids.iter().map(member).collect()).unwrap();
    node.store.put_set(&EpochSet { committee, ..set(epoch) }).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn members_get_everything_candidates_catch_up_and_former_validators_get_nothing() {
    use ValidatorStatus::{Active, Exited, Exiting, Jailed, Tombstoned};
    let statuses = [Active, Exiting, Tombstoned, Active, Jailed, Exited, Tombstoned, Active];
    let key = |id: u8| NodeKey::from_seed(&[100 + id; 32]);
    let mut validators = vec![registered(ME, me().id(), &greeter(&me()).await)];
    for (id, status) in (1..).zip(statuses) {
        let endpoint = greeter(&key(id)).await;
        validators.push(ValidatorInfo { status, ..registered(id, key(id).id(), &endpoint) });
    }
    let dir = tempfile::tempdir().unwrap();
    let node = Node::open(dir.path()).await;
    // Epoch 0 is settled. Validators 2 and 3 still have to sign the batches of epoch 1, and validator 8 joins later.
    for (epoch, ids) in (0..).zip([&[1, 6, 7][..], &[1, 2, 3, ME], &[1], &[1, 8]]) {
        seat(&node, epoch, ids).await;
    }
    let l1 = watch::Sender::new(L1View { validators, ..L1View::default() });
    let directory = start(l1.subscribe(), &node);
    let expect = async |members: &[u8], peers: &[u8]| {
        let nodes = |ids: &[u8]| -> HashSet<_> { ids.iter().map(|id| key(*id).id()).collect() };
        let listed = |all: &Vec<PeerAddress>| all.iter().map(|it| it.node_id).collect();
        wait(directory.addresses(), |all| nodes(peers) == listed(all)).await;
        let called: HashSet<_> = directory.targets().borrow().iter().map(|it| it.node_id).collect();
        assert_eq!(called, nodes(members));
        assert_eq!(**directory.allowed().borrow(), nodes(members));
        assert_eq!(nodes(peers), directory.book().borrow().keys().copied().collect());
    };
    expect(&[1, 2, 3, 8], &[1, 2, 3, 4, 5, 8]).await;
    assert!(!*directory.unseated().borrow());

    // The batches of epoch 1 are final.
    seat(&node, 4, &[1, 8]).await;
    l1.send_modify(|_| {});
    wait(directory.unseated(), |unseated| *unseated).await;
    expect(&[1, 8], &[1, 2, 4, 5, 8]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_endpoint_has_only_the_weight_of_the_member_that_registered_it() {
    let other = NodeKey::from_seed(&[2; 32]);
    let endpoints = [greeter(&other).await, greeter(&other).await, greeter(&other).await];
    let validators = (1..).zip(&endpoints).map(|(id, url)| registered(id, other.id(), url));
    let dir = tempfile::tempdir().unwrap();
    let node = Node::open(dir.path()).await;
    let member = |(id, weight): (u8, u64)| Member {
        signer: Address::with_last_byte(id),
        weight,
        id: id.into(),
    };
    let committee = Committee::new([(1, 1), (2, 8)].map(member).into()).unwrap();
    let directory = directory_of(validators.collect(), &node).await;
    // The set arrives without a change of the validator list.
    node.store.put_set(&EpochSet { committee, ..set(0) }).await.unwrap();
    wait(directory.weights(), |weights| *weights != Default::default()).await;
    let weights = directory.weights().borrow().clone();
    let of = |url: String| weights.weight(&PeerTarget::new(other.id(), &url).unwrap());
    assert_eq!(endpoints.map(of), [1, 8, 0]);
    assert_eq!([3, 4].map(|weight| weights.includes_honest(weight)), [false, true]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_with_a_public_endpoint_skips_private_ones() {
    let other = NodeKey::from_seed(&[2; 32]);
    let private = greeter(&other).await;
    // A documentation address. A node never contacts its own endpoint.
    let own = registered(ME, me().id(), "http://192.0.2.1");
    let validators = vec![
        ValidatorInfo { stake: U256::from(10), ..own },
        registered(1, other.id(), &private),
        registered(2, other.id(), &private.replace("127.0.0.1", "localhost")),
        // Somebody else registers this node's identity.
        registered(3, me().id(), &private),
    ];
    let dir = tempfile::tempdir().unwrap();
    let node = Node::open(dir.path()).await;
    let l1 = watch::Sender::new(L1View { validators: validators.clone(), ..L1View::default() });
    let directory = start(l1.subscribe(), &node);
    wait(directory.allowed(), |allowed| !allowed.is_empty()).await;
    directory.hear(&validators).await;
    assert!(directory.book().borrow().is_empty() && directory.targets().borrow().is_empty());

    l1.send_modify(|view| view.validators[0].rpc_endpoint.clone_from(&private));
    wait(directory.addresses(), |addresses| !addresses.is_empty()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn who_registers_the_identity_of_another_node_does_not_hide_it() {
    let other = NodeKey::from_seed(&[2; 32]);
    // No address, nobody there, one that passes questions on, and the true one.
    let endpoints = [
        "http://[".into(),
        serve(axum::Router::new()).await,
        greeter(&other).await,
        greeter(&other).await,
    ];
    let validators = (1..).zip(&endpoints).map(|(id, url)| registered(id, other.id(), url));
    let dir = tempfile::tempdir().unwrap();
    let directory = directory_of(validators.collect(), &Node::open(dir.path()).await).await;
    let signers: Vec<_> = directory.addresses().borrow().iter().map(|peer| peer.signer).collect();
    assert_eq!(signers, [Address::with_last_byte(OWNER)]);
    let urls: Vec<_> = directory.targets().borrow().iter().map(|it| it.url.to_string()).collect();
    assert_eq!(urls, endpoints[3..]);
    assert!(directory.allowed().borrow().contains(&other.id()));
}
