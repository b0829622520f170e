//! `ande network import`: converts the state dump of another chain into a state file.

use std::{
    cell::Cell,
    fs::{self, File},
    io::{self, BufReader, Read},
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use alloy::{
    eips::BlockNumberOrTag,
    primitives::{B256, U64},
    rpc::client::RpcClient,
    transports::http::Http,
};
use ande_client::{amount::format_tokens, text::note};
use ande_execution::{
    Collision, EvmGenesis, ImportedState, Resolution, state::StateSummary, system_contracts,
};
use ande_sync::{DumpProgress, GenesisStateFile, ImportedGenesis, add_imported_state, import_dump};
use clap::{ArgGroup, Args};
use eyre::{ContextCompat as _, Result, WrapErr as _, ensure};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use url::Url;

use super::{genesis::GENESIS_FILE, source::Source, write_durably};
use crate::output::Output;

/// Interval between progress reports.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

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
        let state = self.convert(root, &file)?;
        let genesis = template.map(|genesis| write_genesis(genesis, &file, &genesis_file));
        let genesis = genesis.transpose().inspect_err(|_| drop(fs::remove_file(&file)))?;
        let imported = Imported { state, file, genesis, left_behind: LEFT_BEHIND };
        output.show(&imported, |it| it.lines(&genesis_file))
    }

    fn convert(&self, root: B256, file: &Path) -> Result<StateSummary> {
        let name = || self.dump.display().to_string();
        let (input, size): (Box<dyn Read>, _) = if self.dump == Path::new("-") {
            (Box::new(io::stdin()), 0)
        } else {
            let file = File::open(&self.dump).wrap_err_with(name)?;
            let size = file.metadata().wrap_err_with(name)?.len();
            (Box::new(file), size)
        };
        fs::create_dir_all(&self.dir)
            .wrap_err_with(|| format!("cannot create {}", self.dir.display()))?;
        let (bytes, mut report) = (Cell::new(0), reporter());
        let input = BufReader::with_capacity(1 << 16, Counted { input, bytes: &bytes });
        let on_progress = |progress| {
            report(&|| match progress {
                DumpProgress::Reading { accounts } => match (100 * bytes.get()).checked_div(size) {
                    Some(percent) => format!("read {accounts} accounts, {percent}% of the dump"),
                    None => format!("read {accounts} accounts, {} MiB", bytes.get() >> 20),
                },
                DumpProgress::Hashing { done, all } => {
                    format!("computing the state root, {}%", 100 * done / all)
                }
            });
        };
        import_dump(input, root, file, on_progress).wrap_err_with(name)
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

/// Reads `chain.imported_state` of `network.toml`, and rejects the sections that need a bridge.
pub(super) fn read_key(source: &Source) -> Option<GenesisStateFile> {
    const KEY: &str = "chain.imported_state";
    let root = source.item(KEY)?.as_str().and_then(|text| text.parse().ok());
    let file = GenesisStateFile::new(&source.path, root.unwrap_or_default());
    if root.is_none() {
        source.problem(KEY, "must be the old chain's state root in quotes: 0x and 64 hex digits");
    } else if let Err(error) = file.check() {
        source.problem(KEY, format!("needs its file from `ande network import`: {error}"));
    }
    for (section, reason) in [
        ("bridge", "holders of the imported ether could withdraw what others deposit"),
        ("fees", "fees need a bridge; set pool.min_tip on the nodes instead"),
    ] {
        if let Some(item) = source.item(section) {
            source.problem(section, format!("must be removed with {KEY}: {reason}"));
            // Its keys are not unknown, so do not report each of them.
            for (name, _) in item.as_table_like().into_iter().flat_map(|table| table.iter()) {
                source.item(&format!("{section}.{name}"));
            }
        }
    }
    Some(file)
}

/// Makes `genesis` continue the state in `file`, with progress, and reports every collision.
pub(super) fn continue_state(genesis: &mut Value, file: &Path) -> Result<ImportedGenesis> {
    let mut report = reporter();
    let imported = add_imported_state(genesis, file, |done| {
        report(&|| format!("computing the genesis state root, {done} accounts and slots done"));
    })?;
    for Collision { address, resolution } in &imported.collisions {
        let outcome = match resolution {
            Resolution::SameCode => "has the same contract there, and keeps it with its storage",
            Resolution::CodeAdded => "has only ether there, which the new contract keeps",
            Resolution::Kept => "has a DIFFERENT account there, which stays in its place",
        };
        note(&format!("the genesis adds {address}; the imported state {outcome}"));
    }
    Ok(imported)
}

/// Reads a genesis, and replaces its accounts with the system contracts. The old chain's `alloc`
/// could bring back accounts that the chain has since removed.
fn read_template(path: &Path) -> Result<Value> {
    let read = || {
        let mut genesis: Map<_, _> = serde_json::from_str(&ande_keys::read_text(path)?)?;
        let alloc = system_contracts().map(|(address, code)| {
            (address.to_string(), json!({ "balance": "0x0", "nonce": "0x1", "code": code }))
        });
        genesis.insert("alloc".to_owned(), Map::from_iter(alloc).into());
        let genesis = Value::from(genesis);
        EvmGenesis::of_new_chain(&genesis.to_string())?;
        eyre::Ok(genesis)
    };
    read().wrap_err_with(|| path.display().to_string())
}

fn write_genesis(mut genesis: Value, state_file: &Path, path: &Path) -> Result<ImportedGenesis> {
    let imported = continue_state(&mut genesis, state_file)?;
    write_durably(path, &format!("{genesis:#}\n"))?;
    Ok(imported)
}

/// Returns the state root of a block of the old chain.
async fn old_root(url: &Url, block: Option<u64>) -> Result<B256> {
    #[derive(Debug, Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Block {
        number: U64,
        state_root: B256,
    }
    let http = ande_http_client::for_rpc(url)?;
    let client = RpcClient::new(Http::with_client(http, url.clone()), false);
    let tag = block.map_or(BlockNumberOrTag::Latest, BlockNumberOrTag::Number);
    let found: Option<Block> = client.request("eth_getBlockByNumber", (tag, false)).await?;
    let Block { number, state_root } = found.wrap_err("the old chain does not have that block")?;
    note(&format!("block {number} of the old chain has the state root {state_root}"));
    Ok(state_root)
}

/// Returns a function that prints a progress message at intervals.
fn reporter() -> impl FnMut(&dyn Fn() -> String) {
    let mut last = Instant::now();
    move |message| {
        if last.elapsed() >= PROGRESS_INTERVAL {
            last = Instant::now();
            note(&message());
        }
    }
}

/// Counts the bytes that are read.
struct Counted<'a> {
    input: Box<dyn Read>,
    bytes: &'a Cell<u64>,
}

impl Read for Counted<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.input.read(buffer)?;
        self.bytes.update(|bytes| bytes + read as u64);
        Ok(read)
    }
}
