//! `ande network import`: converts the state dump of another chain into a state file.

use std::{
    fs,
    path::{Path, PathBuf},
};

use alloy::primitives::B256;
use ande_client::amount::format_tokens;
use ande_deploy::{
    genesis::GENESIS_FILE,
    network::import::{convert, old_root, read_template, write_genesis},
};
use ande_execution::{ImportedState, state::StateSummary};
use ande_sync::ImportedGenesis;
use clap::{ArgGroup, Args};
use eyre::{ContextCompat as _, Result, WrapErr as _, ensure};
use serde::Serialize;
use url::Url;

use crate::output::Output;

/// The parts of a chain that are lost when only its state is moved.
const LEFT_BEHIND: [&str; 5] = [
    "Blocks, transactions, receipts and logs. Keep the old node for queries about them.",
    "Block numbers and hashes. The new chain starts at block 0, which breaks contracts that have \
     stored block numbers, such as governors and vote checkpoints.",
    "Pending transactions, and all blocks after the dump. Stop the old chain before you dump it.",
    "The old chain's bridges, custom precompiles and consensus settings.",
    "Backing for its ether. No deposit on L1 covers it, so the new chain cannot have ANDE's bridge.",
];

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("root").required(true).args(["state_root", "old_rpc"])))]
pub(crate) struct ImportArgs {
    /// Output of `geth snapshot dump`, `geth dump`, `reth db list --json` or `anvil --dump-state`;
    /// `-` reads standard input
    dump: PathBuf,
    /// State root of the old chain's last block
    #[arg(long, value_name = "HASH")]
    state_root: Option<B256>,
    /// JSON-RPC endpoint of the old chain, which supplies the state root
    #[arg(long, value_name = "URL")]
    old_rpc: Option<Url>,
    /// The block that was dumped [default: the latest block at --old-rpc]
    #[arg(long, value_name = "NUMBER", conflicts_with = "state_root")]
    block: Option<u64>,
    /// Also write a genesis.json for `ande init cluster`, with the chain ID, forks and gas limit of
    /// this genesis file. Its alloc is ignored
    #[arg(long, value_name = "FILE")]
    genesis: Option<PathBuf>,
    /// Output directory, which also holds the temporary files; created if missing
    #[arg(long, value_name = "DIR", default_value = ".")]
    dir: PathBuf,
}

/// Result of `ande network import`.
#[derive(Debug, Serialize)]
struct Imported {
    #[serde(flatten)]
    state: StateSummary,
    file: PathBuf,
    #[serde(flatten)]
    genesis: Option<ImportedGenesis>,
    left_behind: [&'static str; 5],
}

impl ImportArgs {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        let (file, genesis_file) =
            (self.dir.join(ImportedState::FILE), self.dir.join(GENESIS_FILE));
        // Find every mistake in the arguments before the long work.
        let template = self.genesis.as_deref().map(read_template).transpose()?;
        for path in [Some(&file), template.as_ref().map(|_| &genesis_file)].into_iter().flatten() {
            ensure!(!path.exists(), "{} exists: remove it, or pass another --dir", path.display());
        }
        let root = match &self.old_rpc {
            Some(url) => old_root(url, self.block).await.wrap_err("--old-rpc cannot be used")?,
            None => self.state_root.wrap_err("pass --state-root or --old-rpc")?,
        };
        let state = convert(&self.dump, root, &file)?;
        let genesis = template.map(|genesis| write_genesis(genesis, &file, &genesis_file));
        let genesis = genesis.transpose().inspect_err(|_| drop(fs::remove_file(&file)))?;
        let imported = Imported { state, file, genesis, left_behind: LEFT_BEHIND };
        output.show(&imported, |it| it.lines(&genesis_file))
    }
}

impl Imported {
    fn lines(&self, genesis_file: &Path) -> String {
        let StateSummary { state_root, accounts, contracts, slots, balance } = self.state;
        let mut text = format!(
            "state root    {state_root}, equal to the old chain's\n\
             accounts      {accounts}\n\
             contracts     {contracts}\n\
             slots         {slots}\n\
             ether         {}\n\
             state file    {}\n",
            format_tokens(balance),
            self.file.display()
        );
        if let Some(genesis) = &self.genesis {
            text += &format!("genesis hash  {}\n", genesis.genesis_hash);
        }
        text += "\nThese do not come along:\n";
        text.extend(self.left_behind.map(|item| format!("  * {item}\n")));
        text + &match self.genesis {
            Some(_) => {
                format!("\nNext: ande init cluster --genesis {} URL...\n", genesis_file.display())
            }
            None => format!(
                "\nNext: keep the state file beside network.toml. There, remove [bridge] and [fees], \
                 and add to [chain]:\n  imported_state = \"{state_root}\"\n"
            ),
        }
    }
}
