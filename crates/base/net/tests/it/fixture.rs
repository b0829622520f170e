//! A node that serves its peers over a real socket, and what another one sends it.

use std::{
    collections::HashSet,
    net::SocketAddr,
    sync::{Arc, Mutex},
    time::Duration,
};

use alloy_primitives::{B256, Bytes, keccak256};
use ande_net::peer::{
    CheckpointRequest, HEADER_SIGNATURE, Hello, PATH_TRANSACTIONS, PeerAuth, PeerClient,
    PeerHandler, PeerLimits, PeerRefusal, PeerTarget, PeerTimeouts, RequestHead, TransactionList,
    body_hash, router,
};
use ande_primitives::{
    BatchHeader, Canonical, Checkpoint, DaPointer, Domain, Epoch, Era, Height, NodeId, NodeKey,
    Signature, Term, ValidatorKey,
};
use ande_util::clock::now_ms;
use async_trait::async_trait;
use axum::Router;
use reqwest::StatusCode;
use tokio::sync::watch;

pub const CHAIN: u64 = 6174;

pub fn key(byte: u8) -> NodeKey {
    NodeKey::from_seed(&[byte; 32])
}

#[derive(Default)]
pub struct Node {
    pub taken: Mutex<Vec<(NodeId, Vec<Bytes>)>>,
    pub slow: Option<Duration>,
    pub chain: Option<u64>,
}

impl Node {
    pub fn count(&self) -> usize {
        self.taken.lock().unwrap().len()
    }
}

pub fn domain() -> Domain {
    Domain::new(31337, alloy_primitives::Address::repeat_byte(1), CHAIN)
}

pub fn validator() -> ValidatorKey {
    ValidatorKey::from_bytes(&[9; 32]).unwrap()
}

#[async_trait]
impl PeerHandler for Node {
    async fn share(&self, from: NodeId, share: bytes::Bytes) -> Result<(), PeerRefusal> {
        self.taken.lock().unwrap().push((from, vec![share.into()]));
        Ok(())
    }

    async fn hello(&self) -> Hello {
        Hello {
            forks: Default::default(),
            forced: 0,
            reports: Vec::new(),
            votes_from: Height(0),
            takes_shares: false,
            time_ms: 1,
            clock_differs: false,
            era: Default::default(),
            node_id: key(1).id(),
            name: "node-1".into(),
            signer: Some(validator().address()),
            p2p_address: "127.0.0.1:30303".into(),
            version: "test".into(),
            l2_chain_id: self.chain.unwrap_or(CHAIN),
            height: Height(7),
        }
    }

    async fn transactions(&self, from: NodeId, list: Vec<Bytes>) -> Result<(), PeerRefusal> {
        if let Some(slow) = self.slow {
            tokio::time::sleep(slow).await;
        }
        if list.first().is_some_and(|raw| raw.as_ref() == b"full") {
            return Err(PeerRefusal::Unavailable("txpool is full".into()));
        }
        self.taken.lock().unwrap().push((from, list));
        Ok(())
    }

    async fn checkpoint(
        &self,
        _from: NodeId,
        request: CheckpointRequest,
    ) -> Result<Signature, PeerRefusal> {
        match request.header.batch_index {
            1 => Ok(validator()
                .sign_digest(domain().checkpoint_digest(&request.checkpoint))
                .unwrap()),
            2 => Err(PeerRefusal::Conflict("another batch 2 is signed".into())),
            _ => Err(PeerRefusal::Invalid("not this chain's batch".into())),
        }
    }
}

pub struct Server {
    pub node: Arc<Node>,
    pub allowed: watch::Sender<Arc<HashSet<NodeId>>>,
    pub target: PeerTarget,
}

pub async fn listen(app: Router) -> SocketAddr {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
    address
}

pub async fn serve_with(node: Node, limits: PeerLimits) -> Server {
    ande_net::http_client::install_tls();
    let node = Arc::new(node);
    let (allowed, receiver) = watch::channel(Arc::new(HashSet::from([key(2).id()])));
    let auth = PeerAuth { limits, ..PeerAuth::new(key(1), CHAIN, receiver) };
    let address = listen(router(auth, node.clone())).await;
    let target = PeerTarget::new(key(1).id(), &format!("http://{address}")).unwrap();
    Server { node, allowed, target }
}

pub async fn serve() -> Server {
    serve_with(Node::default(), PeerLimits::default()).await
}

pub fn client(byte: u8) -> PeerClient {
    PeerClient::new(key(byte), CHAIN, PeerTimeouts::default()).unwrap()
}

pub fn body() -> Vec<u8> {
    TransactionList(vec![Bytes::from_static(b"tx")]).to_canonical()
}

pub fn head(body: &[u8]) -> RequestHead<'static> {
    RequestHead {
        sender: key(2).id(),
        recipient: key(1).id(),
        l2_chain_id: CHAIN,
        method: "POST",
        path: PATH_TRANSACTIONS,
        content: body_hash(body),
        time_ms: now_ms(),
        nonce: rand::random(),
    }
}

/// Sends whatever a hostile node likes.
pub async fn raw(
    server: &Server,
    path: &str,
    headers: impl IntoIterator<Item = (&'static str, String)>,
    body: Vec<u8>,
) -> (StatusCode, String) {
    let mut request = reqwest::Client::new().post(server.target.url.join(path).unwrap());
    for (name, value) in headers {
        request = request.header(name, value);
    }
    let response = request.body(body).send().await.unwrap();
    assert!(
        response.status() == 200 || response.headers().get(HEADER_SIGNATURE).is_none(),
        "a refusal before the sender is believed is not signed"
    );
    (response.status(), response.text().await.unwrap())
}

pub fn batch(index: u64) -> CheckpointRequest {
    let data = Bytes::from_static(b"batch data");
    let da = DaPointer::calldata(&data);
    let header = BatchHeader {
        era: Era(0),
        epoch: Epoch(0),
        batch_index: index,
        start_height: Height(1),
        end_height: Height(2),
        term: Term(0),
        forced_up_to: 0,
        tx_count: 1,
        parent_batch_hash: B256::repeat_byte(1),
        last_block_hash: B256::repeat_byte(2),
        state_root: B256::repeat_byte(3),
        tx_root: B256::repeat_byte(4),
        forced_acc: B256::ZERO,
        skips_hash: keccak256([]),
        fee_recipient: Default::default(),
    };
    let checkpoint = Checkpoint {
        era: header.era,
        epoch: header.epoch,
        batch_index: index,
        attempt: 0,
        parent_batch_hash: header.parent_batch_hash,
        content_hash: header.content_hash(),
        da_hash: da.da_hash(),
    };
    CheckpointRequest { checkpoint, header, da, skips: Bytes::new(), data, proofs: Bytes::new() }
}
