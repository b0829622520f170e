//! HTTP requests for blocks. This module does not verify the blocks.

use std::time::Duration;

use ande_net::http_client::{BodyError, body};
use ande_primitives::{Canonical as _, Commit, Height};
use reqwest::StatusCode;
use url::Url;

use crate::follower::blocks::HEADER_HEIGHT;

/// Timeout for downloading a block, in addition to the long-poll time.
const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(15);
/// Timeout for the response to begin after the long-poll time. This is the only way to detect a
/// source that disappears without closing the connection.
const RESPONSE_START_TIMEOUT: Duration = Duration::from_secs(4);

/// Why a follower stops using a source.
#[derive(Debug, thiserror::Error)]
pub enum SourceError {
    /// The request failed or timed out.
    #[error(transparent)]
    Http(reqwest::Error),
    /// The source did not respond after the long-poll time.
    #[error("the source does not respond")]
    Silent,
    /// The source has pruned the block, or never had it.
    #[error(
        "the source does not keep blocks that old; use state sync (`ande snapshot fetch`) to start from a newer block"
    )]
    Pruned,
    /// The source returned an error status.
    #[error("the source returned status {0}")]
    Status(StatusCode),
    /// The response is not a block, or not the requested block.
    #[error("the source sent an invalid block: {0}")]
    Wrong(String),
    /// The source reported at once that it has no next block, instead of waiting for that block.
    #[error("the source responds at once instead of waiting for the next block")]
    Hasty,
    /// The source has fewer blocks than this node.
    #[error("the source is behind: its latest block is {0}")]
    Behind(Height),
}

impl From<reqwest::Error> for SourceError {
    /// Removes the URL, which may contain a password or a provider's API key.
    fn from(error: reqwest::Error) -> Self {
        Self::Http(error.without_url())
    }
}

impl From<BodyError> for SourceError {
    fn from(error: BodyError) -> Self {
        match error {
            BodyError::Connection(error) => error.into(),
            BodyError::TooLarge(error) => Self::Wrong(error.to_string()),
        }
    }
}

impl SourceError {
    /// Whether a retry may succeed in a moment.
    pub(crate) fn is_passing(&self) -> bool {
        match self {
            Self::Http(_) | Self::Silent => true,
            Self::Status(status) => {
                status.is_server_error() || *status == StatusCode::TOO_MANY_REQUESTS
            }
            Self::Pruned | Self::Wrong(_) | Self::Hasty | Self::Behind(_) => false,
        }
    }
}

/// Fetches the certified block of a height without verifying it. Returns `None` if the node does
/// not have it yet.
///
/// # Errors
/// The node does not respond, has pruned the block, or sends something else.
pub async fn certified_block(
    http: &reqwest::Client,
    source: &Url,
    height: Height,
) -> Result<Option<Commit>, SourceError> {
    get(http, source, height, 0).await.map(|(_, block)| block)
}

/// Requests the latest height of a source, which needs no block read or transfer.
pub(crate) async fn latest(http: &reqwest::Client, source: &Url) -> Result<Height, SourceError> {
    let answer =
        tokio::time::timeout(RESPONSE_START_TIMEOUT, get(http, source, Height(0), 0)).await;
    Ok(answer.map_err(|_| SourceError::Silent)??.0)
}

/// Requests a block. Returns the source's latest height, and the block if the source has it.
pub(crate) async fn get(
    http: &reqwest::Client,
    source: &Url,
    height: Height,
    wait: u64,
) -> Result<(Height, Option<Commit>), SourceError> {
    let mut url = ande_net::peer::join(source, &format!("/blocks/{height}"));
    if wait > 0 {
        url.set_query(Some(&format!("wait={wait}")));
    }
    let limit = DOWNLOAD_TIMEOUT + Duration::from_secs(wait);
    let begins = if wait > 0 { RESPONSE_START_TIMEOUT + Duration::from_secs(wait) } else { limit };
    let response = tokio::time::timeout(begins, http.get(url).timeout(limit).send()).await;
    let response = response.map_err(|_| SourceError::Silent)??;
    let latest = response.headers().get(HEADER_HEIGHT).and_then(|value| value.to_str().ok());
    let latest = latest.and_then(|text| text.parse().ok()).map(Height);
    match (response.status(), latest) {
        (StatusCode::OK, _) => {}
        // A 404 without the height header does not come from an ANDE node.
        (StatusCode::NOT_FOUND, Some(latest)) => return Ok((latest, None)),
        (StatusCode::GONE, _) => return Err(SourceError::Pruned),
        (other, _) => return Err(SourceError::Status(other)),
    }
    let bytes = body(response, Commit::MAX_BYTES).await?;
    let commit =
        Commit::from_canonical(&bytes).map_err(|error| SourceError::Wrong(error.to_string()))?;
    Ok((latest.unwrap_or(height).max(height), Some(commit)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_source_that_vanishes_is_given_up_soon_after_its_wait() {
        let mute = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let source = format!("http://{}", mute.local_addr().unwrap()).parse().unwrap();
        let (http, begun) = (
            ande_net::peer::http_client(10 * DOWNLOAD_TIMEOUT).unwrap(),
            tokio::time::Instant::now(),
        );
        let error = get(&http, &source, Height(1), 10).await.unwrap_err();
        assert!(error.is_passing() && begun.elapsed() < DOWNLOAD_TIMEOUT, "{error}");
        let begun = tokio::time::Instant::now();
        assert!(latest(&http, &source).await.is_err() && begun.elapsed() < DOWNLOAD_TIMEOUT / 2);
    }
}
