//! Where a node finds the others.

use std::{sync::Arc, time::Duration};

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

#[tokio::test(flavor = "multi_thread")]
async fn who_registers_the_identity_of_another_node_does_not_hide_it() {
    let (me, other) = (NodeKey::from_seed(&[1; 32]), NodeKey::from_seed(&[2; 32]));
    let auth = PeerAuth::new(other.clone(), L2_CHAIN, watch::channel(Arc::default()).1);
    let app = router(auth, Arc::new(Greeter(other.id())));
    // No address, nobody there, one that passes questions on, and the true one.
    let endpoints = [
        "http://[".into(),
        serve(axum::Router::new()).await,
        serve(app.clone()).await,
        serve(app).await,
    ];
    let registered = |(id, endpoint): (u8, &String)| ValidatorInfo {
        id: id.into(),
        owner: Address::ZERO,
        signer: Address::with_last_byte(id),
        node_id: other.id(),
        rpc_endpoint: endpoint.clone(),
        stake: U256::ONE,
        weight: U256::ONE,
        status: ValidatorStatus::Active,
    };
    let validators = (1..).zip(&endpoints).map(registered).collect();
    let (_l1, view) = watch::channel(L1View { validators, ..L1View::default() });

    let dir = tempfile::tempdir().unwrap();
    let node = Node::open(dir.path()).await;
    let client = PeerClient::new(me.clone(), L2_CHAIN, PeerTimeouts::default()).unwrap();
    let directory = Arc::new(PeerDirectory::new(me.id(), Arc::new(client), node.store.clone()));
    tokio::spawn(directory.clone().run(view, CancellationToken::new()));
    let mut addresses = directory.addresses();
    let found =
        tokio::time::timeout(Duration::from_secs(60), addresses.wait_for(|it| !it.is_empty()));
    let signers: Vec<_> = found.await.unwrap().unwrap().iter().map(|peer| peer.signer).collect();
    assert_eq!(signers, [Address::with_last_byte(OWNER)]);
    let urls: Vec<_> = directory.targets().borrow().iter().map(|it| it.url.to_string()).collect();
    assert_eq!(urls, endpoints[3..]);
    assert!(directory.allowed().borrow().contains(&other.id()));
}
