//! Copies the portal into the directory of a devnet or testnet, for its nodes to serve.

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use alloy::primitives::Address;
use ande_rpc::{PORTAL_INDEX, PORTAL_PATH};
use eyre::{Context as _, ContextCompat as _, Result};
use serde::Serialize;
use serde_json::json;

use crate::{
    files::{set_mode, write_json},
    local_contracts::BridgeContracts,
    tools::checkout,
};

/// Name of the copy in the network's directory.
pub(crate) const PORTAL_DIR: &str = "portal";
/// The remedy for an installation without the portal.
pub const PORTAL_MISSING: &str =
    "not installed; run `cargo xtask portal` in a checkout, or install the package";

/// The `contracts` of `portal.json`, with the names that `network.json` uses.
#[derive(Serialize)]
struct Addresses {
    consensus: Address,
    coordinator: Address,
    #[serde(flatten)]
    bridge: Option<BridgeContracts>,
}

/// Finds the built portal in the checkout, or else in the package of the running binary.
pub(crate) fn installed() -> Option<PathBuf> {
    let built = checkout().map(|root| root.join("web/portal/dist"));
    let binary = env::current_exe().ok();
    let packaged = binary.and_then(|it| Some(it.ancestors().nth(2)?.join("share/ande/portal")));
    built.into_iter().chain(packaged).find(|dir| dir.join(PORTAL_INDEX).is_file())
}

/// Returns the address of the portal on a node or load balancer.
pub(crate) fn url(rpc: &str) -> String {
    format!("{rpc}{PORTAL_PATH}")
}

/// The settings of the portal of one network.
pub(crate) struct Site<'a> {
    /// The network's name in the portal and in wallets.
    pub(crate) name: &'a str,
    /// The L1 endpoint, as a browser reaches it.
    pub(crate) l1_rpc: &'a str,
    pub(crate) consensus: Address,
    pub(crate) coordinator: Address,
}

impl Site<'_> {
    /// Copies the installed portal into the directory `network`, and writes its `portal.json`.
    ///
    /// # Errors
    /// No portal is installed, or a file cannot be copied.
    pub(crate) fn export(&self, network: &Path) -> Result<()> {
        let source = installed().wrap_err_with(|| format!("the portal is {PORTAL_MISSING}"))?;
        let Self { name, l1_rpc, consensus, coordinator } = *self;
        let contracts =
            Addresses { consensus, coordinator, bridge: BridgeContracts::load(network)? };
        let target = network.join(PORTAL_DIR);
        replace_files(&source, &target)
            .wrap_err_with(|| format!("cannot copy the portal to {}", target.display()))?;
        let settings = target.join("portal.json");
        write_json(&settings, &json!({ "name": name, "l1_rpc": l1_rpc, "contracts": contracts }))?;
        set_mode(&settings, 0o644)
    }
}

/// Makes the files in `target` equal to those in `source`, and readable by a container's user. The
/// directory itself stays, because a running container may have mounted it.
fn replace_files(source: &Path, target: &Path) -> Result<()> {
    fs::create_dir_all(target)?;
    set_mode(target, 0o755)?;
    for file in fs::read_dir(target)? {
        fs::remove_file(file?.path())?;
    }
    for file in fs::read_dir(source)? {
        let file = file?;
        let copy = target.join(file.file_name());
        fs::copy(file.path(), &copy)?;
        set_mode(&copy, 0o644)?;
    }
    Ok(())
}
