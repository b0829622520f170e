//! The command line.

use std::{fmt::Display, time::Duration};

use ande_devnet::L1_FINAL_AFTER;
use clap::Parser;
use eyre::Result;
use serde::Serialize;

use crate::{drive::Drive, target::Target};

/// Most connections that send batches: a node counts 32 calls of each, and has places for 8,192.
const BATCH_CONNECTIONS: usize = 64;

/// Measures one node, a cluster of four validators, and anvil beside them.
#[derive(Debug, Parser)]
#[command(
    name = "cargo xtask bench",
    after_help = "Examples:\n  cargo xtask bench\n  cargo xtask bench --transactions 20000 --sustained 10\n  \
                  cargo xtask bench --percent 80 --block-time-ms 1000\n  \
                  cargo xtask bench --json > bench.json\n  cargo xtask bench --soak 10 --rate 1000\n  \
                  cargo xtask bench --soak 10 --final-after 900 --node-config evm.proof_blocks=1\n  \
                  cargo xtask bench --start\n  cargo xtask bench --start --blocks 100000,1000000\n  \
                  cargo xtask bench --followers 0,5,50 --block-time-ms 1000\n  \
                  cargo xtask bench --blobs 10 --validators 1 --rate 1820 --block-time-ms 1000\n  \
                  cargo xtask bench --serial 60 --rate 2000 --block-time-ms 2000\n  \
                  cargo xtask bench --sets 4,8,16,32 --block-time-ms 8000\n  \
                  cargo xtask bench --sets 4,8,16,32,64,100 --virtual-time\n  \
                  cargo xtask bench --failover 30 --block-time-ms 200"
)]
pub(crate) struct Options {
    /// Transactions of each burst.
    #[arg(long, default_value_t = 60_000)]
    pub(crate) transactions: usize,
    /// Validators of the cluster.
    #[arg(long, default_value_t = 4)]
    pub(crate) validators: usize,
    /// Time between blocks, milliseconds.
    #[arg(long, default_value_t = 500)]
    pub(crate) block_time_ms: u64,
    /// Most blobs of a batch, which give the largest block; as nodes have it unless given.
    #[arg(long, value_parser = clap::value_parser!(u8).range(0..=ande_batch::MAX_BLOBS as i64), conflicts_with_all = ["start", "soak", "overload", "followers", "failover", "data", "sets", "blobs"])]
    max_blobs: Option<u8>,
    /// A key of the nodes' configuration, such as `evm.proof_blocks=1`; may be repeated.
    #[arg(long = "node-config", value_name = "KEY=VALUE", value_parser = variable, conflicts_with_all = ["failover", "data", "virtual_time"])]
    settings: Vec<(String, String)>,
    /// Settlement blocks after which one is final. 900 is like Ethereum; with --blobs, whose blocks are slower, 180.
    #[arg(long, value_name = "BLOCKS", default_value_t = L1_FINAL_AFTER, value_parser = clap::value_parser!(u16).range(i64::from(L1_FINAL_AFTER)..=1_000), conflicts_with_all = ["start", "failover", "data", "virtual_time"])]
    pub(crate) final_after: u16,
    /// Seconds of steady load on the cluster; 0 leaves it out.
    #[arg(long, default_value_t = 60)]
    pub(crate) sustained: u64,
    /// Transactions per second of the steady load.
    #[arg(long, default_value_t = 5_000)]
    pub(crate) rate: u32,
    /// In place of --rate: so many percent of the transfers per second that the cluster took in its last burst.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=100), conflicts_with_all = ["rate", "soak", "blobs"])]
    pub(crate) percent: Option<u16>,
    /// In place of --rate: so many percent of the transfers per second that anvil took in its last burst.
    #[arg(long, value_name = "PERCENT", value_parser = clap::value_parser!(u16).range(1..), conflicts_with_all = ["rate", "percent", "without_anvil", "soak", "blobs"])]
    pub(crate) percent_of_anvil: Option<u16>,
    /// Accounts that send.
    #[arg(long, default_value_t = 1_000)]
    pub(crate) senders: usize,
    /// Transactions per request, each number in turn; the steady load uses the last, --soak the first.
    #[arg(long, value_delimiter = ',', default_values_t = [1, 100])]
    pub(crate) batch: Vec<usize>,
    /// Open connections; batches of requests use at most 64.
    #[arg(long, default_value_t = 1_000)]
    pub(crate) connections: usize,
    /// No yardstick.
    #[arg(long)]
    pub(crate) without_anvil: bool,
    /// Only transfers.
    #[arg(long)]
    pub(crate) transfers_only: bool,
    /// Only this: so many minutes of steady load on the cluster, with its memory and disk at intervals.
    #[arg(long, value_name = "MINUTES", conflicts_with = "start")]
    pub(crate) soak: Option<u64>,
    /// With --soak: the nodes keep only so many of their newest blocks.
    #[arg(long, value_name = "BLOCKS", requires = "soak")]
    history: Option<u64>,
    /// Only this: what a large state costs beside a small one: start, memory, speed, and joining.
    #[arg(long)]
    pub(crate) start: bool,
    /// Only this: how long an honest client waits while one sender, and then many, send ten times
    /// what fits.
    #[arg(long, conflicts_with_all = ["start", "soak"])]
    pub(crate) overload: bool,
    /// Only this: what so many nodes without a vote cost the validators, and how late they are.
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',', conflicts_with_all = ["start", "soak", "overload"])]
    pub(crate) followers: Vec<usize>,
    /// Only this: how long three nodes make no block when their leader is killed, frozen, cut off, asked
    /// to hand over or stopped, so many times each, and how long etcd takes no write, if it is installed;
    /// and how long when links between the nodes fail.
    #[arg(long, value_name = "TIMES", value_parser = clap::value_parser!(u16).range(1..), conflicts_with_all = ["start", "soak", "overload", "followers"])]
    pub(crate) failover: Option<u16>,
    /// Only this: the same blocks as a batch and as a span batch of the OP Stack: bytes, blobs, fee, time.
    #[arg(long, conflicts_with_all = ["start", "soak", "overload", "followers", "failover"])]
    pub(crate) data: bool,
    /// Only this: what a block costs each validator in sets of so many.
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',', value_parser = clap::value_parser!(u16).range(4..=256), conflicts_with_all = ["start", "soak", "overload", "followers", "failover", "data"])]
    pub(crate) sets: Vec<u16>,
    /// With --sets: no processes, but their consensus code over modelled links.
    #[arg(long, requires = "sets")]
    pub(crate) virtual_time: bool,
    /// With --virtual-time: cores of each validator.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u8).range(1..), requires = "virtual_time")]
    pub(crate) cores: u8,
    /// Only this: so many minutes of steady load, posted to a settlement chain with as many blobs as Ethereum.
    #[arg(long, value_name = "MINUTES", value_parser = clap::value_parser!(u16).range(1..=60), conflicts_with_all = ["start", "soak", "overload", "followers", "failover", "data", "sets"])]
    pub(crate) blobs: Option<u16>,
    /// Only this: so many seconds of steady load, and the serial part of a block on one validator that gets the cores
    /// before all others.
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u16).range(1..), conflicts_with_all = ["start", "soak", "overload", "followers", "failover", "data", "sets", "blobs", "percent", "percent_of_anvil"])]
    pub(crate) serial: Option<u16>,
    /// Accounts of the large state; it has twice as many slots.
    #[arg(long, default_value_t = 1_000_000)]
    pub(crate) accounts: usize,
    /// With --start: compare chains of so many blocks, each with the large state.
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',', requires = "start")]
    pub(crate) blocks: Vec<u64>,
    /// Print one JSON document instead of tables.
    #[arg(long)]
    pub(crate) json: bool,
}

/// The variable of the environment that sets a key of a node.
fn variable(setting: &str) -> Result<(String, String), &'static str> {
    let (key, value) = setting.split_once('=').ok_or("write it like evm.proof_blocks=1")?;
    Ok((variable_name(key.trim()), value.trim().to_owned()))
}

fn variable_name(key: &str) -> String {
    format!("ANDE_{}", key.replace('.', "__").to_uppercase())
}

impl Options {
    /// Time between blocks.
    pub(crate) const fn block_time(&self) -> Duration {
        Duration::from_millis(self.block_time_ms)
    }

    /// What the options set in the environment of nodes. Of two equal names the later counts.
    pub(crate) fn node_env(&self) -> impl Iterator<Item = (String, String)> {
        [("batcher.max_blobs", self.max_blobs.map(u64::from)), ("evm.history", self.history)]
            .into_iter()
            .filter_map(|(key, value)| Some((variable_name(key), value?.to_string())))
            .chain(self.settings.clone())
    }

    /// How transactions are sent to a target.
    pub(crate) fn drive(&self, target: &Target, batch: usize, rate: Option<u32>) -> Result<Drive> {
        Ok(Drive {
            endpoints: target.endpoints()?,
            connections: if batch > 1 {
                self.connections.min(BATCH_CONNECTIONS)
            } else {
                self.connections
            },
            batch,
            rate,
            pids: target.pids(),
            ops_urls: target.ops_urls(),
        })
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
}
