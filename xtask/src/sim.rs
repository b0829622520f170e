//! `cargo xtask sim`: builds the simulator and passes all arguments to it.

use std::{
    ffi::OsString,
    process::{Command, ExitCode},
};

use eyre::{Context as _, Result, ensure};

use crate::{
    check::{FEATURES, PRODUCT},
    steps::{cargo, root, target_dir},
};

#[derive(Debug, clap::Args)]
#[command(disable_help_flag = true)]
pub(crate) struct Options {
    /// The simulator's arguments, which `cargo xtask sim --help` lists.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    arguments: Vec<OsString>,
}

pub(crate) fn run(Options { arguments }: &Options) -> Result<ExitCode> {
    // Building the simulator's test builds its binary, from the libraries of the other tests.
    let mut build = cargo();
    build.args(["test", "--locked", "--no-run", "--test", "sim"]).args(PRODUCT).args(FEATURES);
    ensure!(build.status().wrap_err("cannot run cargo")?.success(), "the simulator does not build");
    let simulator = root().join(target_dir()).join("debug/ande-sim");
    let status = Command::new(simulator).args(arguments).status();
    let status = status.wrap_err("cannot run the simulator")?;
    Ok(if status.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
