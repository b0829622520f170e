//! The command line of the contract benchmark.

use std::fmt;

use ande_deploy::genesis::LOCAL_GAS_LIMIT;
use ande_primitives::fees::MIN_SCHEDULED_GAS_LIMIT;
use clap::{Args, ValueEnum};
use serde::Serialize;

/// A target that executes a load.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Subject {
    /// Foundry's anvil.
    Anvil,
    /// One node that posts its blocks to an L1.
    Node,
    /// The same node without the log index. It is measured only on request.
    NodeNoIndex,
    /// A cluster of --validators validators.
    Validators,
    /// ethrex, importing the blocks of `node`.
    Ethrex,
    /// Bare revm on one core, with the state in memory.
    Bound,
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.to_possible_value().ok_or(fmt::Error)?.get_name())
    }
}

/// The options that select another benchmark, in which --loads and the options below have no effect.
pub(crate) const OTHER_BENCHMARKS: [&str; 11] = [
    "worst_cases",
    "transfers",
    "transfers_only",
    "sustained",
    "percent",
    "percent_of_anvil",
    "start",
    "overload",
    "failover",
    "data",
    "sets",
];

/// The options of the default benchmark.
#[derive(Debug, Args)]
#[command(next_help_heading = "Contracts (the default benchmark)")]
#[group(conflicts_with_all = OTHER_BENCHMARKS, conflicts_with_all = ["soak", "rate"])]
pub(crate) struct ContractOptions {
    /// Run only the reads, or add them to --loads: calls, estimates, simulations, balances, fees and logs.
    #[arg(long, conflicts_with = "large_state")]
    pub(super) reads: bool,
    /// The targets to measure.
    #[arg(long, value_delimiter = ',', default_value = "anvil,node,validators,ethrex,bound")]
    pub(super) targets: Vec<Subject>,
    /// Size of each burst, in million gas. The loads `erc20` and `nft` get a multiple of it.
    #[arg(long, default_value_t = 2_000, value_parser = clap::value_parser!(u32).range(1..), conflicts_with = "transactions")]
    pub(super) mgas: u32,
    /// Measure the nodes at each of these block times, in milliseconds. The reads and ethrex use the first.
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',', value_parser = clap::value_parser!(u64).range(1..), conflicts_with_all = ["block_time_ms", "large_state"])]
    pub(super) block_times: Vec<u64>,
    /// The gas limit of the nodes' blocks. The base fee rises with every full block, and outgrows the
    /// fee cap of the transactions after about 100 full blocks.
    #[arg(long, value_name = "GAS", default_value_t = LOCAL_GAS_LIMIT, value_parser = clap::value_parser!(u64).range(MIN_SCHEDULED_GAS_LIMIT..=LOCAL_GAS_LIMIT))]
    pub(super) gas_limit: u64,
    /// Run the nodes with the fee rules of a new network, and so with an attester beside them.
    #[arg(long, conflicts_with = "large_state")]
    pub(super) fees: bool,
    /// Time between anvil's blocks, in milliseconds.
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(u64).range(1..))]
    pub(super) anvil_block_time_ms: u64,
    /// After each burst on nodes, measure the latency at half the burst's rate for this many seconds.
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) latency: Option<u32>,
    /// Run the loads on a state with this many accounts, of which a tenth hold the token. Only one node
    /// without an L1 and the bound can load this state.
    #[arg(long, value_name = "ACCOUNTS", value_parser = clap::value_parser!(u64).range(10..))]
    pub(super) large_state: Option<u64>,
}
