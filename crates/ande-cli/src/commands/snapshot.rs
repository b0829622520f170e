//! `ande snapshot`: the chain, or the state after its newest block, from elsewhere.

use std::{
    path::PathBuf,
    time::{Duration, Instant},
};

use ande_node::{
    Exported, FallbackFault, Imported,
    config::{self, NodeConfig, Overrides},
    export_snapshot, export_state, fetch_snapshot, import_snapshot,
};
use ande_primitives::Height;
use clap::{Args, Subcommand};
use eyre::{Result, ensure, eyre};
use url::Url;

use crate::{
    config_file::ConfigFile,
    output::{Output, note},
};

/// Time between reports of long work.
const REPORT: Duration = Duration::from_secs(2);

#[derive(Debug, Subcommand)]
pub(crate) enum SnapshotCommand {
    /// Write every block and its certificate into a new file; the node may run
    ///
    /// With `--state` the file has the newest state and the last blocks instead. It is as large as the state,
    /// however long the chain is.
    #[command(after_help = "Examples:\n  \
        ande snapshot export --config node.toml chain.snapshot\n  \
        ande snapshot export --config node.toml --state state.snapshot")]
    Export {
        #[command(flatten)]
        config: ConfigFile,
        /// The newest state of a running node, and no history
        #[arg(long)]
        state: bool,
        #[command(flatten)]
        source: Source,
        /// File to write; an existing one is never replaced
        file: PathBuf,
    },
    /// Make the data directory of a node that has none out of the newest state of another node
    ///
    /// Takes as long as the state is large, however long the chain is. You need not trust the other node:
    /// validators must have signed the block, and every piece must have the hash that the block names. An
    /// interrupted copy goes on with the next call. The new node has no older blocks.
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
    /// Make the data directory of a node that has none out of such a file
    ///
    /// The file need not come from somebody you trust. Every block must extend the one before it, be
    /// signed by a quorum of the validators that the settlement chain names for its epoch, and
    /// execute to what it says. At the first that does not, this ends and leaves nothing behind.
    /// Keys and sign guard stay where they are.
    #[command(after_help = "Example:\n  \
        ande snapshot import --config node.toml chain.snapshot")]
    Import {
        #[command(flatten)]
        config: ConfigFile,
        #[command(flatten)]
        fallback: FallbackTrust,
        /// File to read
        file: PathBuf,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Source {
    /// Node that has the state, and not a load balancer. By itself `fetch` asks the first of `follow.sources`,
    /// and `export --state` the node of this configuration
    #[arg(long, value_name = "URL")]
    from: Option<Url>,
}

#[derive(Debug, Args)]
pub(crate) struct FallbackTrust {
    /// Accept the `[cluster.fallback]` of the configuration, which a node without data cannot verify
    #[arg(long)]
    trust_fallback: bool,
}

impl FallbackTrust {
    /// After a fallback the members in the configuration prove a snapshot, instead of the contract's validators.
    fn check(&self, node: &NodeConfig) -> Result<()> {
        if ande_node::has_fallback(node) && !self.trust_fallback {
            return Err(FallbackFault::Unverified("this node has no data yet").into());
        }
        Ok(())
    }
}

impl Source {
    fn or(self, other: Option<&Url>) -> Result<Url> {
        self.from.or_else(|| other.cloned()).ok_or_else(|| {
            eyre!("no node to ask: name one with --from, or in follow.sources of the configuration")
        })
    }
}

impl SnapshotCommand {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        let (Self::Export { config, .. }
        | Self::Fetch { config, .. }
        | Self::Import { config, .. }) = &self;
        let node = config::load(&config.path, &Overrides::default())?;
        if let Self::Fetch { fallback, .. } | Self::Import { fallback, .. } = &self {
            fallback.check(&node)?;
        }
        match self {
            Self::Export { file, state, source, .. } => {
                let exported = if state {
                    let source = source.or(own_address(&node).as_ref())?;
                    export_state(&node, &source, &file, piece_reporter()).await?
                } else {
                    ensure!(
                        source.from.is_none(),
                        "--from needs --state: blocks come from the data directory"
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
                        it.block_hash,
                        file.display(),
                        it.bytes
                    )
                })
            }
            Self::Fetch { source, .. } => {
                let source = source.or(node.follow_sources.first())?;
                let fetched = fetch_snapshot(&node, &source, piece_reporter()).await?;
                output.show(&fetched, |it: &Imported| {
                    format!(
                        "block        {} {}\n\
                         state root   {}, proved\n\
                         directory    {}\n",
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
                        "the last {void} blocks are void since a new era began, and left out"
                    ));
                }
                output.show(&imported, |it: &Imported| {
                    format!(
                        "blocks       {} with {} transactions, all proved\n\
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

/// Where the node of this configuration answers.
fn own_address(node: &NodeConfig) -> Option<Url> {
    let mut address = node.rpc.listen;
    if address.ip().is_unspecified() {
        address.set_ip(std::net::Ipv4Addr::LOCALHOST.into());
    }
    format!("http://{address}").parse().ok()
}

/// Tells now and then how many pieces are there.
fn piece_reporter() -> impl FnMut(u64) {
    let mut last = Instant::now();
    move |pieces| {
        if last.elapsed() >= REPORT {
            last = Instant::now();
            note(&format!("{pieces} pieces of the state"));
        }
    }
}

/// Tells now and then how far it is.
fn reporter() -> impl FnMut(Height, Height) {
    let mut last = Instant::now();
    move |at, of| {
        if last.elapsed() >= REPORT {
            last = Instant::now();
            note(&format!("block {at} of {of}"));
        }
    }
}
