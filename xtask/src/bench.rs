//! `cargo xtask bench`: builds the node and `ande-bench` for release, and runs `ande-bench`.

use std::{ffi::OsString, process::ExitCode};

use eyre::Result;

use crate::{
    devnet, setup,
    steps::{cargo, step},
};

pub(crate) fn run(args: &[OsString]) -> Result<ExitCode> {
    setup::benchmarks()?;
    let mut build = cargo();
    build.args(["build", "--release"]);
    for package in ["ande-node", "ande-cli", "ande-bench"] {
        build.args(["--package", package]);
    }
    build.args(["--features", "ande-node/packaged,ande-bench/jemalloc"]);
    // The censors of that case are an injected fault, which no other benchmark should carry.
    if args.iter().any(|arg| arg.to_string_lossy().contains("censors")) {
        build.args(["--features", "ande-node/failpoints"]);
    }
    step("build for release (a first build takes ten minutes and more)", &mut build)?;
    devnet::run_instead("release/ande-bench", args)
}
