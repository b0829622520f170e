//! `ande snapshot`: snapshot export and import, and state sync.

use std::{
    path::PathBuf,
    time::{Duration, Instant},
};

use ande_client::text::note;
use ande_config::{NodeConfig, Overrides};
use ande_membership::FallbackFault;
use ande_primitives::Height;
use ande_sync::{
    Exported, Imported, export_snapshot, export_state, fetch_snapshot, import_snapshot,
};
use clap::{Args, Subcommand};
use eyre::{Result, ensure, eyre};
use url::Url;

use crate::{config_file::ConfigFile, output::Output};

/// Interval between progress reports.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

#[derive(Debug, Subcommand)]
pub(crate) enum SnapshotCommand {
    /// Export all blocks and their certificates to a file; the node may be running
    ///
    /// With `--state`, the file instead contains the latest state and the last blocks. Its size
    /// then depends on state size, not on chain length.
    #[command(after_help = "Examples:\n  \
        ande snapshot export --config node.toml chain.snapshot\n  \
        ande snapshot export --config node.toml --state state.snapshot")]
    Export {
        #[command(flatten)]
        config: ConfigFile,
        /// Export the latest state of a running node, without history
        #[arg(long)]
        state: bool,
        #[command(flatten)]
        source: Source,
        /// Output file; an existing file is never replaced
        file: PathBuf,
    },
    /// State sync: initialise an empty data directory from another node's latest state
    ///
    /// State sync time depends on state size, not on chain length. You need not trust the other
    /// node: the block must be signed by the validators, and every chunk is verified against the
    /// block's state root. To resume an interrupted sync, run the command again. The new node has
    /// no older blocks.
    #[command(after_help = "Example:\n  \
        ande snapshot fetch --config node.toml --from https://node.example")]
    Fetch {
        #[command(flatten)]
        config: ConfigFile,
        #[command(flatten)]
        source: Source,
        #[command(flatten)]
        fallback: FallbackTrust,
    },
    /// Initialise an empty data directory from a snapshot file
    ///
    /// You need not trust the file. Every block must extend the previous block, be signed by a
    /// quorum of the validator set that L1 defines for its epoch, and execute to the results in its
    /// header. At the first invalid block the import stops and leaves no data behind. Keys and the
    /// slashing protection file are not touched.
    #[command(after_help = "Example:\n  \
        ande snapshot import --config node.toml chain.snapshot")]
    Import {
        #[command(flatten)]
        config: ConfigFile,
        #[command(flatten)]
        fallback: FallbackTrust,
        /// Snapshot file to import
        file: PathBuf,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Source {
    /// Node to download the state from, not a load balancer [default: the first of `follow.sources`
    /// for `fetch`, the configured node for `export --state`]
    #[arg(long, value_name = "URL")]
    from: Option<Url>,
}

#[derive(Debug, Args)]
pub(crate) struct FallbackTrust {
    /// Trust the `[cluster.fallback]` section, which a node without data cannot verify
    #[arg(long)]
    trust_fallback: bool,
}

impl FallbackTrust {
    /// After a fallback, a snapshot is verified against the configured members instead of the
    /// contract's validators, so the operator must confirm them.
    fn check(&self, node: &NodeConfig) -> Result<()> {
        if ande_membership::has_fallback(node) && !self.trust_fallback {
            return Err(FallbackFault::Unverified("this node has no data yet").into());
        }
        Ok(())
    }
}

impl Source {
    fn or(self, other: Option<&Url>) -> Result<Url> {
        self.from.or_else(|| other.cloned()).ok_or_else(|| {
            eyre!("no source node: pass --from, or set follow.sources in the configuration")
        })
    }
}

impl SnapshotCommand {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        let (Self::Export { config, .. }
        | Self::Fetch { config, .. }
        | Self::Import { config, .. }) = &self;
        let node = ande_config::load(&config.path, &Overrides::default())?;
        if let Self::Fetch { fallback, .. } | Self::Import { fallback, .. } = &self {
            fallback.check(&node)?;
        }
        match self {
            Self::Export { file, state, source, .. } => {
                let exported = if state {
                    let source = source.or(own_address(&node).as_ref())?;
                    export_state(&node, &source, &file, chunk_reporter()).await?
                } else {
                    ensure!(
                        source.from.is_none(),
                        "--from requires --state: blocks are exported from the local data \
                         directory"
                    );
                    export_snapshot(&node, &file, reporter()).await?
                };
                output.show(&exported, |it: &Exported| {
                    format!(
                        "blocks       {} with {} transactions\n\
                         block        {}\n\
                         file         {} ({} bytes)\n",
                        it.height,
                        it.transactions,
                        it.execution_hash,
                        file.display(),
                        it.bytes
                    )
                })
            }
            Self::Fetch { source, .. } => {
                let source = source.or(node.follow_sources.first())?;
                let fetched = fetch_snapshot(&node, &source, chunk_reporter()).await?;
                output.show(&fetched, |it: &Imported| {
                    format!(
                        "block        {} {}\nstate root   {}, verified\ndirectory    {}\n",
                        it.height,
                        it.execution_hash,
                        it.state_root,
                        node.data_dir.display()
                    )
                })
            }
            Self::Import { file, .. } => {
                let imported = import_snapshot(&node, &file, reporter()).await?;
                if imported.void_blocks > 0 {
                    let void = imported.void_blocks;
                    note(&format!(
                        "the last {void} blocks were reorged out by a new era, and were skipped"
                    ));
                }
                output.show(&imported, |it: &Imported| {
                    format!(
                        "blocks       {} with {} transactions, all verified\n\
                         block        {}\n\
                         state root   {}\n\
                         directory    {}\n",
                        it.height,
                        it.transactions,
                        it.execution_hash,
                        it.state_root,
                        node.data_dir.display()
                    )
                })
            }
        }
    }
}

/// Returns the JSON-RPC URL of the configured node.
fn own_address(node: &NodeConfig) -> Option<Url> {
    let mut address = node.rpc.listen;
    if address.ip().is_unspecified() {
        address.set_ip(std::net::Ipv4Addr::LOCALHOST.into());
    }
    format!("http://{address}").parse().ok()
}

/// Returns a callback that prints the number of downloaded chunks at intervals.
fn chunk_reporter() -> impl FnMut(u64) {
    let mut last = Instant::now();
    move |chunks| {
        if last.elapsed() >= PROGRESS_INTERVAL {
            last = Instant::now();
            note(&format!("downloaded {chunks} state chunks"));
        }
    }
}

/// Returns a callback that prints the current block at intervals.
fn reporter() -> impl FnMut(Height, Height) {
    let mut last = Instant::now();
    move |at, of| {
        if last.elapsed() >= PROGRESS_INTERVAL {
            last = Instant::now();
            note(&format!("block {at} of {of}"));
        }
    }
}
