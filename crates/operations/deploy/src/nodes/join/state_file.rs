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
use ande_util::disk::free_bytes;
use eyre::{Context as _, Result, ensure};
use tempfile::NamedTempFile;
use url::Url;

use super::source::Source;

/// Timeout for connecting and for each read. The whole download has none, because the file can be
/// large.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Interval between progress reports.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

/// Copies the state file from beside the network file into `dir`, unless an intact one is there.
pub(super) async fn fetch(source: &Source, config: &NodeConfig, dir: &Path) -> Result<()> {
    let Genesis::Evm(genesis, _) = Genesis::read(config)? else { return Ok(()) };
    let Some(file) = GenesisStateFile::locate(config, &genesis) else { return Ok(()) };
    match source {
        Source::File(path) => {
            Ok(GenesisStateFile::copy(&path.with_file_name(ImportedState::FILE), &[file])?)
        }
        Source::Url(_) if file.verify().is_ok() => Ok(()),
        Source::Url(url) => {
            let url = url.join(ImportedState::FILE)?;
            // The download is copied, and the node's database needs even more space than the file.
            let downloaded = download(&url, dir, free_bytes(dir)? / 2).await;
            let copied = downloaded.and_then(|it| Ok(GenesisStateFile::copy(it.path(), &[file])?));
            copied.wrap_err_with(|| {
                format!("cannot get the state file from {url}; put a copy into {}", dir.display())
            })
        }
    }
}

/// Downloads at most `limit` decompressed bytes into a temporary file in `dir`.
#[expect(clippy::disallowed_methods, reason = "the response goes to the disk, within a limit")]
async fn download(url: &Url, dir: &Path, limit: u64) -> Result<NamedTempFile> {
    let http = ande_net::http_client::builder([url], TIMEOUT).read_timeout(TIMEOUT).build()?;
    let mut response = http.get(url.clone()).send().await?.error_for_status()?;
    let stated = response.content_length().unwrap_or(0);
    let (mut file, mut bytes, mut reported) = (NamedTempFile::new_in(dir)?, 0, Instant::now());
    while let Some(chunk) = response.chunk().await? {
        bytes += chunk.len() as u64;
        ensure!(
            bytes.max(stated) <= limit,
            "the file is larger than {} MiB, half of the free disk space: check the URL, or choose \
             a --dir on a larger disk",
            limit >> 20
        );
        file.write_all(&chunk)?;
        if reported.elapsed() >= PROGRESS_INTERVAL {
            reported = Instant::now();
            note(&format!("downloaded {} MiB of {}", bytes >> 20, ImportedState::FILE));
        }
    }
    Ok(file)
}

#[cfg(test)]
mod tests {
    use std::{io::Read as _, net::TcpListener};

    use super::*;

    #[tokio::test]
    async fn an_endless_download_ends_at_its_limit_and_leaves_no_file() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap()).parse().unwrap();
        std::thread::spawn(move || -> std::io::Result<()> {
            let (mut stream, _) = listener.accept()?;
            let _ = stream.read(&mut [0; 4096])?;
            stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n")?;
            loop {
                stream.write_all(&[0; 4096])?;
            }
        });
        let dir = tempfile::tempdir().unwrap();
        let error = download(&url, dir.path(), 1 << 20).await.unwrap_err().to_string();
        assert!(error.contains("larger than 1 MiB"), "{error}");
        assert_eq!(dir.path().read_dir().unwrap().count(), 0);
    }
}
