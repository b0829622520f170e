//! The program that makes files from others (`xtask/generate`). It is a package of its own, so that
//! `cargo xtask devnet` need not compile it.

use std::process::Command;

use eyre::Result;

use crate::steps::{cargo, root, step, target_dir};

/// Builds the program.
///
/// # Errors
/// When it does not build.
pub(crate) fn build() -> Result<()> {
    step(
        "build the generator",
        cargo().args(["build", "--quiet", "--locked", "--package", "ande-generate"]),
    )
}

/// The built program, with what it is to do.
pub(crate) fn command(args: &[&str]) -> Command {
    let mut command = Command::new(root().join(target_dir()).join("debug/ande-generate"));
    // It finds the repository as if cargo had started it.
    command.args(args).current_dir(root()).env("CARGO_MANIFEST_DIR", root().join("xtask/generate"));
    command
}
