//! `cargo xtask model`: simulates the Quint models, and replays their traces on the real code.

use std::{
    process::Command,
    time::{SystemTime, UNIX_EPOCH},
};

use eyre::Result;

use crate::{
    check::{FEATURES, PRODUCT},
    setup,
    steps::{cargo, forge, patient, root, step, step_beside},
};

const SIMULATE: &str = "simulate the Quint models";
const REPLAY: &str = "replay the model's traces (contracts)";

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Seed of the simulation [default: the current time].
    #[arg(long)]
    seed: Option<u64>,
    /// Factor by which to simulate more traces than the checks do.
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..))]
    scale: u32,
    /// Use the seed and the scale of the checks.
    #[arg(long, conflicts_with_all = ["seed", "scale"])]
    quick: bool,
}

pub(crate) fn run(options: &Options) -> Result<()> {
    setup::contracts()?;
    setup::model()?;
    let mut simulation = simulation();
    if !options.quick {
        let now = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs();
        let (seed, scale) = (options.seed.unwrap_or(now).to_string(), options.scale.to_string());
        println!("==> repeat this run with: cargo xtask model --seed {seed} --scale {scale}");
        simulation.args(["--seed", &seed, "--scale", &scale]);
    }
    step(SIMULATE, &mut simulation)?;
    step(REPLAY, &mut replay_on_contracts())?;
    let mut test = cargo();
    test.args(["test", "--locked"]).args(PRODUCT).args(FEATURES).args(["--lib", "--test", "it"]);
    step("replay the model's traces (Rust)", test.args(["--", "--quiet", "the_model_does"]))
}

/// Runs the models and their replay on the contracts at low priority. The Rust replays are tests.
pub(crate) fn check_beside() -> Result<()> {
    step_beside(SIMULATE, &mut patient(&simulation()))?;
    step_beside(REPLAY, &mut patient(&replay_on_contracts()))
}

/// Checks the models' types and invariants, and writes the traces that the replays read.
fn simulation() -> Command {
    let mut node = Command::new("node");
    node.arg("model/check.mjs").current_dir(root());
    node
}

/// Only the profile `model` runs this test, so that `forge test` works without traces.
fn replay_on_contracts() -> Command {
    let mut test = forge();
    test.args(["test", "--match-path", "contracts/test/model/*"]).env("FOUNDRY_PROFILE", "model");
    test
}
