//! Reads a network file from a path or a URL.

use std::{fmt, path::PathBuf, str::FromStr, time::Duration};

use ande_config::NetworkFile;
use ande_net::http_client::{MAX_REPORT_BYTES, body, is_loopback, parsed_size};
use ande_util::text_file::decode;
use eyre::{Context as _, Result, ensure};
use url::Url;

/// Timeout for the download.
const TIMEOUT: Duration = Duration::from_secs(120);
/// Maximum ratio of a large document's parsed size to its length. A genesis of empty accounts
/// without any whitespace has a ratio below 6.
const MAX_PARSED_FACTOR: usize = 6;

/// The value of `--network`.
#[derive(Clone, Debug)]
pub enum Source {
    /// A local file.
    File(PathBuf),
    /// An HTTP or HTTPS URL.
    Url(Url),
}

impl FromStr for Source {
    type Err = !;

    fn from_str(text: &str) -> Result<Self, !> {
        let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        Ok(url.map_or_else(|| Self::File(text.into()), Self::Url))
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => path.display().fmt(f),
            Self::Url(url) => url.fmt(f),
        }
    }
}

impl Source {
    /// The environment variable that names the network file for `ande bridge` and `ande fees`.
    pub const VARIABLE: &str = "NETWORK";

    /// Returns the text of the file, without a byte order mark.
    pub(super) async fn read(&self) -> Result<String> {
        let text = match self {
            Self::File(path) => NetworkFile::text(path).map_err(Into::into),
            Self::Url(url) => download(url).await,
        };
        text.wrap_err_with(|| format!("cannot read {self}"))
    }

    /// Reads and parses the file. The genesis is not validated.
    ///
    /// # Errors
    /// The file cannot be read, or is not a network file.
    pub async fn parse(&self) -> Result<NetworkFile> {
        let network = async { eyre::Ok(NetworkFile::parse(&self.read().await?)?) }.await;
        network.wrap_err_with(|| {
            format!("--network or {} is {self}, which is not a usable network file", Self::VARIABLE)
        })
    }
}

async fn download(url: &Url) -> Result<String> {
    // The file names the contracts that receive stake and deposits. `https_only` covers redirects.
    let is_local = is_loopback(url.host_str().unwrap_or_default());
    ensure!(
        is_local || url.scheme() == "https",
        "anyone on the way could change a plain HTTP download: use an HTTPS URL, or a copy of the \
         file from the chain's team"
    );
    let http = ande_net::http_client::within([url], TIMEOUT).https_only(!is_local).build()?;
    read_document(http.get(url.clone()), NetworkFile::MAX_BYTES).await
}

/// Downloads a genesis or a network file, and decodes it like a local file. `limit` counts only
/// bytes, so that every file that a node accepts from its disk can also be downloaded.
pub(super) async fn read_document(get: reqwest::RequestBuilder, limit: usize) -> Result<String> {
    let mut text = decode(&body(get.send().await?.error_for_status()?, limit).await?)?;
    ensure!(
        parsed_size(text.as_bytes()) <= MAX_REPORT_BYTES.max(MAX_PARSED_FACTOR * text.len()),
        "it has too many JSON values for a file of {} bytes; check the URL, or use another server",
        text.len()
    );
    Ok(std::mem::take(&mut *text))
}
