//! `ande init`: generates the files for a node, a testnet or a cluster.

use std::{path::PathBuf, time::Duration};

use alloy::primitives::Address;
use ande_client::{address::parse_address, text::note};
use ande_config::Mode;
use ande_deploy::{
    fees::Fees,
    nodes::machines::{Machine, MachinesOptions},
};
use ande_devnet::{ENV_FILE, Owner, PORTAL_MISSING, Testnet, TestnetContracts, TestnetOptions};
use clap::{Args, Subcommand};
use eyre::{Result, ensure};
use humantime::parse_duration;
use serde::Serialize;
use url::Url;

use super::{
    init_follower::FollowerOptions,
    join::{AttesterOptions, ValidatorOptions},
};
use crate::output::Output;

/// Default UID and GID of the containers.
const CONTAINER_USER: u32 = 10_001;
/// Minimum block time.
const MIN_BLOCK_TIME: Duration = Duration::from_millis(200);

#[derive(Debug, Subcommand)]
pub(crate) enum InitCommand {
    /// Generate the keys and the configuration of a validator from a network file
    ///
    /// Checks the network file against L1, then writes a copy of it, node.toml, validator.key,
    /// node.key and poster.key. Keys that are already in the directory are used, and no file is ever
    /// replaced. The command prints what to fund and how to register.
    #[command(after_help = "Example:\n  \
        ande init validator --network https://chain.example/network.json --l1-rpc https://l1.example \
        --beacon-url https://beacon.example --endpoint http://node.example:8545")]
    Validator(ValidatorOptions),
    /// Generate the configuration of a bridge attester from a network file
    ///
    /// Uses attester.key in the directory, or generates it. The attesters of a new chain need their
    /// keys before the network file exists, so they run `ande keys new --attester` first.
    #[command(after_help = "Example:\n  \
        ande keys new --attester attester/attester.key\n  \
        ande init attester --network network.json --l1-rpc https://l1.example \
        --beacon-url https://beacon.example --endpoint http://attester.example:8545")]
    Attester(AttesterOptions),
    /// Generate the directory that docker-compose-testnet.yml needs
    ///
    /// Writes the genesis, keys and configuration for four validators and three attesters, the load
    /// balancer configuration with a self-signed TLS certificate, Prometheus targets and a random
    /// Grafana password. A second run rewrites the configuration and keeps the keys, the genesis,
    /// the certificate and the password.
    #[command(after_help = "Example:\n  \
        ande init testnet --dir testnet\n  \
        docker compose --env-file testnet/compose.env -f docker-compose-testnet.yml up --wait")]
    Testnet(Options),
    /// Generate configuration and keys for a cluster without L1 settlement
    ///
    /// Writes one directory per node; copy each directory to its machine. A second run keeps the
    /// keys, and saves a node.toml that differs as node.toml.old. The nodes share
    /// the admin token in admin.token. In mode rotating, an idle chain makes empty blocks at the
    /// block time, so that the leader changes on time.
    #[command(after_help = "Examples:\n  \
        ande init cluster --mode raft --chain-id 424242 --fund 0x5c50... http://10.0.0.1:8545 \
        http://10.0.0.2:8545 http://10.0.0.3:8545\n  \
        ande init cluster --mode health --dir trial http://127.0.0.1:8545 http://127.0.0.1:8547 \
        http://127.0.0.1:8549")]
    Cluster(ClusterOptions),
    /// Generate the configuration for a follower (RPC node), which needs no stake
    #[command(after_help = "Examples:\n  \
        ande init follower --network network.json --l1-rpc https://l1.example\n  \
        ande init follower https://validator.example:8545 --consensus 0x5FbD... --l1-rpc https://l1.example\n  \
        ande-node --config follower/node.toml")]
    Follower(FollowerOptions),
    /// Deploy a testnet's contracts on a fresh anvil and register its validators
    ///
    /// A second run skips the completed steps, so an interrupted run can be resumed.
    #[command(after_help = "Example:\n  \
        ande init contracts --dir testnet --l1-rpc http://127.0.0.1:18545")]
    Contracts {
        /// Testnet directory, from `ande init testnet`
        #[arg(long, value_name = "DIR", default_value = "testnet")]
        dir: PathBuf,
        /// L1 JSON-RPC endpoint
        #[arg(long, value_name = "URL", env = "CONSENSUS_RPC_URL", hide_env_values = true)]
        l1_rpc: Url,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Output directory; created if missing
    #[arg(long, value_name = "DIR", default_value = "testnet")]
    dir: PathBuf,
    /// Block time under load, for example 500ms [default: 2s]
    #[arg(long, value_parser = parse_duration)]
    block_time: Option<Duration>,
    /// Blocks per proposer window [default: 10]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    rotation: Option<u32>,
    /// Windows per epoch [default: 6]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    epoch_windows: Option<u32>,
    /// Fees: `l1` for a tip floor that follows L1 prices, `free` for free gas, or a fixed minimum
    /// tip such as 0.01gwei [default: l1]
    #[arg(long, value_name = "l1|free|TIP")]
    fees: Option<Fees>,
    /// Add the `follower` container, a non-voting node that serves reads, to the load balancer and
    /// Prometheus; start it with `docker compose --profile follower`
    #[arg(long)]
    follower: bool,
    /// User that the containers run as and that owns the secrets; without permission to chown, the
    /// current user is used
    #[arg(long, value_name = "UID", default_value_t = CONTAINER_USER)]
    uid: u32,
    /// Group that the containers run as
    #[arg(long, value_name = "GID", default_value_t = CONTAINER_USER)]
    gid: u32,
}

#[derive(Debug, Args)]
pub(crate) struct ClusterOptions {
    /// Consensus mode, which determines the quorum and the proposer schedule
    #[arg(long, value_enum)]
    mode: Mode,
    /// Output directory; created if missing
    #[arg(long, value_name = "DIR", default_value = "cluster")]
    dir: PathBuf,
    /// Chain ID of a new genesis; choose one that chainlist.org does not list
    #[arg(long, value_name = "ID", requires = "fund", value_parser = clap::value_parser!(u64).range(1..))]
    chain_id: Option<u64>,
    /// Account that gets 1,000,000 ether in the new genesis; repeatable
    #[arg(long, value_name = "ADDRESS", requires = "chain_id", value_parser = parse_address)]
    fund: Vec<Address>,
    /// Genesis file in geth's format, instead of --chain-id and --fund. If all endpoints are
    /// loopback addresses, the default is a test genesis whose account keys are public
    #[arg(long, value_name = "FILE", conflicts_with_all = ["chain_id", "fund"])]
    genesis: Option<PathBuf>,
    /// Block time under load, for example 500ms
    #[arg(long, default_value = "2s", value_parser = parse_duration)]
    block_time: Duration,
    /// Blocks after which the leader changes (mode rotating) or the first node is tried again (mode
    /// health)
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..))]
    rotation: u32,
    /// Fees: `free` for free gas, or a fixed minimum tip such as 0.01gwei [default: 0.001gwei]
    #[arg(long, value_name = "free|TIP")]
    fees: Option<Fees>,
    /// JSON-RPC endpoint of each node as the other nodes reach it, in order of leader priority
    #[arg(required = true, value_name = "URL")]
    endpoints: Vec<Url>,
}

/// Result of `ande init testnet`.
#[derive(Debug, Serialize)]
struct Made {
    dir: PathBuf,
    /// File for `docker compose --env-file`.
    env_file: PathBuf,
    uid: u32,
    gid: u32,
    /// Address of the portal once the testnet runs.
    portal: Option<String>,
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
            Self::Validator(options) => options.run(output).await,
            Self::Attester(options) => options.run(output).await,
            Self::Follower(options) => options.run(output).await,
            Self::Contracts { dir, l1_rpc } => {
                let contracts = ande_devnet::launch_testnet(&dir, l1_rpc.as_str(), &note).await?;
                output.show(&contracts, |it: &TestnetContracts| {
                    let bridge = it.bridge.map(|it| {
                        let factory = it.token_factory.map(|it| format!("factory      {it}\n"));
                        let factory = factory.unwrap_or_default();
                        let surplus = it.surplus.map(|it| format!("surplus      {it}\n"));
                        let surplus = surplus.unwrap_or_default();
                        format!(
                            "bridge       {}\nrewards      {}\n{factory}{surplus}",
                            it.bridge, it.rewards
                        )
                    });
                    format!(
                        "token        {}\nconsensus    {}\ncoordinator  {}\nsponsor      {}\n{}",
                        it.token,
                        it.consensus,
                        it.coordinator,
                        it.sponsor,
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
            self.block_time.is_none_or(|time| time >= MIN_BLOCK_TIME),
            "--block-time must be at least {MIN_BLOCK_TIME:?}"
        );
        let options = TestnetOptions {
            block_time_ms: block_time,
            rotation: self.rotation,
            windows_per_epoch: self.epoch_windows,
            fees: self.fees,
            follower: self.follower,
        };
        let owner = Owner { uid: self.uid, gid: self.gid };
        let (testnet, owner) = ande_devnet::init_testnet(&self.dir, options, owner)?;
        let env_file = self.dir.join(ENV_FILE);
        let portal = ande_devnet::testnet_portal();
        Ok(Made { dir: self.dir, env_file, uid: owner.uid, gid: owner.gid, portal, testnet })
    }
}

impl ClusterOptions {
    fn make(self) -> Result<Vec<Machine>> {
        ensure!(
            self.mode != Mode::Contract,
            "in mode contract the validator set comes from the L1 contract: launch such a chain \
             with `ande network init`, or try one with `ande init testnet`"
        );
        ensure!(
            self.block_time >= MIN_BLOCK_TIME,
            "--block-time must be at least {MIN_BLOCK_TIME:?}"
        );
        let options = MachinesOptions {
            mode: self.mode,
            rotation: self.rotation,
            block_time: self.block_time,
            genesis: self.genesis,
            fees: self.fees,
            endpoints: self.endpoints,
        };
        if let Some(chain_id) = self.chain_id {
            ande_deploy::nodes::machines::write_cluster_genesis(
                &self.dir, &options, chain_id, &self.fund,
            )?;
        }
        ande_deploy::nodes::machines::check_cluster_genesis(&self.dir, &options)?;
        match (&options.genesis, self.dir.join("node-1").exists(), self.chain_id) {
            (None, true, _) => note("no --genesis: keeping the genesis of node-1"),
            (None, false, None) if !ande_deploy::genesis::genesis_file(&self.dir).exists() => {
                note("no --genesis: using a test genesis whose account keys are public");
            }
            _ => {}
        }
        ande_deploy::nodes::machines::init_machines(&self.dir, &options)
    }
}

fn lines(machines: &[Machine]) -> String {
    let mut text = String::new();
    for machine in machines {
        text.push_str(&format!(
            "{}  {}  {}  WebSocket port {}\n",
            machine.name, machine.signer, machine.endpoint, machine.ws_port
        ));
    }
    text.push_str("\nCopy each directory to its machine, then start the node there:\n");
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
        for attester in &self.testnet.attesters {
            text.push_str(&format!("{}  {}\n", attester.name, attester.address));
        }
        text.push_str(&format!(
            "\n{dir} is ready; its secrets belong to user {uid}. Next:\n  \
             docker compose --env-file {env} -f docker-compose-testnet.yml up --wait\n\n\
             Portal: {portal}\n",
            portal = self.portal.as_deref().unwrap_or(PORTAL_MISSING),
            dir = self.dir.display(),
            uid = self.uid,
            env = self.env_file.display(),
        ));
        text
    }
}
