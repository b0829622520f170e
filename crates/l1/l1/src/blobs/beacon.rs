//! Requests to one beacon node or blob archive.

use std::{sync::OnceLock, time::Duration};

use alloy::primitives::{B256, Bytes};
use ande_net::http_client::{BodyError, MAX_REPORT_BYTES, MAX_SCALAR_BYTES, json_body};
use reqwest::{StatusCode, header::RETRY_AFTER};
use serde::{Deserialize, de::DeserializeOwned};
use url::Url;

use crate::{endpoint::bounded, transport::cause};

/// Maximum size of a response with blobs. It holds 60 blobs in hexadecimal with their sidecars.
pub(super) const MAX_BLOBS_BYTES: usize = 16 << 20;
/// Slot duration to assume if a beacon node does not report it.
const SLOT_MS: u64 = 12_000;

/// Converts L1 timestamps to slots.
#[derive(Clone, Copy, Debug)]
pub(super) struct SlotClock {
    genesis_time: u64,
    slot_ms: u64,
}

impl SlotClock {
    pub(super) fn slot_at(self, timestamp: u64) -> u64 {
        timestamp.saturating_sub(self.genesis_time).saturating_mul(1_000) / self.slot_ms.max(1)
    }
}

/// Why a request failed.
#[derive(Clone, Debug)]
pub(super) struct Failure {
    pub(super) reason: String,
    status: Option<StatusCode>,
    /// Set for a rate limit: the delay that the server asks for, or zero.
    pub(super) retry_after: Option<Duration>,
}

impl Failure {
    pub(super) fn new(reason: impl Into<String>) -> Self {
        Self { reason: reason.into(), status: None, retry_after: None }
    }

    /// Whether the server does not have the route or the data.
    fn is_absent(&self) -> bool {
        matches!(self.status.map(|status| status.as_u16()), Some(404 | 405 | 410 | 501))
    }
}

#[derive(Debug)]
pub(super) struct Beacon {
    url: Url,
    http: reqwest::Client,
    /// `None` for a server without the genesis route.
    clock: OnceLock<Option<SlotClock>>,
}

impl Beacon {
    pub(super) const fn new(url: Url, http: reqwest::Client) -> Self {
        Self { url, http, clock: OnceLock::new() }
    }

    /// Reads genesis time and slot duration once. Returns `None` for a blob archive, which serves
    /// neither.
    pub(super) async fn clock(&self) -> Result<Option<SlotClock>, Failure> {
        if let Some(known) = self.clock.get() {
            return Ok(*known);
        }
        let genesis = self.get::<Genesis>("eth/v1/beacon/genesis", &[], MAX_SCALAR_BYTES).await;
        let genesis_time = match genesis {
            Ok(genesis) => genesis.genesis_time,
            Err(failure) if failure.is_absent() => return Ok(*self.clock.get_or_init(|| None)),
            Err(failure) => return Err(failure),
        };
        let slot_ms = match self.get::<Spec>("eth/v1/config/spec", &[], MAX_REPORT_BYTES).await {
            Ok(spec) => spec.slot_ms(),
            Err(failure) if failure.is_absent() => SLOT_MS,
            Err(failure) => return Err(failure),
        };
        Ok(*self.clock.get_or_init(|| Some(SlotClock { genesis_time, slot_ms })))
    }

    /// Fetches unverified blobs of a slot, which should include those with these hashes.
    pub(super) async fn blobs(&self, slot: u64, hashes: &[B256]) -> Result<Vec<Bytes>, Failure> {
        let path = format!("eth/v1/beacon/blobs/{slot}");
        let mut blobs = self.get(&path, hashes, MAX_BLOBS_BYTES).await;
        // Some releases of Prysm fail when a requested blob is in the block twice. The unfiltered
        // response is much larger, so other failures do not lead to that request.
        if let Err(Failure { status: Some(status), .. }) = &blobs
            && matches!(status.as_u16(), 400 | 500)
        {
            blobs = self.get(&path, &[], MAX_BLOBS_BYTES).await;
        }
        let absent = match blobs {
            Err(failure) if failure.is_absent() => failure,
            blobs => return blobs,
        };
        let path = format!("eth/v1/beacon/blob_sidecars/{slot}");
        match self.get::<Vec<Sidecar>>(&path, &[], MAX_BLOBS_BYTES).await {
            Ok(sidecars) => Ok(sidecars.into_iter().map(|sidecar| sidecar.blob).collect()),
            // The first response explains why the node has no blobs.
            Err(failure) if failure.is_absent() => Err(absent),
            Err(failure) => Err(failure),
        }
    }

    async fn get<T: DeserializeOwned>(
        &self,
        path: &str,
        hashes: &[B256],
        limit: usize,
    ) -> Result<T, Failure> {
        let mut url = self.url.clone();
        url.path_segments_mut()
            .map_err(|()| Failure::new("the URL of the beacon node has no path"))?
            .pop_if_empty()
            .extend(path.split('/'));
        for hash in hashes {
            url.query_pairs_mut().append_pair("versioned_hashes", &hash.to_string());
        }
        let response = self.http.get(url).send().await.map_err(failed)?;
        if response.status() != StatusCode::OK {
            return Err(rejection(response, path).await);
        }
        let body = read_body(response, limit).await?;
        let parsed = serde_json::from_slice::<Data<T>>(&body);
        parsed.map(|it| it.data).map_err(|error| {
            Failure::new(format!("malformed response: {}", bounded(&error.to_string())))
        })
    }
}

async fn rejection(response: reqwest::Response, path: &str) -> Failure {
    let status = response.status();
    let is_limited = status == StatusCode::TOO_MANY_REQUESTS
        || status == StatusCode::SERVICE_UNAVAILABLE
            && response.headers().contains_key(RETRY_AFTER);
    let retry_after = is_limited.then(|| crate::transport::retry_after(&response));
    let body = read_body(response, MAX_SCALAR_BYTES).await.unwrap_or_default();
    let said = serde_json::from_slice::<Refusal>(&body)
        .map_or_else(|_| String::new(), |said| format!(": {}", bounded(&said.message)));
    Failure {
        reason: format!("the beacon node returned {status} for {path}{said}"),
        status: Some(status),
        retry_after,
    }
}

fn failed(error: reqwest::Error) -> Failure {
    Failure::new(format!("the beacon node does not respond: {}", cause(&error)))
}

async fn read_body(response: reqwest::Response, limit: usize) -> Result<Vec<u8>, Failure> {
    json_body(response, limit).await.map_err(|error| match error {
        BodyError::Connection(error) => failed(error),
        BodyError::TooLarge(error) => Failure::new(error.to_string()),
    })
}

/// A beacon node's error response. Since Fusaka, ordinary nodes hold too few blob columns.
#[derive(Deserialize)]
struct Refusal {
    message: String,
}

#[derive(Deserialize)]
struct Data<T> {
    data: T,
}

#[derive(Deserialize)]
struct Genesis {
    #[serde(deserialize_with = "number")]
    genesis_time: u64,
}

/// Newer beacon nodes report the slot time in milliseconds, and some report only that.
#[derive(Deserialize)]
struct Spec {
    #[serde(default, rename = "SLOT_DURATION_MS", deserialize_with = "some_number")]
    milliseconds: Option<u64>,
    #[serde(default, rename = "SECONDS_PER_SLOT", deserialize_with = "some_number")]
    seconds: Option<u64>,
}

impl Spec {
    fn slot_ms(&self) -> u64 {
        let seconds = self.seconds.map(|seconds| seconds.saturating_mul(1_000));
        self.milliseconds.or(seconds).unwrap_or(SLOT_MS)
    }
}

#[derive(Deserialize)]
struct Sidecar {
    blob: Bytes,
}

/// Beacon nodes write numbers as text.
fn number<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    let text = String::deserialize(deserializer)?;
    text.parse().map_err(serde::de::Error::custom)
}

fn some_number<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<u64>, D::Error> {
    number(deserializer).map(Some)
}
