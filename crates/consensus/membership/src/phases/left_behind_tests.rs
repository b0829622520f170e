use alloy_primitives::{Address, Bytes, U256};
use ande_l1::{ValidatorInfo, ValidatorStatus};
use ande_net::peer::{
    CheckpointRequest, Hello, PeerAuth, PeerClient, PeerHandler, PeerRefusal, PeerTimeouts, router,
};
use ande_primitives::{NodeId, NodeKey, Signature};
use async_trait::async_trait;
use serde_json::json;

use super::*;
use crate::test_support::{identity, set};

/// A node that claims to be far ahead.
struct Ahead(NodeId);

#[async_trait]
impl PeerHandler for Ahead {
    async fn hello(&self) -> Hello {
        let hello = json!({
            "nodeId": self.0, "name": "", "p2pAddress": "", "version": "",
            "l2ChainId": identity().l2_chain_id, "height": 1_000_000, "votesFrom": 0, "forks": {},
            "forced": 0, "reports": [], "takesShares": false, "era": 0, "timeMs": 0,
        });
        serde_json::from_value(hello).unwrap()
    }

    async fn transactions(&self, _: NodeId, _: Vec<Bytes>) -> Result<(), PeerRefusal> {
        panic!("only greetings are expected")
    }

    async fn checkpoint(&self, _: NodeId, _: CheckpointRequest) -> Result<Signature, PeerRefusal> {
        panic!("only greetings are expected")
    }
}

async fn ahead(id: u8) -> ValidatorInfo {
    let key = NodeKey::from_seed(&[id; 32]);
    let auth =
        PeerAuth::new(key.clone(), identity().l2_chain_id, watch::Sender::default().subscribe());
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let rpc_endpoint = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, router(auth, Arc::new(Ahead(key.id())))).into_future());
    ValidatorInfo {
        id: id.into(),
        owner: Address::ZERO,
        signer: Address::with_last_byte(id),
        node_id: key.id(),
        rpc_endpoint,
        stake: U256::ONE,
        weight: U256::ONE,
        status: ValidatorStatus::Active,
    }
}

#[tokio::test]
async fn it_takes_more_than_a_third_of_the_stake_to_restart_a_node() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(dir.path(), identity()).await.unwrap();
    store.put_set(&set()).await.unwrap();
    let me = NodeKey::from_seed(&[99; 32]);
    let client = PeerClient::new(me.clone(), identity().l2_chain_id, PeerTimeouts::default());
    let directory = PeerDirectory::new(me.id(), None, Arc::new(client.unwrap()), store.clone());
    let (directory, l1) = (Arc::new(directory), watch::Sender::new(L1View::default()));
    let stop = CancellationToken::new();
    let watching = watch_others(directory.clone(), l1.subscribe(), store, Height(50), stop);
    let mut watching = std::pin::pin!(watching);
    // Validators 1 to 4 have a seat each.
    for (ids, patience, restarts) in
        [(&[1, 8, 9][..], STALL_TIMEOUT * 3 / 2, false), (&[2], STALL_TIMEOUT * 20, true)]
    {
        let validators = futures::future::join_all(ids.iter().copied().map(ahead)).await;
        l1.send_modify(|view| view.validators.extend_from_slice(&validators));
        directory.hear(&validators).await;
        assert!(validators.iter().all(|it| directory.book().borrow().contains_key(&it.node_id)));
        let ended = tokio::time::timeout(patience, &mut watching).await;
        assert_eq!(ended.is_ok(), restarts, "{ids:?}: {ended:?}");
    }
}
