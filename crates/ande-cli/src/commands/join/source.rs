//! Reads a network file from a path or a URL.

use std::{convert::Infallible, fmt, path::PathBuf, str::FromStr, time::Duration};

use ande_config::NetworkFile;
use ande_devnet::is_loopback;
use eyre::{Context as _, Result, ensure};
use url::Url;

use crate::output::note;

/// Timeout for the download.
const TIMEOUT: Duration = Duration::from_secs(120);

/// The value of `--network`.
#[derive(Clone, Debug)]
pub(crate) enum Source {
    File(PathBuf),
    Url(Url),
}

impl FromStr for Source {
    type Err = Infallible;

    fn from_str(text: &str) -> Result<Self, Infallible> {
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
    /// Returns the text of the file, without a byte order mark.
    pub(super) async fn read(&self) -> Result<String> {
        let text = match self {
            Self::File(path) => NetworkFile::text(path).map_err(Into::into),
            Self::Url(url) => download(url).await,
        };
        text.wrap_err_with(|| format!("cannot read {self}"))
    }
}

async fn download(url: &Url) -> Result<String> {
    let http = ande_http_client::within([url], TIMEOUT).build()?;
    let mut response = http.get(url.clone()).send().await?.error_for_status()?;
    if response.url().scheme() == "http" && !is_loopback(url.host_str().unwrap_or_default()) {
        note("the download is not encrypted: compare the consensus address with the team's");
    }
    let mut bytes = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        bytes.extend_from_slice(&chunk);
        ensure!(bytes.len() <= NetworkFile::MAX_BYTES, "it is too large for a network file");
    }
    Ok(String::from_utf8(bytes)?.trim_start_matches('\u{feff}').to_owned())
}
