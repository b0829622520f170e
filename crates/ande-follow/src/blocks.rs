//! Certified blocks for whoever wants them, over plain HTTP.
//!
//! `GET /blocks/{height}` answers with block and certificate, which prove themselves: caches may keep and
//! serve them. With `?wait=SECONDS` it waits for a block that is not there yet. `GET /genesis.json` gives
//! the genesis file, whose hash the contracts prove.

use std::{path::PathBuf, sync::Arc, time::Duration};

use ande_consensus::{Application, Heads};
use ande_primitives::{Canonical as _, Height};
use axum::{
    Router,
    extract::{Path, Query, State},
    http::{HeaderName, StatusCode, header},
    response::{IntoResponse as _, Response},
    routing::get,
};
use serde::Deserialize;
use tokio::sync::{Semaphore, watch};
use tracing::warn;

/// Height of the latest block of the node that answers.
pub(crate) const HEADER_HEIGHT: &str = "x-ande-height";
/// Longest wait for a block, seconds.
pub(crate) const MAX_WAIT: u64 = 10;
/// How long caches may keep a final block, which never changes, and one that a new era could void.
const CACHED: [&str; 2] = ["public, max-age=31536000, immutable", "public, max-age=10"];
/// Reads at the same time. Consensus uses the same database connections to help validators catch up.
const READS: usize = 2;

#[derive(Clone)]
struct Blocks {
    chain: Arc<dyn Application>,
    heads: watch::Receiver<Heads>,
    genesis: Option<PathBuf>,
    reads: Arc<Semaphore>,
}

#[derive(Deserialize)]
struct Wait {
    wait: Option<u64>,
}

/// Serves the blocks of a chain, and its genesis file if it has one.
pub fn router(
    chain: Arc<dyn Application>,
    heads: watch::Receiver<Heads>,
    genesis: Option<PathBuf>,
) -> Router {
    Router::new()
        .route("/blocks/{height}", get(block))
        .route("/genesis.json", get(genesis_file))
        .with_state(Blocks { chain, heads, genesis, reads: Arc::new(Semaphore::new(READS)) })
}

async fn genesis_file(State(blocks): State<Blocks>) -> Response {
    let Some(file) = blocks.genesis else { return StatusCode::NOT_FOUND.into_response() };
    let _read = blocks.reads.acquire().await;
    match tokio::fs::read(&file).await {
        Ok(text) => ([(header::CONTENT_TYPE, "application/json")], text).into_response(),
        Err(error) => {
            warn!(file = %file.display(), %error, "the genesis file cannot be read for others");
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
            warn!(height = height.0, %error, "a block cannot be read for others");
            StatusCode::INTERNAL_SERVER_ERROR.into_response()
        }
    }
}
