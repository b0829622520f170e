//! Puts the standard contracts of a public L1 on anvil.

use std::{path::Path, process::Command};

/// Installs Multicall3, Permit2, CreateX, WETH, the ERC-4337 entry points and Safe on the anvil at
/// `url`, where `ande network` expects them. Call it once per chain.
///
/// # Panics
/// The packages are not installed, or anvil rejects a request.
pub async fn install_predeploys(url: &str) {
    let packages = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tools/predeploy-contracts");
    assert!(
        packages.join("node_modules").exists(),
        "the contracts are not installed; run `npm install --no-save` in tools/predeploy-contracts"
    );
    let mut node = Command::new("node");
    node.arg(packages.join("install.mjs")).arg(url);
    let output = tokio::task::spawn_blocking(move || node.output()).await.unwrap().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}
