//! Converts the state dump of another chain into a state file, and makes a genesis continue it.

use std::{
    cell::Cell,
    fs::{self, File},
    io::{self, BufReader, Read},
    path::Path,
    time::{Duration, Instant},
};

use alloy::{
    eips::BlockNumberOrTag,
    primitives::{B256, U64},
};
use ande_client::text::note;
use ande_execution::{Collision, EvmGenesis, Resolution, state::StateSummary, system_contracts};
use ande_sync::{DumpProgress, ImportedGenesis, add_imported_state, import_dump};
use eyre::{ContextCompat as _, Result, WrapErr as _};
use serde::Deserialize;
use serde_json::{Map, Value, json};
use url::Url;

use crate::write::write_durably;

/// Interval between progress reports.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);

/// Converts a dump, or standard input for `-`, into the state file `file`.
///
/// # Errors
/// The dump is invalid, or its state root is not `root`.
pub fn convert(dump: &Path, root: B256, file: &Path) -> Result<StateSummary> {
    let name = || dump.display().to_string();
    let (input, size): (Box<dyn Read>, _) = if dump == Path::new("-") {
        (Box::new(io::stdin()), 0)
    } else {
        let file = File::open(dump).wrap_err_with(name)?;
        let size = file.metadata().wrap_err_with(name)?.len();
        (Box::new(file), size)
    };
    if let Some(dir) = file.parent() {
        fs::create_dir_all(dir).wrap_err_with(|| format!("cannot create {}", dir.display()))?;
    }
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
pub fn read_template(path: &Path) -> Result<Value> {
    let read = || {
        let mut genesis: Map<_, _> = serde_json::from_str(&ande_util::text_file::read_text(path)?)?;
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

/// Writes a genesis that continues the state in `state_file` to `path`.
pub fn write_genesis(
    mut genesis: Value,
    state_file: &Path,
    path: &Path,
) -> Result<ImportedGenesis> {
    let imported = continue_state(&mut genesis, state_file)?;
    write_durably(path, &format!("{genesis:#}\n"))?;
    Ok(imported)
}

/// Returns the state root of a block of the old chain.
pub async fn old_root(url: &Url, block: Option<u64>) -> Result<B256> {
    #[derive(Debug, Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Block {
        number: U64,
        state_root: B256,
    }
    let client = ande_client::provider::client(url, ande_l1::ANY_CHAIN)?;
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
