//! Mock blob sources: a beacon node, pruned or not, and a rate limited archive.

use std::{
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use alloy::primitives::Bytes;
use axum::{
    Json, Router, extract::Query, http::StatusCode, response::IntoResponse as _, routing::get,
};
use serde_json::json;
use tokio::task::JoinHandle;
use url::Url;

use crate::L1Client;

/// A server with a part of the beacon API. Stopped when dropped.
#[derive(Debug)]
pub struct TestBeacon {
    pub url: Url,
    throttled: Arc<AtomicU64>,
    task: JoinHandle<()>,
}

impl TestBeacon {
    /// Serves genesis and spec, but no blobs.
    pub async fn pruned() -> Self {
        Self::serve(Self::clock(), Arc::default()).await
    }

    /// Serves genesis, spec and the blobs of `anvil`.
    pub async fn full(anvil: L1Client) -> Self {
        let blobs = Self::blobs(anvil, Duration::ZERO, Arc::default());
        Self::serve(Self::clock().merge(blobs), Arc::default()).await
    }

    fn clock() -> Router {
        let genesis = async || Json(json!({"data": {"genesis_time": "0"}}));
        let spec = async || Json(json!({"data": {"SECONDS_PER_SLOT": "1"}}));
        Router::new()
            .route("/eth/v1/beacon/genesis", get(genesis))
            .route("/eth/v1/config/spec", get(spec))
    }

    /// Serves only the blobs of `anvil`. Responds with 429 for `limited_for` after the first request.
    pub async fn archive(anvil: L1Client, limited_for: Duration) -> Self {
        let throttled = Arc::new(AtomicU64::new(0));
        Self::serve(Self::blobs(anvil, limited_for, throttled.clone()), throttled).await
    }

    fn blobs(anvil: L1Client, limited_for: Duration, counter: Arc<AtomicU64>) -> Router {
        let first = Arc::new(OnceLock::new());
        let blobs = move |Query(query): Query<Vec<(String, String)>>| async move {
            if first.get_or_init(Instant::now).elapsed() < limited_for {
                counter.fetch_add(1, Ordering::Relaxed);
                return (StatusCode::TOO_MANY_REQUESTS, [("retry-after", "1")]).into_response();
            }
            let mut blobs: Vec<Bytes> = Vec::new();
            for (_, hash) in query {
                blobs.push(anvil.request("anvil_getBlobByHash", (hash,)).await.unwrap());
            }
            Json(json!({"data": blobs})).into_response()
        };
        Router::new().route("/eth/v1/beacon/blobs/{slot}", get(blobs))
    }

    /// Number of responses with status 429.
    #[must_use]
    pub fn throttled(&self) -> u64 {
        self.throttled.load(Ordering::Relaxed)
    }

    async fn serve(routes: Router, throttled: Arc<AtomicU64>) -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap()).parse().unwrap();
        let task = tokio::spawn(async move {
            let _ = axum::serve(listener, routes).await;
        });
        Self { url, throttled, task }
    }
}

impl Drop for TestBeacon {
    fn drop(&mut self) {
        self.task.abort();
    }
}
