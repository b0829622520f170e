//! One request to a node for a block. Nothing here proves it.

use std::time::Duration;

use ande_primitives::{Canonical as _, Commit, Height};
use reqwest::StatusCode;
use url::Url;

use crate::blocks::HEADER_HEIGHT;

/// Longest time for a block to arrive, beside the wait for it.
const TRANSFER: Duration = Duration::from_secs(15);
/// Longest time after that wait for the answer to begin. A source that vanishes without a word shows in no other way.
const OVERDUE: Duration = Duration::from_secs(4);

/// Why a source is left.
#[derive(Debug, thiserror::Error)]
pub enum SourceError {
    /// It does not answer, or too slowly.
    #[error(transparent)]
    Http(reqwest::Error),
    /// Its answer does not come when its wait for a block is over.
    #[error("it does not answer")]
    Silent,
    /// It has removed the block, or never had it.
    #[error(
        "it does not keep blocks that old; `ande snapshot fetch` gets the state of a newer one"
    )]
    Pruned,
    /// It refuses.
    #[error("it answers with status {0}")]
    Status(StatusCode),
    /// What it sends is no block, or not the one that was asked for.
    #[error("it sends a wrong block: {0}")]
    Wrong(String),
    /// It says at once that it has no next block, instead of waiting for it.
    #[error("it does not wait for the next block")]
    Hasty,
    /// It has fewer blocks than this node.
    #[error("its latest block is {0}")]
    Behind(Height),
}

impl From<reqwest::Error> for SourceError {
    /// The address may have a password or the key of a provider.
    fn from(error: reqwest::Error) -> Self {
        Self::Http(error.without_url())
    }
}

impl SourceError {
    /// Whether the same question may have another answer in a moment.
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

/// The certified block of a height as a node has it; none while there is none. Proves nothing.
///
/// # Errors
/// The node does not answer, no longer has the block, or sends something else.
pub async fn certified_block(
    http: &reqwest::Client,
    source: &Url,
    height: Height,
) -> Result<Option<Commit>, SourceError> {
    get(http, source, height, 0).await.map(|(_, block)| block)
}

/// The latest height of a source, which has nothing to read or send for that.
pub(crate) async fn latest(http: &reqwest::Client, source: &Url) -> Result<Height, SourceError> {
    let answer = tokio::time::timeout(OVERDUE, get(http, source, Height(0), 0)).await;
    Ok(answer.map_err(|_| SourceError::Silent)??.0)
}

/// The latest height of a source, and the block if it has it.
pub(crate) async fn get(
    http: &reqwest::Client,
    source: &Url,
    height: Height,
    wait: u64,
) -> Result<(Height, Option<Commit>), SourceError> {
    let mut url = ande_peer::join(source, &format!("/blocks/{height}"));
    if wait > 0 {
        url.set_query(Some(&format!("wait={wait}")));
    }
    let limit = TRANSFER + Duration::from_secs(wait);
    let begins = if wait > 0 { OVERDUE + Duration::from_secs(wait) } else { limit };
    let response = tokio::time::timeout(begins, http.get(url).timeout(limit).send()).await;
    let response = response.map_err(|_| SourceError::Silent)??;
    let latest = response.headers().get(HEADER_HEIGHT).and_then(|value| value.to_str().ok());
    let latest = latest.and_then(|text| text.parse().ok()).map(Height);
    match (response.status(), latest) {
        (StatusCode::OK, _) => {}
        // Without a height it is not a node that says so.
        (StatusCode::NOT_FOUND, Some(latest)) => return Ok((latest, None)),
        (StatusCode::GONE, _) => return Err(SourceError::Pruned),
        (other, _) => return Err(SourceError::Status(other)),
    }
    let bytes = ande_http_client::body(response, Commit::MAX_BYTES).await?;
    let bytes = bytes.ok_or_else(|| SourceError::Wrong("it does not end".to_owned()))?;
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
        let (http, begun) =
            (ande_peer::http_client(10 * TRANSFER).unwrap(), tokio::time::Instant::now());
        let error = get(&http, &source, Height(1), 10).await.unwrap_err();
        assert!(error.is_passing() && begun.elapsed() < TRANSFER, "{error}");
        let begun = tokio::time::Instant::now();
        assert!(latest(&http, &source).await.is_err() && begun.elapsed() < TRANSFER / 2);
    }
}
