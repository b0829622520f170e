//! The command line.

use std::{fmt::Display, time::Duration};

use ande_devnet::L1_FINAL_AFTER;
use clap::{Parser, builder::RangedU64ValueParser};
use eyre::Result;
use serde::Serialize;

use crate::contracts::{
    load::Load,
    options::{ContractOptions, OTHER_BENCHMARKS},
};

/// Measures gas per second on published contracts (ERC-20, Uniswap, ERC-721, ERC-4337) and the rate of
/// reads: one node and four validators, beside anvil, ethrex and bare revm.
///
/// ANDE_NODE_BIN selects the node binary, and DEV_EL_BIN a release build of tools/dev-el.
#[derive(Debug, Parser)]
#[command(
    name = "cargo xtask bench",
    after_help = "Examples:\n  cargo xtask bench\n  \
                  cargo xtask bench --loads v3-one,mix --targets anvil,node --repeats 1\n  \
                  cargo xtask bench --block-times 200,500,1000 --targets node --loads mix\n  \
                  cargo xtask bench --targets anvil,validators --loads mix --latency 5\n  \
                  cargo xtask bench --targets node,node-no-index --loads erc20 --reads\n  \
                  cargo xtask bench --large-state 10000000\n  \
                  cargo xtask bench --soak 10 --loads mix --rate 500\n  \
                  cargo xtask bench --transfers --transactions 20000 --sustained 10\n  \
                  cargo xtask bench --percent 80 --block-time-ms 1000\n  \
                  cargo xtask bench --json > bench.json\n  cargo xtask bench --soak 10 --rate 1000\n  \
                  cargo xtask bench --soak 10 --final-after 900 --node-config evm.proof_blocks=1\n  \
                  cargo xtask bench --worst-cases --methods ots_,eth_getProof\n  \
                  cargo xtask bench --start\n  cargo xtask bench --start --blocks 100000,1000000\n  \
                  cargo xtask bench --sets 4,8,16,32 --block-time-ms 8000\n  \
                  cargo xtask bench --failover 30 --block-time-ms 200\n  \
                  cargo xtask bench --wan --cases light,large --delays 50 --loss 0.1"
)]
pub(crate) struct Options {
    /// Transactions of each burst [default: --mgas for contracts, and 60000 for transfers].
    #[arg(long, value_parser = RangedU64ValueParser::<usize>::new().range(1..))]
    pub(crate) transactions: Option<usize>,
    /// Repeats of the contract benchmark, of --wan and of the starts of --start. The tables show medians.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) repeats: u16,
    /// Validators of the cluster.
    #[arg(long, default_value_t = 4)]
    pub(crate) validators: usize,
    /// Time between blocks, milliseconds [default: 200 for the contract benchmark, that of a new
    /// network for --wan, otherwise 500].
    #[arg(long)]
    pub(crate) block_time_ms: Option<u64>,
    /// Maximum blobs per batch, which determines the maximum block size [default: the highest value
    /// for the contract benchmark, otherwise that of the nodes].
    #[arg(long, value_parser = clap::value_parser!(u8).range(0..=ande_batch_codec::MAX_BLOBS as i64), conflicts_with_all = ["start", "soak", "overload", "failover", "data", "sets"])]
    max_blobs: Option<u8>,
    /// A key of the nodes' configuration, such as `evm.proof_blocks=1`; may be repeated.
    #[arg(long = "node-config", value_name = "KEY=VALUE", value_parser = variable, conflicts_with_all = ["failover", "data"])]
    settings: Vec<(String, String)>,
    /// L1 blocks until finality. 900 matches Ethereum.
    #[arg(long, value_name = "BLOCKS", default_value_t = L1_FINAL_AFTER, value_parser = clap::value_parser!(u16).range(i64::from(L1_FINAL_AFTER)..=1_000), conflicts_with_all = ["start", "failover", "data"])]
    pub(crate) final_after: u16,
    /// Run only the transfer benchmark: bursts of ETH and token transfers, and then a steady load.
    /// --transfers-only, --sustained, --rate, --percent and --percent-of-anvil also select it.
    #[arg(long, conflicts_with_all = ["start", "soak", "overload", "failover", "data", "sets"])]
    transfers: bool,
    /// Seconds of steady load in the transfer benchmark, where 0 skips it, and in --start [default: 60].
    #[arg(long)]
    sustained: Option<u64>,
    /// Transactions per second of the steady load [default: 5000].
    #[arg(long)]
    rate: Option<u32>,
    /// Instead of --rate: this percentage of the cluster's throughput in its last burst.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=100), conflicts_with_all = ["rate", "soak"])]
    pub(crate) percent: Option<u16>,
    /// Instead of --rate: this percentage of anvil's throughput in its last burst.
    #[arg(long, value_name = "PERCENT", value_parser = clap::value_parser!(u16).range(1..), conflicts_with_all = ["rate", "percent", "without_anvil", "soak"])]
    pub(crate) percent_of_anvil: Option<u16>,
    /// Number of sender accounts.
    #[arg(long, default_value_t = 1_000, value_parser = RangedU64ValueParser::<usize>::new().range(1..))]
    pub(crate) senders: usize,
    /// Transactions per request, each number in turn; the contracts and the steady load use the last, --soak the first.
    #[arg(long, value_delimiter = ',', default_values_t = [1, 100])]
    pub(crate) batch: Vec<usize>,
    /// Open connections; batches of requests use at most 64.
    #[arg(long, default_value_t = 1_000)]
    pub(crate) connections: usize,
    /// Do not measure anvil for comparison.
    #[arg(long)]
    pub(crate) without_anvil: bool,
    /// Send only ETH transfers, no token transfers.
    #[arg(long)]
    pub(crate) transfers_only: bool,
    /// Run only the soak test: steady load for this many minutes, with memory and disk use at intervals.
    #[arg(long, value_name = "MINUTES", conflicts_with = "start")]
    pub(crate) soak: Option<u64>,
    /// With --soak: the nodes prune all but this many blocks.
    #[arg(long, value_name = "BLOCKS", requires = "soak")]
    history: Option<u64>,
    /// Run only the large-state benchmark: start time, memory, throughput and state sync.
    #[arg(long)]
    pub(crate) start: bool,
    /// Run only the overload benchmark: an honest client's latency while others send ten times the
    /// chain's capacity.
    #[arg(long, conflicts_with_all = ["start", "soak"])]
    pub(crate) overload: bool,
    /// Run only the failover benchmark: the longest time without a block when the leader of three nodes
    /// is killed, stopped, frozen, partitioned or hands over, this many times each.
    #[arg(long, value_name = "TIMES", value_parser = clap::value_parser!(u16).range(1..), conflicts_with_all = ["start", "soak", "overload"])]
    pub(crate) failover: Option<u16>,
    /// Run only the batch size benchmark: bytes, blobs, fees and time, beside OP Stack span batches.
    #[arg(long, conflicts_with_all = ["start", "soak", "overload", "failover"])]
    pub(crate) data: bool,
    /// Run only the validator set benchmark: the cost of a block per validator, for these set sizes.
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',', value_parser = clap::value_parser!(u16).range(4..=256), conflicts_with_all = ["start", "soak", "overload", "failover", "data"])]
    pub(crate) sets: Vec<u16>,
    /// Run only the slow sender benchmark: wallets beside a sender that spends the chain's time in
    /// each precompile for this many seconds, with blocks of 200 ms and 2 s or of --block-time-ms.
    #[arg(long, value_name = "SECONDS", num_args = 0..=1, default_missing_value = "6", value_parser = clap::value_parser!(u64).range(1..=3_600), conflicts_with_all = ["start", "soak", "overload", "failover", "data", "sets", "transfers", "loads"])]
    pub(crate) slow_senders: Option<u64>,
    /// Accounts of the large state; it has twice as many slots.
    #[arg(long, default_value_t = 1_000_000)]
    pub(crate) accounts: usize,
    /// With --start: compare chains of these lengths, each with the large state.
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',', requires = "start")]
    pub(crate) blocks: Vec<u64>,
    /// Print one JSON document instead of tables.
    #[arg(long)]
    pub(crate) json: bool,
    /// Run only these loads of the contract benchmark [default: all loads, and the reads]. --soak takes
    /// one load, and sends ETH transfers without this option.
    #[arg(long, value_delimiter = ',', conflicts_with_all = OTHER_BENCHMARKS)]
    pub(crate) loads: Vec<Load>,
    #[command(flatten)]
    pub(crate) contracts: ContractOptions,
    #[command(flatten)]
    pub(crate) worst_cases: crate::worst_cases::WorstCaseOptions,
    #[command(flatten)]
    pub(crate) wan: crate::wan::WanOptions,
}

/// The environment variable that sets a configuration key.
fn variable(setting: &str) -> Result<(String, String), &'static str> {
    let (key, value) = setting.split_once('=').ok_or("write it like evm.proof_blocks=1")?;
    Ok((variable_name(key.trim()), value.trim().to_owned()))
}

fn variable_name(key: &str) -> String {
    format!("ANDE_{}", key.replace('.', "__").to_uppercase())
}

impl Options {
    /// Time between blocks.
    pub(crate) fn block_time(&self) -> Duration {
        Duration::from_millis(self.block_time_ms.unwrap_or(500))
    }

    /// Transactions of each burst of transfers.
    pub(crate) fn transactions(&self) -> usize {
        self.transactions.unwrap_or(60_000)
    }

    /// Seconds of the steady load.
    pub(crate) fn sustained(&self) -> u64 {
        self.sustained.unwrap_or(60)
    }

    /// Transactions per second of the steady load.
    pub(crate) fn rate(&self) -> u32 {
        self.rate.unwrap_or(5_000)
    }

    /// Whether an option selects the transfer benchmark instead of the contract benchmark.
    pub(crate) fn compares_transfers(&self) -> bool {
        let has_steady_load = self.sustained.is_some()
            || self.rate.is_some()
            || self.percent.or(self.percent_of_anvil).is_some();
        self.transfers || self.transfers_only || has_steady_load
    }

    /// The nodes' environment variables. If a name occurs twice, the later value wins.
    pub(crate) fn node_env(&self) -> impl Iterator<Item = (String, String)> {
        [("batcher.max_blobs", self.max_blobs.map(u64::from)), ("evm.history", self.history)]
            .into_iter()
            .filter_map(|(key, value)| Some((variable_name(key), value?.to_string())))
            .chain(self.settings.clone())
    }

    /// Prints figures for people or for programs.
    pub(crate) fn print<T: Display + Serialize>(&self, figures: &T) -> Result<()> {
        if self.json {
            println!("{}", serde_json::to_string_pretty(figures)?);
        } else {
            println!("{figures}");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_of_the_nodes_becomes_its_variable() {
        let parse =
            |setting| Options::try_parse_from(["bench", "--max-blobs=9", "--node-config", setting]);
        let expected = ["ANDE_BATCHER__MAX_BLOBS 9", "ANDE_LOG__FILTER ande_l1=debug"];
        let options = parse("log.filter = ande_l1=debug").unwrap();
        let env = options.node_env().map(|(name, value)| format!("{name} {value}"));
        assert_eq!(Vec::from_iter(env), expected);
        assert!(parse("log.filter").is_err());
    }

    #[test]
    fn the_options_of_the_transfer_benchmark_select_it() {
        let parse = |line: &str| Options::try_parse_from(line.split(' '));
        for line in ["bench", "bench --transactions 9 --block-time-ms 9 --loads nft"] {
            assert!(!parse(line).unwrap().compares_transfers(), "{line}");
        }
        for line in ["bench --transfers", "bench --transfers-only", "bench --sustained 0"] {
            assert!(parse(line).unwrap().compares_transfers(), "{line}");
            assert!(parse(&format!("{line} --loads nft")).is_err(), "{line}");
        }
        assert!(parse("bench --soak 1 --loads mix --rate 9").is_ok());
        assert!(parse("bench --soak 1 --reads").is_err());
    }
}
