//! ethrex importing the blocks of a node, through `dev-el import`.

use std::{
    collections::BTreeMap,
    env,
    fs::{self, File},
    io::Write as _,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use alloy_primitives::Bytes;
use ande_client::rpc::Rpc;
use ande_deploy::genesis::genesis_file;
use ande_devnet::repository_root;
use eyre::{ContextCompat as _, Result, WrapErr as _, ensure};
use serde::Deserialize;
use serde_json::json;
use tempfile::TempDir;

use super::{burst::Run, options::Subject};
use crate::target::Target;

/// The variable that names a built `dev-el`.
const BINARY_VARIABLE: &str = "DEV_EL_BIN";
/// The file with the concatenated RLP of the blocks.
const BLOCKS_FILE: &str = "blocks.rlp";
/// Timeout for a node to return a block.
const BLOCK_TIMEOUT: Duration = Duration::from_secs(30);

/// A release build of `tools/dev-el`.
pub(super) struct Ethrex {
    binary: PathBuf,
}

/// One line that `dev-el import` prints.
#[derive(Deserialize)]
struct Imported {
    number: u64,
    seconds: f64,
}

impl Ethrex {
    /// Builds the binary beside this one, unless the environment names a binary.
    pub(super) fn build(say: &dyn Fn(&str)) -> Result<Self> {
        if let Some(binary) = env::var_os(BINARY_VARIABLE) {
            return Ok(Self { binary: binary.into() });
        }
        say("building ethrex for release (a first build takes ten minutes and more)");
        let own = env::current_exe()?;
        let dir = own.ancestors().nth(2).wrap_err("no target directory")?.join("dev-el");
        let status = Command::new("cargo")
            .args(["build", "--release", "--locked", "--features", "jemalloc", "--manifest-path"])
            .arg(repository_root().join("tools/dev-el/Cargo.toml"))
            .arg("--target-dir")
            .arg(&dir)
            .status();
        ensure!(
            status.is_ok_and(|status| status.success()),
            "cannot build tools/dev-el; set {BINARY_VARIABLE} to a release build of it, or leave \
             `ethrex` out of --targets"
        );
        Ok(Self { binary: dir.join("release/dev-el") })
    }

    /// Imports an exported chain, and returns ethrex's time for the blocks of each run.
    pub(super) fn import(&self, files: &Path, runs: &[Run]) -> Result<Vec<Run>> {
        let output = Command::new(&self.binary)
            .arg("import")
            .args([genesis_file(files), files.join(BLOCKS_FILE)])
            .output()
            .wrap_err_with(|| {
                format!("cannot run {}; check {BINARY_VARIABLE}", self.binary.display())
            })?;
        let error = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "ethrex did not import the blocks: {error}");
        let mut times = BTreeMap::new();
        for line in serde_json::Deserializer::from_slice(&output.stdout).into_iter() {
            let Imported { number, seconds } = line?;
            times.insert(number, seconds);
        }
        let imported = |run: &Run| {
            let blocks = run.chain.as_ref().wrap_err("the run has no blocks")?.blocks.clone();
            let seconds = times.range(blocks).map(|(_, seconds)| seconds).sum();
            Ok(Run { target: Subject::Ethrex, seconds, chain: None, ..*run })
        };
        runs.iter().map(imported).collect()
    }
}

/// Writes the genesis and the blocks of a node to a temporary directory.
pub(super) async fn export(target: &Target) -> Result<TempDir> {
    let (cluster, files) = (target.cluster()?, tempfile::tempdir()?);
    fs::copy(genesis_file(&cluster.config().dir), genesis_file(files.path()))?;
    // Only the ops listener serves the `debug` namespace.
    let rpc = Rpc::new(cluster.nodes()[0].ops_url(), BLOCK_TIMEOUT)?;
    let mut file = File::create(files.path().join(BLOCKS_FILE))?;
    for number in 1..=rpc.height().await? {
        let block: Bytes = rpc.call("debug_getRawBlock", json!([format!("{number:#x}")])).await?;
        file.write_all(&block)?;
    }
    Ok(files)
}
