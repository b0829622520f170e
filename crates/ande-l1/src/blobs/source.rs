//! Fetches blobs from beacon nodes.

use std::{sync::Arc, time::Duration};

use alloy::{
    eips::{BlockNumberOrTag, eip4844::Blob},
    primitives::{B256, Bytes},
};
use reqwest::StatusCode;
use serde::Deserialize;
use tracing::debug;
use url::Url;

use super::bundle::BlobBundle;
use crate::{L1Client, L1Error, endpoint::bounded};

/// Maximum size of a beacon node's response: 21 blobs in hexadecimal, plus a margin.
const MAX_ANSWER_BYTES: usize = 16 << 20;
/// Slot duration to assume if a beacon node does not report it.
const SLOT_MS: u64 = 12_000;
/// Maximum size of a beacon node's error response.
const MAX_REFUSAL_BYTES: usize = 64 << 10;

/// Fetches the blobs of mined transactions and verifies them against the versioned hashes. Beacon
/// nodes keep blobs for about 18 days.
#[derive(Clone, Debug)]
pub struct BlobSource {
    client: L1Client,
    beacons: Arc<Vec<Url>>,
    http: reqwest::Client,
}

impl BlobSource {
    /// Reads from these beacon nodes. Without any, reads from the L1 endpoint itself, which only
    /// development chains support.
    ///
    /// # Errors
    /// The HTTP client cannot be created.
    pub fn new(client: L1Client, beacons: Vec<Url>, timeout: Duration) -> Result<Self, L1Error> {
        let http = ande_http_client::within(&beacons, timeout)
            .redirect(reqwest::redirect::Policy::none())
            .build()
            .map_err(|error| L1Error::Blobs(format!("no HTTP client: {}", error.without_url())))?;
        Ok(Self { client, beacons: Arc::new(beacons), http })
    }

    /// Fetches the blobs with these versioned hashes, in this order, from a transaction in a block.
    ///
    /// # Errors
    /// [`L1Error::Blobs`] if no source has the blobs, or the hashes do not match.
    pub async fn read(
        &self,
        transaction: B256,
        block: u64,
        hashes: &[B256],
    ) -> Result<Vec<Blob>, L1Error> {
        if self.beacons.is_empty() {
            let blobs: Option<Vec<Bytes>> =
                self.client.request("anvil_getBlobsByTransactionHash", (transaction,)).await?;
            return pick(blobs.unwrap_or_default(), hashes).await;
        }
        let block = self
            .client
            .block(BlockNumberOrTag::Number(block))
            .await?
            .ok_or_else(|| L1Error::UnknownBlock(block.to_string()))?;
        let mut last = L1Error::Blobs("no beacon node".to_owned());
        for beacon in self.beacons.iter() {
            let found = match self.ask_beacon(beacon, block.timestamp, hashes).await {
                Ok(blobs) => pick(blobs, hashes).await,
                Err(error) => Err(error),
            };
            match found {
                Ok(blobs) => return Ok(blobs),
                Err(error) => {
                    debug!(%error, "a beacon node does not have the blobs");
                    last = error;
                }
            }
        }
        Err(last)
    }

    async fn ask_beacon(
        &self,
        beacon: &Url,
        timestamp: u64,
        hashes: &[B256],
    ) -> Result<Vec<Bytes>, L1Error> {
        let genesis: Data<Genesis> = self.get(beacon, "eth/v1/beacon/genesis", &[]).await??;
        let spec: Answer<Data<Spec>> = self.get(beacon, "eth/v1/config/spec", &[]).await?;
        let slot_ms = spec.map_or(SLOT_MS, |spec| spec.data.slot_ms()).max(1);
        let since = timestamp.saturating_sub(genesis.data.genesis_time);
        let slot = since.saturating_mul(1_000) / slot_ms;
        let query: Vec<_> =
            hashes.iter().map(|hash| ("versioned_hashes", hash.to_string())).collect();
        let path = format!("eth/v1/beacon/blobs/{slot}");
        let answer: Answer<Data<Vec<Bytes>>> = match self.get(beacon, &path, &query).await {
            Ok(answer) => answer,
            // Some releases of Prysm fail when a requested blob is in the block twice.
            Err(_) => self.get(beacon, &path, &[]).await?,
        };
        let absent = match answer {
            Ok(blobs) => return Ok(blobs.data),
            Err(absent) => absent,
        };
        let path = format!("eth/v1/beacon/blob_sidecars/{slot}");
        // The first response explains why the node has no blobs.
        let sidecars: Data<Vec<Sidecar>> = self.get(beacon, &path, &[]).await?.or(Err(absent))?;
        Ok(sidecars.data.into_iter().map(|sidecar| sidecar.blob).collect())
    }

    async fn get<T: serde::de::DeserializeOwned>(
        &self,
        beacon: &Url,
        path: &str,
        query: &[(&str, String)],
    ) -> Result<Answer<T>, L1Error> {
        let mut url = beacon.clone();
        {
            let Ok(mut segments) = url.path_segments_mut() else {
                return Err(L1Error::Blobs("the URL of the beacon node has no path".to_owned()));
            };
            segments.pop_if_empty().extend(path.split('/'));
        }
        if !query.is_empty() {
            url.query_pairs_mut().extend_pairs(query);
        }
        let answer = self.http.get(url).send().await.map_err(failed)?;
        let status = answer.status();
        if status != StatusCode::OK {
            let body = read_body(answer, MAX_REFUSAL_BYTES).await.unwrap_or_default();
            let reason = serde_json::from_slice::<Refusal>(&body)
                .map_or_else(|_| String::new(), |said| format!(": {}", bounded(&said.message)));
            let error =
                L1Error::Blobs(format!("the beacon node returned {status} for {path}{reason}"));
            let unknown = [StatusCode::NOT_FOUND, StatusCode::METHOD_NOT_ALLOWED, StatusCode::GONE];
            return if unknown.contains(&status) { Ok(Err(error)) } else { Err(error) };
        }
        let body = read_body(answer, MAX_ANSWER_BYTES).await?;
        let parsed = serde_json::from_slice(&body);
        parsed.map(Ok).map_err(|error| L1Error::Blobs(format!("malformed response: {error}")))
    }
}

/// A beacon node's result, which is an error if the node does not know the requested data.
type Answer<T> = Result<T, L1Error>;

fn failed(error: reqwest::Error) -> L1Error {
    L1Error::Blobs(format!("the beacon node does not respond: {}", crate::transport::cause(error)))
}

async fn read_body(answer: reqwest::Response, limit: usize) -> Result<Vec<u8>, L1Error> {
    let body = ande_http_client::body(answer, limit).await.map_err(failed)?;
    body.ok_or_else(|| L1Error::Blobs("the response of the beacon node is too large".to_owned()))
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

/// Selects the blobs with the given hashes, in that order.
async fn pick(candidates: Vec<Bytes>, hashes: &[B256]) -> Result<Vec<Blob>, L1Error> {
    let wanted = hashes.to_vec();
    let picked = tokio::task::spawn_blocking(move || {
        let mut found: Vec<Option<Blob>> = vec![None; wanted.len()];
        for bytes in candidates {
            if found.iter().all(Option::is_some) {
                break;
            }
            let Ok(blob) = Blob::try_from(bytes.as_ref()) else { continue };
            let Ok(hash) = BlobBundle::hash_of(&blob) else { continue };
            for (place, _) in wanted.iter().enumerate().filter(|(_, wanted)| **wanted == hash) {
                if let Some(place) = found.get_mut(place) {
                    *place = Some(blob);
                }
            }
        }
        found.into_iter().collect::<Option<Vec<Blob>>>()
    });
    match picked.await {
        Ok(Some(blobs)) => Ok(blobs),
        Ok(None) => Err(L1Error::Blobs("some blobs of the transaction are missing".to_owned())),
        Err(_) => Err(L1Error::Blobs("the check was interrupted".to_owned())),
    }
}
