//! `cargo xtask twins`: the Twins test of the consensus engine with many seeds. The checks run three.

use eyre::Result;

use crate::{
    check::{FEATURES, PRODUCT},
    steps::{cargo, step},
};

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// How many seeds to run.
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u32).range(1..))]
    seeds: u32,
    /// The first seed.
    #[arg(long, default_value_t = 0)]
    first: u32,
}

pub(crate) fn run(Options { seeds, first }: &Options) -> Result<()> {
    let range = format!("{first}..{}", u64::from(*first) + u64::from(*seeds));
    let mut test = cargo();
    test.args(["test", "--locked"]).args(PRODUCT).args(FEATURES).args(["--test", "conformance"]);
    test.args(["--", "twins_with_a_quarter", "--nocapture"]).env("TWINS_SEEDS", &range);
    step(&format!("twins with the seeds {range}"), &mut test)
}
