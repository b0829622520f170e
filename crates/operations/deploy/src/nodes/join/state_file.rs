//! Gets the state file of a network that continues the state of another chain.

use std::{
    io::Write as _,
    path::Path,
    time::{Duration, Instant},
};

use ande_client::text::note;
use ande_config::{Genesis, NodeConfig};
use ande_execution::ImportedState;
use ande_sync::GenesisStateFile;
use eyre::{Context as _, Result};
use tempfile::NamedTempFile;
use url::Url;

use super::source::Source;

/// Timeout for connecting and for each read. The whole download has none, because the file can be
/// large.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Interval between progress reports.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

/// Copies the state file from beside the network file into `dir`, unless it is there already.
pub(super) async fn fetch(source: &Source, config: &NodeConfig, dir: &Path) -> Result<()> {
    let Genesis::Evm(genesis, _) = Genesis::read(config)? else { return Ok(()) };
    let needed = GenesisStateFile::locate(config, &genesis).filter(|file| file.check().is_err());
    let Some(file) = needed else { return Ok(()) };
    match source {
        Source::File(path) => Ok(file.copy_from(&path.with_file_name(ImportedState::FILE))?),
        Source::Url(url) => {
            let url = url.join(ImportedState::FILE)?;
            let copied = download(&url, dir).await.and_then(|it| Ok(file.copy_from(it.path())?));
            copied.wrap_err_with(|| {
                format!("cannot get the state file from {url}; put a copy into {}", dir.display())
            })
        }
    }
}

#[expect(clippy::disallowed_methods, reason = "a state has no maximum size, and goes to the disk")]
async fn download(url: &Url, dir: &Path) -> Result<NamedTempFile> {
    let http = ande_net::http_client::builder([url], TIMEOUT).read_timeout(TIMEOUT).build()?;
    let mut response = http.get(url.clone()).send().await?.error_for_status()?;
    let (mut file, mut bytes, mut reported) = (NamedTempFile::new_in(dir)?, 0, Instant::now());
    while let Some(chunk) = response.chunk().await? {
        file.write_all(&chunk)?;
        bytes += chunk.len();
        if reported.elapsed() >= PROGRESS_INTERVAL {
            reported = Instant::now();
            note(&format!("downloaded {} MiB of {}", bytes >> 20, ImportedState::FILE));
        }
    }
    Ok(file)
}
