//! Signed HTTP requests between nodes.

use std::sync::{Arc, LazyLock};

use alloy::primitives::Bytes;
use ande_net::peer::{
    CheckpointRequest, Hello, InclusionList, PATH_ACCEPTANCE, PATH_BATCH, PATH_CHECKPOINT,
    PATH_HELLO, PATH_INCLUSION, PATH_SHARE, PATH_TRANSACTIONS, PeerAuth, PeerHandler, PeerRefusal,
    RequestHead, TransactionList, body_hash, router,
};
use ande_primitives::{BatchHeader, Canonical as _, Checkpoint, NodeId, NodeKey, Signature};
use async_trait::async_trait;
use axum::{body::Body, http::Request};
use tokio::sync::watch;
use tower::ServiceExt as _;

use crate::{
    batches::BATCH,
    join,
    sample::{CHAIN_ID, RUNTIME, transactions},
    split,
};

const PATHS: [&str; 7] = [
    PATH_HELLO,
    PATH_TRANSACTIONS,
    PATH_SHARE,
    PATH_BATCH,
    PATH_CHECKPOINT,
    PATH_ACCEPTANCE,
    PATH_INCLUSION,
];

/// The key of both the client and the server.
static KEY: LazyLock<NodeKey> = LazyLock::new(|| NodeKey::from_seed(&[1; 32]));

/// Accepts everything that the server has authenticated and decoded.
struct Accepting;

fn hello() -> serde_json::Value {
    serde_json::json!({
        "nodeId": KEY.id(), "name": "node", "p2pAddress": "127.0.0.1:1", "version": "1",
        "l2ChainId": CHAIN_ID, "height": ande_primitives::Height(1), "forks": { "prague": 5 },
        "votesFrom": 0, "forced": 0, "reports": [], "takesShares": true, "era": 0, "timeMs": 0,
    })
}

#[async_trait]
impl PeerHandler for Accepting {
    async fn hello(&self) -> Hello {
        serde_json::from_value(hello()).unwrap()
    }

    async fn transactions(&self, _: NodeId, _: Vec<Bytes>) -> Result<(), PeerRefusal> {
        Ok(())
    }

    async fn inclusion_list(&self, _: NodeId, _: InclusionList) -> Result<(), PeerRefusal> {
        Ok(())
    }

    async fn compare_batch(&self, _: NodeId, _: BatchHeader) -> Result<(), PeerRefusal> {
        Ok(())
    }

    async fn checkpoint(&self, _: NodeId, _: CheckpointRequest) -> Result<Signature, PeerRefusal> {
        Ok(Signature::from_bytes([1; Signature::BYTES]))
    }
}

/// The input is a route, the index of a header to replace with its new value, and the body. The request is correctly
/// signed unless a header is replaced. The body is also read as the response to a greeting.
pub(crate) fn run_request(input: &[u8]) -> bool {
    let ([route, replaced, value @ ..], body) = split(input) else { return false };
    let _ = serde_json::from_slice::<Hello>(body);
    let (_allowing, allowed) = watch::channel(Arc::new([KEY.id()].into()));
    // A new server has seen no nonce and has its full rate limit.
    let server = router(PeerAuth::new(KEY.clone(), CHAIN_ID, allowed), Arc::new(Accepting));
    let path = PATHS[usize::from(*route) % PATHS.len()];
    let head = RequestHead {
        sender: KEY.id(),
        recipient: KEY.id(),
        l2_chain_id: CHAIN_ID,
        method: if path == PATH_HELLO { "GET" } else { "POST" },
        path,
        content: body_hash(body),
        time_ms: ande_util::clock::now_ms(),
        nonce: [1; 16],
    };
    let mut request = Request::builder().method(head.method).uri(path);
    for (index, (name, signed)) in (0..).zip(head.headers(&KEY)) {
        request = request.header(name, if index == *replaced { value } else { signed.as_bytes() });
    }
    let Ok(request) = request.body(Body::from(body.to_vec())) else { return false };
    let status = RUNTIME.block_on(server.oneshot(request)).unwrap().status();
    assert_ne!(status, 500, "a handler panicked");
    status.is_success()
}

pub(crate) fn seeds_request() -> Vec<Vec<u8>> {
    let (header, da) = (BATCH.header, BATCH.da);
    let checkpoint = Checkpoint {
        era: header.era,
        epoch: header.epoch,
        batch_index: header.batch_index,
        attempt: 0,
        parent_batch_hash: header.parent_batch_hash,
        content_hash: header.content_hash(),
        da_hash: da.da_hash(),
    };
    let (skips, data, proofs) = (BATCH.skips.clone(), BATCH.data.clone(), Bytes::new());
    let bodies = [
        hello().to_string().into_bytes(),
        TransactionList(transactions()).to_canonical(),
        vec![1; 64],
        header.to_canonical(),
        CheckpointRequest { checkpoint, header, da, skips, data, proofs }.to_canonical(),
        vec![1; 32],
        InclusionList { version: header.end_height, transactions: TransactionList(transactions()) }
            .to_canonical(),
    ];
    let seed =
        |(route, body): (u8, Vec<u8>)| join(&[&[route, u8::MAX][..], &[b'1'; 32]].concat(), &body);
    (0..).zip(bodies).map(seed).collect()
}
