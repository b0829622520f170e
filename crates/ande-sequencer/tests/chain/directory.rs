//! Where a node finds the others.

use std::{collections::HashSet, sync::Arc, time::Duration};

use alloy_primitives::{Address, Bytes, U256};
use ande_l1::{L1View, ValidatorInfo, ValidatorStatus};
use ande_peer::{
    CheckpointRequest, Hello, PeerAuth, PeerClient, PeerHandler, PeerRefusal, PeerTimeouts, router,
};
use ande_primitives::{Height, NodeId, NodeKey, Signature};
use ande_sequencer::PeerDirectory;
use async_trait::async_trait;
use tokio::{net::TcpListener, sync::watch};
use tokio_util::sync::CancellationToken;

use crate::fixture::{L2_CHAIN, Node};

/// Contract id of the validator whose node answers.
const OWNER: u8 = 4;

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
            votes_from: Height(0),
            takes_hints: false,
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

/// A directory of these validators, once it has the address of one.
async fn directory_of(validators: Vec<ValidatorInfo>, node: &Node) -> Arc<PeerDirectory> {
    let me = NodeKey::from_seed(&[1; 32]);
    let (_l1, view) = watch::channel(L1View { validators, ..L1View::default() });
    let client = PeerClient::new(me.clone(), L2_CHAIN, PeerTimeouts::default()).unwrap();
    let directory = Arc::new(PeerDirectory::new(me.id(), Arc::new(client), node.store.clone()));
    tokio::spawn(directory.clone().run(view, CancellationToken::new()));
    let mut addresses = directory.addresses();
    let found =
        tokio::time::timeout(Duration::from_secs(60), addresses.wait_for(|it| !it.is_empty()));
    found.await.unwrap().unwrap();
    directory
}

#[tokio::test(flavor = "multi_thread")]
async fn who_has_left_is_a_peer_only_while_its_node_answers() {
    let keys = [2, 3, 4, 5].map(|seed| NodeKey::from_seed(&[seed; 32]));
    let ids = keys.each_ref().map(NodeKey::id);
    let nobody = serve(axum::Router::new()).await;
    let left = |status, it| ValidatorInfo { status, stake: U256::ZERO, ..it };
    let validators = vec![
        registered(1, ids[0], &nobody),
        left(ValidatorStatus::Exited, registered(2, ids[1], &greeter(&keys[1]).await)),
        left(ValidatorStatus::Exited, registered(3, ids[2], &nobody)),
        left(ValidatorStatus::Tombstoned, registered(4, ids[3], &nobody)),
    ];
    let dir = tempfile::tempdir().unwrap();
    let directory = directory_of(validators, &Node::open(dir.path()).await).await;
    let called: HashSet<_> = directory.targets().borrow().iter().map(|it| it.node_id).collect();
    assert_eq!(called, [ids[0], ids[1]].into());
    assert_eq!(**directory.allowed().borrow(), ids.into());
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
