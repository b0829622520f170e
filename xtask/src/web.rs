//! Builds and checks the TypeScript SDK and the portal in `web/`.

use std::{path::PathBuf, process::Command};

use eyre::Result;

use crate::{
    setup,
    steps::{root, step, step_beside, target_dir},
};

/// Builds the portal, and returns the directory of its files.
///
/// # Errors
/// Node.js is missing, or the build fails.
pub(crate) fn portal() -> Result<PathBuf> {
    setup::web()?;
    step("build the portal", npm("build").args(["--workspace", "portal"]))?;
    Ok(root().join("web/portal/dist"))
}

/// Runs the formatter, the linter and the type checker.
///
/// # Errors
/// One of them reports a problem.
pub(crate) fn lint() -> Result<()> {
    step_beside("check types (TypeScript)", &mut npm("typecheck"))?;
    step_beside("format and lint (TypeScript)", &mut npm("lint"))
}

/// Runs the unit tests, and the tests against a devnet of the built binaries.
///
/// # Errors
/// A test fails.
pub(crate) fn test() -> Result<()> {
    let binaries = root().join(target_dir()).join("debug");
    step("test the SDK and the portal", npm("test").env("DEVNET_BIN", binaries))
}

fn npm(script: &str) -> Command {
    let mut npm = Command::new("npm");
    npm.args(["run", "--silent", script]).current_dir(root().join("web"));
    npm
}
