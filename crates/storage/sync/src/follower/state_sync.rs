//! The server side of state sync, for nodes that start from a recent state instead of the genesis.
//!
//! `GET /state` offers a recent state and pins it. `GET /state/{height}/{chunk}` returns one chunk
//! of that state, and `GET /state/{height}/record` returns the header and receipts of its block.
//! The client can verify every chunk, so it does not have to trust the server.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use alloy_primitives::hex;
use ande_execution::{
    EvmReader,
    state::{StateError, StateExport, StateWant},
};
use ande_net::http_server::Quota;
use axum::{
    Json, Router,
    extract::{Path, State},
    http::{StatusCode, header},
    response::{IntoResponse as _, Response},
    routing::get,
};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tracing::warn;

/// Maximum number of states that are pinned for state sync at the same time.
const MAX_PINNED_STATES: usize = 3;
/// A state is offered for this time and this number of blocks. Later clients get a newer state.
const OFFER_PERIOD: Duration = Duration::from_secs(600);
const OFFER_BLOCKS: u64 = 128;
/// A pinned state is released after this time without a request.
const IDLE_TIMEOUT: Duration = Duration::from_secs(600);
/// Maximum time for which a state is pinned.
const MAX_PIN_TIME: Duration = Duration::from_secs(6 * 3600);
/// Interval between checks for expired states.
const EXPIRY_INTERVAL: Duration = Duration::from_secs(5);
/// Maximum number of concurrent chunk reads, so that RPC clients are still served.
const MAX_CONCURRENT_READS: usize = 2;

/// The state that a node offers for state sync.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateOffer {
    /// Height of the block that produced the state.
    pub height: u64,
    /// Number of accounts in the state, as an unverified hint.
    pub accounts: u32,
}

struct PinnedState {
    export: StateExport,
    since: Instant,
    used: Instant,
}

#[derive(Clone)]
struct States {
    evm: EvmReader,
    pinned: Arc<Mutex<Vec<PinnedState>>>,
    reads: Arc<Quota>,
}

impl States {
    fn newest(&self) -> Option<StateExport> {
        let (mut pinned, now) = (self.pinned.lock(), Instant::now());
        let (count, head) = (pinned.len(), self.evm.head().number);
        // When the limit of pinned states is reached, new clients share the newest one.
        let offered = pinned.last_mut().filter(|pinned| {
            let is_new = head - pinned.export.block().number < OFFER_BLOCKS;
            count == MAX_PINNED_STATES || is_new && pinned.since.elapsed() < OFFER_PERIOD
        });
        if let Some(offered) = offered {
            offered.used = now;
            return Some(offered.export.clone());
        }
        let export = self.evm.export()?;
        if pinned.is_empty() {
            tokio::spawn(expire_states(Arc::clone(&self.pinned)));
        }
        pinned.push(PinnedState { export: export.clone(), since: now, used: now });
        Some(export)
    }

    fn at(&self, height: u64) -> Option<StateExport> {
        let mut pinned = self.pinned.lock();
        let pinned = pinned.iter_mut().find(|pinned| pinned.export.block().number == height)?;
        pinned.used = Instant::now();
        Some(pinned.export.clone())
    }

    /// Runs a read on a blocking thread.
    async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce() -> Result<T, StateError> + Send + 'static,
    ) -> Result<T, Response> {
        let permit = self.reads.acquire().await;
        // The read continues if the client disconnects, so the read itself holds the permit.
        let read = move || {
            let _permit = permit;
            read()
        };
        match tokio::task::spawn_blocking(read).await {
            Ok(Ok(found)) => Ok(found),
            Ok(Err(error)) => {
                warn!(%error, "cannot read the state to serve state sync");
                Err(StatusCode::INTERNAL_SERVER_ERROR.into_response())
            }
            Err(_) => Err(StatusCode::INTERNAL_SERVER_ERROR.into_response()),
        }
    }
}

/// Releases expired states, and returns when no state is pinned.
async fn expire_states(pinned: Arc<Mutex<Vec<PinnedState>>>) {
    loop {
        tokio::time::sleep(EXPIRY_INTERVAL).await;
        let mut pinned = pinned.lock();
        pinned.retain(|pinned| {
            pinned.used.elapsed() < IDLE_TIMEOUT
                && pinned.since.elapsed() < MAX_PIN_TIME
                && pinned.export.held_bytes() < StateExport::MAX_HELD_BYTES
        });
        if pinned.is_empty() {
            return;
        }
    }
}

/// Returns the state sync routes of a node that runs the EVM.
pub fn state_router(evm: EvmReader) -> Router {
    let states = States {
        evm,
        pinned: Arc::default(),
        reads: Arc::new(Quota::threads(MAX_CONCURRENT_READS)),
    };
    Router::new()
        .route("/state", get(offer))
        .route("/state/{height}/record", get(record))
        .route("/state/{height}/{chunk}", get(chunk))
        .with_state(states)
}

async fn offer(State(states): State<States>) -> Response {
    let Some(export) = states.newest() else {
        return (StatusCode::SERVICE_UNAVAILABLE, "no state yet\n").into_response();
    };
    let height = export.block().number;
    match states.read(move || export.accounts()).await {
        Ok(accounts) => {
            ([(header::CACHE_CONTROL, "no-store")], Json(StateOffer { height, accounts }))
                .into_response()
        }
        Err(response) => response,
    }
}

async fn record(State(states): State<States>, Path(height): Path<u64>) -> Response {
    let Some(export) = states.at(height) else { return gone() };
    states.read(move || export.receipts()).await.map_or_else(|response| response, bytes)
}

async fn chunk(
    State(states): State<States>,
    Path((height, chunk)): Path<(u64, String)>,
) -> Response {
    let Some(export) = states.at(height) else { return gone() };
    let want = hex::decode(chunk).ok().and_then(|bytes| StateWant::from_bytes(&bytes).ok());
    let Some(want) = want else {
        return (StatusCode::BAD_REQUEST, "invalid chunk id\n").into_response();
    };
    match states.read(move || export.read(&want)).await {
        Ok(Some(found)) => bytes(found.to_bytes()),
        Ok(None) => (StatusCode::NOT_FOUND, "no such chunk in this state\n").into_response(),
        Err(response) => response,
    }
}

fn bytes(content: impl Into<bytes::Bytes>) -> Response {
    let headers = [
        (header::CONTENT_TYPE, "application/octet-stream"),
        (header::CACHE_CONTROL, "public, max-age=600"),
    ];
    (headers, content.into()).into_response()
}

fn gone() -> Response {
    (StatusCode::GONE, "this state has expired: request the newest one\n").into_response()
}
