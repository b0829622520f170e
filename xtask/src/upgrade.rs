//! `cargo xtask upgrade`: builds the node of the released commit, and replaces it under load by this one.

use std::{fs, process::Command};

use eyre::Result;

use crate::{
    check::{AS_TESTS, FEATURES, PRODUCT},
    setup,
    steps::{cargo, root, step, target_dir},
};

/// The commit whose chain is in `crates/ande-testkit/fixtures`.
const RELEASED: &str = "a54b77e";
/// Its libraries compile several times as fast like this.
const QUICK: [&str; 4] =
    ["--config", r#"profile.dev.package."*".opt-level=0"#, "--config", "profile.dev.debug=false"];

pub(crate) fn run() -> Result<()> {
    setup::network()?;
    let target = root().join(target_dir()).join("released");
    let source = target.join(RELEASED);
    fs::create_dir_all(&source)?;
    let archive = source.with_extension("tar");
    step(
        "take the released commit out of the history",
        Command::new("git")
            .args(["archive", RELEASED, "--output"])
            .arg(&archive)
            .current_dir(root()),
    )?;
    step("unpack it", Command::new("tar").arg("-xf").arg(&archive).current_dir(&source))?;
    let mut released = cargo();
    released.args(["build", "--locked", "--package", "ande-node"]).args(QUICK);
    released.arg("--target-dir").arg(&target).env("CARGO_INCREMENTAL", "0").current_dir(&source);
    step("build the released node (a first build takes several minutes)", &mut released)?;
    let product = |command| {
        let mut cargo = cargo();
        cargo.args([command, "--locked"]).args(PRODUCT).args(FEATURES).args(["--test", "cluster"]);
        cargo
    };
    step("build this one", product("build").arg("--bins").args(AS_TESTS))?;
    step(
        "upgrade a cluster",
        product("test")
            .args(["--", "upgrade::", "without_gate::", "--nocapture", "--test-threads=1"])
            .env("RELEASED_NODE", target.join("debug/ande-node")),
    )
}
