//! Serves certified blocks over plain HTTP.
//!
//! `GET /blocks/{height}` returns a block with its certificate. Clients verify both, so caches may
//! serve them. With `?wait=SECONDS` the request waits for a block that does not exist yet. `GET
//! /genesis.json` returns the genesis file, which clients check against the contracts.

use std::{io, sync::Arc, time::Duration};

use ande_consensus_api::{Application, Heads};
use ande_net::http_server::Quota;
use ande_primitives::{Canonical as _, Height};
use axum::{
    Router,
    extract::{Path, Query, State},
    http::{HeaderName, StatusCode, header},
    response::{IntoResponse as _, Response},
    routing::get,
};
use serde::Deserialize;
use tokio::sync::watch;
use tracing::warn;

/// Response header with the serving node's latest height.
pub(crate) const HEADER_HEIGHT: &str = "x-ande-height";
/// Maximum long-poll time in seconds.
pub(crate) const MAX_WAIT: u64 = 10;
/// Cache headers for a final block, which never changes, and for a block that a new era could reorg
/// out.
const CACHED: [&str; 2] = ["public, max-age=31536000, immutable", "public, max-age=10"];
/// Maximum number of concurrent reads. Consensus uses the same database readers to help validators
/// catch up.
const READS: usize = 2;

/// Reads the text of the chain's genesis from disk.
pub type ReadGenesis = Arc<dyn Fn() -> io::Result<String> + Send + Sync>;

#[derive(Clone)]
struct Blocks {
    chain: Arc<dyn Application>,
    heads: watch::Receiver<Heads>,
    genesis: Option<ReadGenesis>,
    reads: Arc<Quota>,
}

#[derive(Deserialize)]
struct Wait {
    wait: Option<u64>,
}

/// Serves the blocks of a chain, and its genesis file if it has one.
pub fn router(
    chain: Arc<dyn Application>,
    heads: watch::Receiver<Heads>,
    genesis: Option<ReadGenesis>,
) -> Router {
    Router::new()
        .route("/blocks/{height}", get(block))
        .route("/genesis.json", get(genesis_file))
        .with_state(Blocks { chain, heads, genesis, reads: Arc::new(Quota::threads(READS)) })
}

async fn genesis_file(State(blocks): State<Blocks>) -> Response {
    let Some(read) = blocks.genesis else { return StatusCode::NOT_FOUND.into_response() };
    let permit = blocks.reads.acquire().await;
    // The read continues if the client disconnects, so the read itself holds the permit.
    let read = move || {
        let _permit = permit;
        read()
    };
    match tokio::task::spawn_blocking(read).await.unwrap_or_else(|it| Err(it.into())) {
        Ok(text) => ([(header::CONTENT_TYPE, "application/json")], text).into_response(),
        Err(error) => {
            warn!(%error, "cannot read the genesis file to serve it");
            StatusCode::INTERNAL_SERVER_ERROR.into_response()
        }
    }
}

async fn block(
    State(mut blocks): State<Blocks>,
    Path(height): Path<u64>,
    Query(Wait { wait }): Query<Wait>,
) -> Response {
    let height = Height(height);
    let patience = Duration::from_secs(wait.unwrap_or(0).min(MAX_WAIT));
    let there = async { blocks.heads.wait_for(|heads| heads.latest >= height).await.is_ok() };
    let _ = tokio::time::timeout(patience, there).await;
    let heads = *blocks.heads.borrow();
    let found = match height == Height(0) || height > heads.latest {
        true => Ok(Vec::new()),
        false => {
            let _read = blocks.reads.acquire().await;
            blocks.chain.commits(height..=height, 1).await
        }
    };
    let latest = [(HeaderName::from_static(HEADER_HEIGHT), heads.latest.to_string())];
    match found {
        Ok(commits) => match commits.first() {
            Some(commit) => {
                let cached = CACHED[usize::from(height > heads.finalized)];
                let headers = [
                    (header::CONTENT_TYPE, "application/octet-stream"),
                    (header::CACHE_CONTROL, cached),
                ];
                (latest, headers, commit.to_canonical()).into_response()
            }
            None if height != Height(0) && height <= heads.latest => {
                (StatusCode::GONE, latest, "this node does not keep blocks that old\n")
                    .into_response()
            }
            None => {
                let headers = [(header::CACHE_CONTROL, "no-store")];
                (StatusCode::NOT_FOUND, latest, headers, "no such block yet\n").into_response()
            }
        },
        Err(error) => {
            warn!(height = height.0, %error, "cannot read a block to serve it");
            StatusCode::INTERNAL_SERVER_ERROR.into_response()
        }
    }
}
