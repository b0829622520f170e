//! Detects endpoints whose request size limit is too low for the node's transactions.

use std::time::Duration;

use alloy::primitives::U64;
use futures::future::join_all;
use serde_json::value::RawValue;
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::{
    L1Client, L1Error,
    endpoint::{Endpoint, NO_RESPONSE, RATE_LIMITED, SizeCheck},
    endpoints::Endpoints,
};

/// What an operator can do about a size limit.
pub const SIZE_LIMIT_REMEDY: &str = "raise the request size limit of the endpoint or its proxy to \
    2 MB (nginx: client_max_body_size 2m), or use another endpoint in l1.rpc_urls";
/// Interval between probes of an endpoint that has not accepted one.
const PROBE_INTERVAL: Duration = Duration::from_secs(30);

/// An endpoint rejects a request because of its size.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the L1 endpoint {url} rejects a request of {bytes} bytes as too large (HTTP 413), so large \
     batches cannot be posted through it"
)]
pub struct SizeLimit {
    /// The endpoint, without path and credentials.
    pub url: String,
    /// Size of the rejected request.
    pub bytes: usize,
}

impl SizeLimit {
    /// Describes the cause and the remedy.
    #[must_use]
    pub fn with_remedy(&self) -> String {
        format!("{self}; {SIZE_LIMIT_REMEDY}")
    }
}

/// Size of the request that sends a transaction: JSON has two hexadecimal digits per byte.
pub(crate) const fn request_bytes(raw: &[u8]) -> usize {
    2 * raw.len()
}

/// Whether an error rejects a request for its size. Some servers say so in a JSON-RPC error.
pub(crate) fn is_too_large(error: &L1Error) -> bool {
    let (L1Error::Rpc { message: text, .. } | L1Error::Unreachable { reason: text, .. }) = error
    else {
        return false;
    };
    let text = text.to_ascii_lowercase();
    let has = |words: &[&str]| words.iter().any(|word| text.contains(word));
    text == "http status 413"
        || has(&["request", "body", "payload", "content"]) && has(&["too large", "too big"])
}

/// Whether the connection broke before any response arrived.
fn is_disconnected(error: &L1Error) -> bool {
    matches!(error, L1Error::Unreachable { reason, .. }
        if ![NO_RESPONSE, RATE_LIMITED, "HTTP status"].iter().any(|start| reason.starts_with(start)))
}

impl Endpoint {
    /// Returns the rejection that shows this endpoint's limit, if there is one.
    pub(crate) fn size_limit(&self) -> Option<SizeLimit> {
        let SizeCheck::Rejected(bytes) = self.memory().size else { return None };
        Some(SizeLimit { url: self.shown().to_owned(), bytes })
    }

    /// Records the result of a large request and logs a change.
    pub(crate) fn set_size_check(&self, now: SizeCheck) {
        let before = std::mem::replace(&mut self.memory().size, now);
        match (before, self.size_limit()) {
            (SizeCheck::Rejected(_), None) => {
                info!(url = self.shown(), "L1 endpoint accepts large requests again");
            }
            (SizeCheck::Unknown | SizeCheck::Passed, Some(limit)) => {
                warn!("{}", limit.with_remedy());
            }
            _ => {}
        }
    }
}

impl Endpoints {
    /// Sends `eth_chainId`, padded with whitespace to `bytes`. Other failures than a rejection of
    /// the size prove nothing.
    async fn probe(&self, endpoint: &Endpoint, bytes: usize) -> SizeCheck {
        let Ok(padded) = RawValue::from_string(format!("[{}]", " ".repeat(bytes))) else {
            return SizeCheck::Unknown;
        };
        let upload = self.upload_time(bytes);
        // A server may close the connection during the upload, so that its 413 is lost. That counts
        // if it happens twice, each time right after a small request has succeeded.
        for _ in 0..2 {
            if endpoint.send::<_, U64>("eth_chainId", ()).await.is_err() {
                return SizeCheck::Unknown;
            }
            match endpoint.send_large::<_, U64>("eth_chainId", padded.clone(), upload).await {
                Ok(_) => return SizeCheck::Passed,
                Err(error) if is_too_large(&error) => break,
                Err(error) if is_disconnected(&error) => {}
                Err(_) => return SizeCheck::Unknown,
            }
        }
        SizeCheck::Rejected(bytes)
    }

    /// Probes an endpoint and records the result, unless the endpoint has passed before.
    async fn check_size(&self, endpoint: &Endpoint, bytes: usize) {
        let known = endpoint.memory().size;
        let bytes = match known {
            SizeCheck::Passed => return,
            SizeCheck::Unknown => bytes,
            SizeCheck::Rejected(rejected) => bytes.max(rejected),
        };
        match self.probe(endpoint, bytes).await {
            SizeCheck::Unknown => {}
            result => endpoint.set_size_check(result),
        }
    }

    /// Returns a rejection if every endpoint has a known size limit and rejects a probe as large as
    /// this transaction.
    pub(crate) async fn limit_for(&self, raw: &[u8]) -> Option<SizeLimit> {
        let limits: Option<Vec<_>> = self.iter().map(Endpoint::size_limit).collect();
        let (first, bytes) = (limits?.into_iter().next()?, request_bytes(raw));
        let results = join_all(self.iter().map(|endpoint| self.probe(endpoint, bytes))).await;
        let is_rejected = results.iter().all(|result| matches!(result, SizeCheck::Rejected(_)));
        is_rejected.then_some(SizeLimit { bytes, ..first })
    }
}

impl L1Client {
    /// Tries a harmless request of `bytes` on each endpoint, and returns the rejections.
    pub async fn probe_size_limits(&self, bytes: usize) -> Vec<SizeLimit> {
        let endpoints = self.shared();
        join_all(endpoints.iter().map(|endpoint| endpoints.check_size(endpoint, bytes))).await;
        endpoints.iter().filter_map(Endpoint::size_limit).collect()
    }

    /// Probes each endpoint until it accepts a request of `bytes`, and again after it has rejected
    /// a transaction as too large. [`endpoints`](Self::endpoints) shows the results. Runs until
    /// `stop`.
    pub async fn watch_size_limits(self, bytes: usize, stop: CancellationToken) {
        let probes = async {
            loop {
                self.probe_size_limits(bytes).await;
                tokio::time::sleep(PROBE_INTERVAL).await;
            }
        };
        let _: Option<()> = stop.run_until_cancelled(probes).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_limit_is_told_from_other_rejections() {
        let said = |text: &str| {
            is_too_large(&L1Error::Rpc { method: "", code: 0, message: text.to_owned() })
        };
        for text in ["Request is too big", "Request Entity Too Large", "content length too large"] {
            assert!(said(text), "{text}");
        }
        for text in ["transaction too large", "Too Many Requests", "the response is too large"] {
            assert!(!said(text), "{text}");
        }
    }
}
