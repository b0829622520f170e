//! Creates the genesis of a new cluster, and keeps the test genesis on this machine.

use std::{fs, path::Path};

use alloy::primitives::Address;
use ande_client::amount::wei;
use ande_net::http_client::is_loopback;
use ande_primitives::forks::Fork;
use ande_util::text_file::read_text;
use eyre::{Context as _, Result, bail, ensure};
use serde_json::Value;

use super::MachinesOptions;
use crate::{
    genesis::{
        allocated_accounts, empty_genesis, funded_genesis, genesis_file, read_genesis,
        reject_test_genesis,
    },
    nodes::node_config::CONFIG_FILE,
};

/// Ether of each account that the operator names.
const FUNDED_ETHER: u64 = 1_000_000;
const REMEDY: &str = "other machines can reach these endpoints, so the cluster needs a genesis of \
    its own: in a new --dir, pass --chain-id and --fund, or --genesis";

/// Writes a genesis that funds only `accounts`, for [`super::init_machines`] to use. An existing
/// cluster keeps its genesis.
///
/// # Errors
/// The existing cluster has another chain ID or does not fund `accounts`, or the file cannot be written.
pub fn write_cluster_genesis(
    dir: &Path,
    options: &MachinesOptions,
    chain_id: u64,
    accounts: &[Address],
) -> Result<()> {
    if let Some(existing) = read_genesis(&dir.join("node-1"))? {
        ensure!(
            existing.chain_id() == chain_id,
            "the cluster in {} has the chain ID {}: choose another --dir for a new chain",
            dir.display(),
            existing.chain_id()
        );
        let text = ande_util::text_file::read_text(&genesis_file(&dir.join("node-1")))?;
        let allocated = allocated_accounts(&text)?;
        if let Some(account) = accounts.iter().find(|it| !allocated.contains(it)) {
            bail!(
                "the cluster in {} keeps its genesis, which does not fund {account}: choose another \
                 --dir for a new chain",
                dir.display()
            );
        }
        return Ok(());
    }
    let empty = empty_genesis(Fork::LATEST, chain_id, ande_preflight::REACHABLE_GAS_LIMIT);
    let mut text =
        serde_json::to_string_pretty(&funded_genesis(empty, accounts, wei(FUNDED_ETHER)))?;
    if let Some(fees) = options.fees {
        text = fees.apply(&text, &Value::Null)?;
    }
    fs::create_dir_all(dir).wrap_err_with(|| format!("cannot create {}", dir.display()))?;
    Ok(fs::write(genesis_file(dir), text)?)
}

/// Checks that [`super::init_machines`] would not make a test genesis reachable from other machines.
/// A cluster that they can reach already keeps its genesis, which cannot change any more.
///
/// # Errors
/// An endpoint is not a loopback address, and the genesis is the test genesis or derives from it.
pub fn check_cluster_genesis(dir: &Path, options: &MachinesOptions) -> Result<()> {
    if options.endpoints.iter().all(|url| url.host_str().is_some_and(is_loopback)) {
        return Ok(());
    }
    let first = dir.join("node-1");
    let existing = [first.as_path(), dir].map(genesis_file).into_iter().find(|file| file.exists());
    let Some(file) = options.genesis.clone().or(existing) else { bail!(REMEDY) };
    let text = read_text(&file).wrap_err_with(|| file.display().to_string())?;
    let is_kept = read_text(&genesis_file(&first)).is_ok_and(|kept| *kept == *text);
    if is_kept && listens_publicly(&first) {
        return Ok(());
    }
    reject_test_genesis(&text).wrap_err(REMEDY)
}

/// Returns whether a node's configuration has a listener on all addresses.
fn listens_publicly(node: &Path) -> bool {
    let config = read_text(&node.join(CONFIG_FILE)).unwrap_or_default();
    ["\"0.0.0.0:", "\"[::]:"].iter().any(|listener| config.contains(listener))
}
