//! Checks the licences, sources and duplicates of the dependencies against `deny.toml`. Debian has no
//! package of cargo-deny, and compiling it takes minutes, so it comes from conda-forge.

use std::{path::PathBuf, process::Command};

use eyre::Result;

use crate::{
    setup::installed,
    steps::{leave_out, root, step, target_dir},
};

const PROGRAM: &str = "cargo-deny";
/// conda-forge's package of [`PROGRAM`]. The format of `deny.toml` changes between minor versions.
const PACKAGE: &str = "cargo-deny=0.19";
/// Every check except `advisories`, which downloads its database from GitHub.
const CHECKS: [&str; 3] = ["licenses", "sources", "bans"];

/// Runs the check, or reports it as left out if cargo-deny cannot be installed on this machine.
///
/// # Errors
/// The installation fails, or a dependency breaks a rule.
pub(crate) fn check() -> Result<()> {
    let Some(program) = install()? else {
        leave_out("micromamba is not installed: the check of the dependencies is left out");
        return Ok(());
    };
    let mut deny = Command::new(program);
    deny.args(["--locked", "--workspace", "check"]).args(CHECKS).current_dir(root());
    step("licences, sources and duplicates of the dependencies (cargo-deny)", &mut deny)
}

/// Returns the program, and first installs it into the target directory if it is missing.
fn install() -> Result<Option<PathBuf>> {
    let prefix = root().join(target_dir()).join(PROGRAM);
    let program = prefix.join("bin").join(PROGRAM);
    if program.is_file() {
        return Ok(Some(program));
    }
    if !installed("micromamba") {
        return Ok(installed(PROGRAM).then(|| PROGRAM.into()));
    }
    let mut create = Command::new("micromamba");
    create.args(["create", "--yes", "--quiet", "--override-channels", "-c", "conda-forge"]);
    create.arg("--prefix").arg(&prefix).arg(PACKAGE);
    step("install cargo-deny (conda-forge)", &mut create)?;
    Ok(Some(program))
}
