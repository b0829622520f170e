//! The command line of the WAN benchmark.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use serde::Serialize;

use super::links::{PairLink, milliseconds, percent};
use crate::contracts::options::OTHER_BENCHMARKS;

/// One measurement of the WAN benchmark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Case {
    /// 20 transfers per second.
    Light,
    /// 200 transfers per second.
    Busy,
    /// A burst of 750 kB every second, in 50 transactions.
    Large,
    /// One transaction of 100 kB after each idle pause of five seconds.
    Idle,
    /// Seven validators up to 150 ms apart, with 1 % loss: the rounds that proposers lose.
    Lossy,
    /// The same seven validators: the longest time without a block when the proposer fails.
    Faults,
    /// The same seven validators beside hostile senders and restarts: the objections among them.
    Hostile,
    /// Seven validators 50 ms apart, of which some censor a sender, with and without inclusion lists.
    /// The node must be built with the feature `failpoints`.
    Censors,
}

/// The options of the WAN benchmark.
#[derive(Debug, Args)]
#[command(next_help_heading = "Distant validators")]
pub(crate) struct WanOptions {
    /// Run only the WAN benchmark: latency with delay, jitter and loss between the validators, and the
    /// settings of a new network. It needs iproute2, and root or unprivileged namespaces.
    #[arg(long, conflicts_with_all = OTHER_BENCHMARKS, conflicts_with_all = ["soak", "slow_senders", "loads", "rate", "ContractOptions"])]
    pub(crate) wan: bool,
    /// With --wan: the measurements.
    #[arg(
        long,
        value_delimiter = ',',
        default_value = "light,busy,large,idle,lossy,faults",
        requires = "wan"
    )]
    pub(super) cases: Vec<Case>,
    /// With --wan: the one-way delays between --validators validators, each in turn, in milliseconds.
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',', default_value = "50,100", value_parser = milliseconds, requires = "wan")]
    pub(super) delays: Vec<u16>,
    /// With --delays: the maximum random time that a link adds to a packet, in milliseconds.
    #[arg(long, value_name = "MS", default_value = "0", value_parser = milliseconds, requires = "wan")]
    pub(super) jitter: u16,
    /// With --delays: the percentage of packets that a link drops.
    #[arg(long, value_name = "PERCENT", default_value = "0", value_parser = percent, requires = "wan")]
    pub(super) loss: f64,
    /// With --wan: another link between two validators, such as `1-3=120,5,0.5`; may be repeated.
    #[arg(long = "link", value_name = "A-B=DELAY,JITTER,LOSS", requires = "wan")]
    pub(super) links: Vec<PairLink>,
    /// With --delays: also run commonware's Simplex. The directory must have the programs of
    /// `cargo install alto-validator alto-deploy`.
    #[arg(long, value_name = "DIR", requires = "wan")]
    pub(super) simplex: Option<PathBuf>,
    /// With --wan: the duration of each load, in seconds.
    #[arg(long, value_name = "SECONDS", default_value_t = 20, value_parser = clap::value_parser!(u32).range(2..=120), requires = "wan")]
    pub(super) load_seconds: u32,
    /// With --wan: the number of blocks of the case `lossy`.
    #[arg(long, value_name = "BLOCKS", default_value_t = 2_000, value_parser = clap::value_parser!(u64).range(1..), requires = "wan")]
    pub(super) lossy_blocks: u64,
    /// With --wan: the duration of the case `hostile`.
    #[arg(long, value_name = "MINUTES", default_value_t = 60, value_parser = clap::value_parser!(u16).range(1..), requires = "wan")]
    pub(super) hostile_minutes: u16,
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use crate::options::Options;

    #[test]
    fn the_options_need_the_benchmark_and_exclude_others() {
        let is_valid = |line: &str| Options::try_parse_from(line.split(' ')).is_ok();
        assert!(is_valid("bench --wan --cases light --delays 5 --link 1-2=9,0,1 --repeats 1"));
        for line in ["--delays 5", "--wan --loss 100", "--wan --data", "--wan --reads"] {
            assert!(!is_valid(&format!("bench {line}")), "{line}");
        }
    }
}
