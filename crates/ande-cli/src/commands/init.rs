//! `ande init`: new networks.

use std::{path::PathBuf, time::Duration};

use ande_devnet::{
    ENV_FILE, Machine, MachinesOptions, Mode, Owner, Testnet, TestnetContracts, TestnetOptions,
    parse_duration,
};
use clap::{Args, Subcommand};
use eyre::{Result, ensure};
use serde::Serialize;
use url::Url;

use super::init_follower::{Follower, FollowerOptions};
use crate::output::{Output, note};

/// User of the containers unless it is said otherwise.
const CONTAINER_USER: u32 = 10_001;
/// Shortest time between blocks.
const SHORTEST_BLOCK: Duration = Duration::from_millis(200);

#[derive(Debug, Subcommand)]
pub(crate) enum InitCommand {
    /// Make the directory that docker-compose-testnet.yml needs
    ///
    /// Genesis, keys and configuration of four validators, the load balancer's configuration, targets
    /// for Prometheus, a random password for Grafana. Doing it again writes configuration again and
    /// leaves keys, genesis and password as they are.
    #[command(after_help = "Example:\n  \
        ande init testnet --dir testnet\n  \
        docker compose --env-file testnet/compose.env -f docker-compose-testnet.yml up --wait")]
    Testnet(Options),
    /// Make configuration and keys of nodes that order without a settlement chain
    ///
    /// One directory for each node, the most wanted leader first; copy each to its machine. Doing it
    /// again leaves keys as they are, and saves a node.toml that differs as node.toml.old.
    #[command(after_help = "Examples:\n  \
        ande init cluster --mode raft --genesis genesis.json http://10.0.0.1:8545 \
        http://10.0.0.2:8545 http://10.0.0.3:8545\n  \
        ande init cluster --mode health --dir trial http://127.0.0.1:8545 http://127.0.0.1:8547 \
        http://127.0.0.1:8549")]
    Cluster(ClusterOptions),
    /// Make the configuration of a node that follows a chain, without stake
    #[command(after_help = "Example:\n  \
        ande init follower https://validator.example:8545 --l1-rpc https://settlement.example\n  \
        ande-node --config follower/node.toml")]
    Follower(FollowerOptions),
    /// Deploy the contracts of such a directory on a fresh anvil and register its validators
    ///
    /// What an earlier run did is not done again, also when it was interrupted.
    #[command(after_help = "Example:\n  \
        ande init contracts --dir testnet --l1-rpc http://127.0.0.1:18545")]
    Contracts {
        /// Directory of the testnet
        #[arg(long, value_name = "DIR", default_value = "testnet")]
        dir: PathBuf,
        /// Endpoint of the settlement chain
        #[arg(long, value_name = "URL", env = "CONSENSUS_RPC_URL", hide_env_values = true)]
        l1_rpc: Url,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Directory; made when it is not there
    #[arg(long, value_name = "DIR", default_value = "testnet")]
    dir: PathBuf,
    /// Time between blocks under load, for example 500ms; 2s unless given
    #[arg(long, value_parser = parse_duration)]
    block_time: Option<Duration>,
    /// Heights per window; 10 unless given
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    rotation: Option<u32>,
    /// Windows per epoch; 6 unless given
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    epoch_windows: Option<u32>,
    /// Have load balancer and Prometheus know the container `follower`, a node without a vote that takes
    /// the reads; start it with `docker compose --profile follower`
    #[arg(long)]
    follower: bool,
    /// User that the containers run as and that gets the secrets; without the right to give files
    /// away it is the user who runs this
    #[arg(long, value_name = "UID", default_value_t = CONTAINER_USER)]
    uid: u32,
    /// Group of the containers
    #[arg(long, value_name = "GID", default_value_t = CONTAINER_USER)]
    gid: u32,
}

#[derive(Debug, Args)]
pub(crate) struct ClusterOptions {
    /// Who decides, and who makes blocks
    #[arg(long, value_enum)]
    mode: Mode,
    /// Directory; made when it is not there
    #[arg(long, value_name = "DIR", default_value = "cluster")]
    dir: PathBuf,
    /// Genesis of the chain in geth's format; without it one for trials, whose accounts have keys
    /// that everybody knows
    #[arg(long, value_name = "FILE")]
    genesis: Option<PathBuf>,
    /// Time between blocks under load, for example 500ms
    #[arg(long, default_value = "2s", value_parser = parse_duration)]
    block_time: Duration,
    /// Blocks after which the leader changes (rotating) or the first node is tried again (health)
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..))]
    rotation: u32,
    /// Where the others reach the JSON-RPC of each node
    #[arg(required = true, value_name = "URL")]
    endpoints: Vec<Url>,
}

/// What was made.
#[derive(Debug, Serialize)]
struct Made {
    dir: PathBuf,
    /// File for `docker compose --env-file`.
    env_file: PathBuf,
    uid: u32,
    gid: u32,
    testnet: Testnet,
}

impl InitCommand {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        match self {
            Self::Testnet(options) => {
                let made = options.make()?;
                output.show(&made, Made::lines)
            }
            Self::Cluster(options) => {
                let machines = options.make()?;
                output.show(&machines, |machines: &Vec<Machine>| lines(machines))
            }
            Self::Follower(options) => output.show(&options.make().await?, Follower::lines),
            Self::Contracts { dir, l1_rpc } => {
                let contracts = ande_devnet::launch_testnet(&dir, l1_rpc.as_str(), &note).await?;
                output.show(&contracts, |it: &TestnetContracts| {
                    let bridge = it.bridge.map(|it| {
                        format!("bridge       {}\nrewards      {}\n", it.bridge, it.rewards)
                    });
                    format!(
                        "token        {}\nconsensus    {}\ncoordinator  {}\n{}",
                        it.token,
                        it.consensus,
                        it.coordinator,
                        bridge.unwrap_or_default()
                    )
                })
            }
        }
    }
}

impl Options {
    fn make(self) -> Result<Made> {
        let block_time = self.block_time.map(|time| time.as_millis().try_into()).transpose()?;
        ensure!(
            self.block_time.is_none_or(|time| time >= SHORTEST_BLOCK),
            "--block-time must be at least {SHORTEST_BLOCK:?}"
        );
        let options = TestnetOptions {
            block_time_ms: block_time,
            rotation: self.rotation,
            windows_per_epoch: self.epoch_windows,
            follower: self.follower,
        };
        let owner = Owner { uid: self.uid, gid: self.gid };
        let (testnet, owner) = ande_devnet::init_testnet(&self.dir, options, owner)?;
        let env_file = self.dir.join(ENV_FILE);
        Ok(Made { dir: self.dir, env_file, uid: owner.uid, gid: owner.gid, testnet })
    }
}

impl ClusterOptions {
    fn make(self) -> Result<Vec<Machine>> {
        ensure!(
            self.mode != Mode::Contract,
            "the validators of mode contract are in the contract: see `ande init testnet` and \
             `ande validator register`"
        );
        ensure!(
            self.block_time >= SHORTEST_BLOCK,
            "--block-time must be at least {SHORTEST_BLOCK:?}"
        );
        if self.genesis.is_none() {
            note(match self.dir.join("node-1").exists() {
                true => "no --genesis: that of node-1 stays",
                false => "no --genesis: everybody knows the keys of this chain's accounts",
            });
        }
        let options = MachinesOptions {
            mode: self.mode,
            rotation: self.rotation,
            block_time: self.block_time,
            genesis: self.genesis,
            endpoints: self.endpoints,
        };
        ande_devnet::init_machines(&self.dir, &options)
    }
}

fn lines(machines: &[Machine]) -> String {
    let mut text = String::new();
    for machine in machines {
        text.push_str(&format!("{}  {}  {}\n", machine.name, machine.signer, machine.endpoint));
    }
    text.push_str("\nCopy each directory to its machine, then start there:\n");
    for machine in machines {
        let file = machine.dir.join("node.toml");
        text.push_str(&format!("  ande-node --config {}\n", file.display()));
    }
    text
}

impl Made {
    fn lines(&self) -> String {
        let mut text = String::new();
        for validator in &self.testnet.validators {
            text.push_str(&format!(
                "{}  {}  {}\n",
                validator.name, validator.address, validator.node_id
            ));
        }
        text.push_str(&format!(
            "\n{dir} is ready; its secrets belong to user {uid}. Next:\n  \
             docker compose --env-file {env} -f docker-compose-testnet.yml up --wait\n",
            dir = self.dir.display(),
            uid = self.uid,
            env = self.env_file.display(),
        ));
        text
    }
}
