//! The state of the chain for nodes that begin here instead of at the genesis.
//!
//! `GET /state` names the newest state. `GET /state/{height}/{piece}` gives one piece of it, and
//! `GET /state/{height}/record` header and receipts of its block. Pieces prove themselves, so a copy may
//! come from a node that nobody trusts.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use alloy_primitives::hex;
use ande_execution::{
    EvmReader,
    state::{StateError, StateExport, StateWant},
};
use axum::{
    Json, Router,
    extract::{Path, State},
    http::{StatusCode, header},
    response::{IntoResponse as _, Response},
    routing::get,
};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::Semaphore;
use tracing::warn;

/// States that are held for copies at the same time.
const HELD: usize = 3;
/// A state is offered for so long, and for so many blocks; then those who begin get a newer one.
const OFFERED: Duration = Duration::from_secs(600);
const OFFERED_BLOCKS: u64 = 128;
/// A state that nobody asks for is held for so long.
const UNUSED: Duration = Duration::from_secs(600);
/// And never longer than this, or than until so much memory is taken by what was written meanwhile.
const LONGEST: Duration = Duration::from_secs(6 * 3600);
const MOST_BYTES: u64 = 1 << 30;
/// Time between looks for states that nobody needs.
const LOOK: Duration = Duration::from_secs(5);
/// Pieces that are read at the same time, so that clients are served meanwhile.
const READS: usize = 2;

/// The newest state of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateOffer {
    /// Height of the block after which it is.
    pub height: u64,
    /// Its accounts, as a hint.
    pub accounts: u32,
}

struct Held {
    export: StateExport,
    since: Instant,
    used: Instant,
}

#[derive(Clone)]
struct States {
    evm: EvmReader,
    held: Arc<Mutex<Vec<Held>>>,
    reads: Arc<Semaphore>,
}

impl States {
    fn newest(&self) -> Option<StateExport> {
        let (mut held, now) = (self.held.lock(), Instant::now());
        let (count, head) = (held.len(), self.evm.head().number);
        // While all are in use, those who begin share the newest.
        let offered = held.last_mut().filter(|held| {
            let is_new = head - held.export.block().number < OFFERED_BLOCKS;
            count == HELD || is_new && held.since.elapsed() < OFFERED
        });
        if let Some(offered) = offered {
            offered.used = now;
            return Some(offered.export.clone());
        }
        let export = self.evm.export()?;
        if held.is_empty() {
            tokio::spawn(let_go(Arc::clone(&self.held)));
        }
        held.push(Held { export: export.clone(), since: now, used: now });
        Some(export)
    }

    fn at(&self, height: u64) -> Option<StateExport> {
        let mut held = self.held.lock();
        let held = held.iter_mut().find(|held| held.export.block().number == height)?;
        held.used = Instant::now();
        Some(held.export.clone())
    }

    /// Reads on a thread that may wait for the disk.
    async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce() -> Result<T, StateError> + Send + 'static,
    ) -> Result<T, Response> {
        let turn = Arc::clone(&self.reads).acquire_owned().await;
        // A client that no longer waits does not end the work, which keeps its turn.
        let read = move || {
            let _turn = turn;
            read()
        };
        match tokio::task::spawn_blocking(read).await {
            Ok(Ok(found)) => Ok(found),
            Ok(Err(error)) => {
                warn!(%error, "the state cannot be read for others");
                Err(StatusCode::INTERNAL_SERVER_ERROR.into_response())
            }
            Err(_) => Err(StatusCode::INTERNAL_SERVER_ERROR.into_response()),
        }
    }
}

/// Lets go of states that nobody needs any more, until there is none.
async fn let_go(held: Arc<Mutex<Vec<Held>>>) {
    loop {
        tokio::time::sleep(LOOK).await;
        let mut held = held.lock();
        held.retain(|held| {
            held.used.elapsed() < UNUSED
                && held.since.elapsed() < LONGEST
                && held.export.held_bytes() < MOST_BYTES
        });
        if held.is_empty() {
            return;
        }
    }
}

/// Serves the state of a node that executes.
pub fn state_router(evm: EvmReader) -> Router {
    let states = States { evm, held: Arc::default(), reads: Arc::new(Semaphore::new(READS)) };
    Router::new()
        .route("/state", get(offer))
        .route("/state/{height}/record", get(record))
        .route("/state/{height}/{piece}", get(piece))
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

async fn piece(
    State(states): State<States>,
    Path((height, piece)): Path<(u64, String)>,
) -> Response {
    let Some(export) = states.at(height) else { return gone() };
    let want = hex::decode(piece).ok().and_then(|bytes| StateWant::from_bytes(&bytes).ok());
    let Some(want) = want else {
        return (StatusCode::BAD_REQUEST, "this names no piece\n").into_response();
    };
    match states.read(move || export.read(&want)).await {
        Ok(Some(chunk)) => bytes(chunk.to_bytes()),
        Ok(None) => (StatusCode::NOT_FOUND, "no such piece in this state\n").into_response(),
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
    (StatusCode::GONE, "this state is no longer held: ask for the newest one\n").into_response()
}
