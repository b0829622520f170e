//! `cargo xtask upgrade`: builds the node of each released commit, and replaces it under load by this one.

use std::{fs, path::PathBuf, process::Command};

use eyre::Result;

use crate::{
    check::{AS_TESTS, FEATURES, PRODUCT},
    setup,
    steps::{cargo, root, step, target_dir},
};

/// The released commits, v0.1.0 to v0.3.0. Their chains are in `crates/ande-testkit/fixtures`.
const RELEASED: [&str; 3] = ["a54b77e", "ab22800", "4a878ee"];
/// Their libraries compile several times as fast like this.
const QUICK: [&str; 4] =
    ["--config", r#"profile.dev.package."*".opt-level=0"#, "--config", "profile.dev.debug=false"];

pub(crate) fn run() -> Result<()> {
    setup::network()?;
    let product = |command| {
        let mut cargo = cargo();
        cargo.args([command, "--locked"]).args(PRODUCT).args(FEATURES).args(["--test", "cluster"]);
        cargo
    };
    step("build this version", product("build").arg("--bins").args(AS_TESTS))?;
    for commit in RELEASED {
        let node = build(commit)?;
        step(
            &format!("upgrade a cluster from {commit}"),
            product("test")
                .args(["--", "upgrade::", "without_gate::", "--nocapture", "--test-threads=1"])
                .env("RELEASED_COMMIT", commit)
                .env("RELEASED_NODE", node),
        )?;
    }
    Ok(())
}

/// Builds the node of a commit and returns its path. Each commit has its own target directory: with a shared one Cargo
/// could take the binary of the other commit for fresh.
fn build(commit: &str) -> Result<PathBuf> {
    let source = root().join(target_dir()).join("released").join(commit);
    let target = source.join("target");
    fs::create_dir_all(&source)?;
    let archive = source.with_extension("tar");
    step(
        "take the released commit out of the history",
        Command::new("git").args(["archive", commit, "--output"]).arg(&archive).current_dir(root()),
    )?;
    step("unpack it", Command::new("tar").arg("-xf").arg(&archive).current_dir(&source))?;
    let mut released = cargo();
    released.args(["build", "--locked", "--package", "ande-node"]).args(QUICK);
    released.arg("--target-dir").arg(&target).env("CARGO_INCREMENTAL", "0").current_dir(&source);
    step("build the released node (a first build takes several minutes)", &mut released)?;
    Ok(target.join("debug/ande-node"))
}
