//! What is measured: one node, a cluster, and anvil as the yardstick of the same run.

mod observe;

use std::{
    ffi::OsStr,
    net::SocketAddr,
    path::Path,
    time::{Duration, Instant},
};

use alloy::primitives::Address;
use ande_client::{rpc::Rpc, wait::wait_until};
use ande_deploy::{
    fees::{Fees, testnet_schedule},
    genesis::{Executor, L2_CHAIN_ID, account_key, genesis_file, write_genesis},
    nodes::node_config::NodeSettings,
};
use ande_devnet::{
    Cluster, ClusterConfig, L1_CHAIN_ID, Launch, Mode, OnOrphan, Ports, Process, foundry_binary,
};
use eyre::{ContextCompat as _, Result, bail, ensure, eyre};

use crate::{options::Options, signed::Sender};

const START_LIMIT: Duration = Duration::from_secs(30);
/// Timeout for a node with a large state to start.
const RESTART_TIMEOUT: Duration = Duration::from_secs(900);
/// The pause between requests to a starting node, and so the resolution of start times.
const RESTART_POLL: Duration = Duration::from_millis(2);
/// Nothing is refused for want of room: the chain is measured, not the limits.
pub(crate) const NODE_LIMITS: [(&str, &str); 4] = [
    ("ANDE_POOL__MAX_TRANSACTIONS", "400000"),
    ("ANDE_POOL__MAX_BYTES", "268435456"),
    ("ANDE_POOL__MAX_PER_SENDER", "4096"),
    ("ANDE_RPC__LOGS", "1000000"),
];
/// The nodes poll L1 as often as by default, and post batches soon enough for a short run.
pub(crate) const DEFAULT_L1_PACE: [(&str, &str); 3] = [
    ("ANDE_L1__IDLE_INTERVAL_MS", "2000"),
    ("ANDE_L1__POLL_INTERVAL_MS", "2000"),
    ("ANDE_BATCHER__INTERVAL_MS", "12000"),
];

/// Which chain is measured.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Kind {
    /// anvil, the yardstick.
    Anvil,
    /// So many of our nodes.
    Nodes(usize),
}

impl Kind {
    /// Its name in tables.
    pub(crate) fn name(self) -> String {
        match self {
            Self::Anvil => "anvil".into(),
            Self::Nodes(1) => "1 node".into(),
            Self::Nodes(count) => format!("{count} validators"),
        }
    }

    /// Starts it with its files in `dir`.
    ///
    /// # Errors
    /// When it does not become healthy.
    pub(crate) async fn start(self, dir: &Path, options: &Options) -> Result<Target> {
        match self {
            Self::Anvil => {
                write_genesis(dir, Executor::Evm, L2_CHAIN_ID)?;
                Target::anvil(dir, &genesis_file(dir), Duration::from_secs(1), &[]).await
            }
            Self::Nodes(count) => Target::start(dir, count, options, &NODE_LIMITS).await,
        }
    }
}

/// A chain that takes transactions.
#[derive(Debug)]
pub(crate) enum Target {
    /// Our nodes.
    Cluster(Box<Cluster>),
    /// anvil with the same genesis.
    Anvil {
        /// Its process.
        process: Process,
        /// Where it listens.
        address: SocketAddr,
        /// The time between its blocks.
        block_time: Duration,
    },
}

/// Starts nodes.
///
/// # Errors
/// When the contracts cannot be deployed or a node cannot be started.
pub(crate) async fn start(
    dir: &Path,
    mode: Mode,
    validators: usize,
    options: &Options,
    env: &[(&str, &str)],
) -> Result<Cluster> {
    Cluster::start(config(dir, mode, validators, options, env)?, &|_| ()).await
}

/// Starts the stopped node of a cluster of one, and returns the time until its first response.
///
/// # Errors
/// The node exits or does not respond in time.
pub(crate) async fn start_alone(cluster: &mut Cluster, env: &[(&str, &str)]) -> Result<Duration> {
    let (rpc, start) = (cluster.nodes()[0].rpc()?, Instant::now());
    cluster.start_node_with(0, &Vec::from_iter(variables(env)))?;
    while rpc.height().await.is_err() {
        cluster.check_alive()?;
        ensure!(start.elapsed() < RESTART_TIMEOUT, "the node did not start in {RESTART_TIMEOUT:?}");
        tokio::time::sleep(RESTART_POLL).await;
    }
    Ok(start.elapsed())
}

/// Converts constants to the environment variables of a node.
pub(crate) fn variables(env: &[(&str, &str)]) -> impl Iterator<Item = (String, String)> {
    env.iter().map(|(name, value)| ((*name).into(), (*value).into()))
}

/// Adds the fee rules and the inclusion lists of a new network. Fees need a bridge, and so one attester.
pub(crate) fn with_fees(config: ClusterConfig) -> Result<ClusterConfig> {
    Ok(ClusterConfig {
        fees: Some(Fees::L1),
        fee_schedule: Some(testnet_schedule(Address::ZERO)),
        enforces_lists: true,
        ports: config.ports.with_free_attesters(1)?,
        ..config
    })
}

/// What [`start`] starts.
pub(crate) fn config(
    dir: &Path,
    mode: Mode,
    validators: usize,
    options: &Options,
    env: &[(&str, &str)],
) -> Result<ClusterConfig> {
    Ok(ClusterConfig {
        fork: ande_devnet::Fork::LATEST,
        gas_limit: ande_deploy::genesis::LOCAL_GAS_LIMIT,
        fees: None,
        fee_schedule: None,
        enforces_lists: false,
        accounts: None,
        mode,
        settles: mode == Mode::Contract,
        dir: dir.to_path_buf(),
        stakes: vec![1000; validators],
        ports: Ports::free(validators)?,
        l1_chain_id: L1_CHAIN_ID,
        l2_chain_id: L2_CHAIN_ID,
        executor: Executor::Evm,
        block_time: options.block_time(),
        rotation: 100,
        windows_per_epoch: 100,
        l1_block_time_secs: 1,
        l1_final_after: options.final_after,
        l1_behind: Duration::ZERO,
        keeps_l1: false,
        nodes: NodeSettings {
            heartbeat: Duration::from_secs(10),
            batch_interval: Duration::from_secs(2),
            takeover: Duration::from_secs(10),
            l1_poll_interval: Duration::from_millis(250),
            drain: Duration::ZERO,
            propose_timeout: Some(Duration::from_secs(3)),
            env: variables(env).chain(options.node_env()).collect(),
            ..NodeSettings::local()
        },
        load_balancer: false,
        on_orphan: OnOrphan::Kill,
    })
}

impl Target {
    /// A cluster of this many validators.
    ///
    /// # Errors
    /// When it does not become healthy.
    pub(crate) async fn start(
        dir: &Path,
        validators: usize,
        options: &Options,
        env: &[(&str, &str)],
    ) -> Result<Self> {
        Self::healthy(config(dir, Mode::Contract, validators, options, env)?).await
    }

    /// Starts a cluster and waits until it works.
    ///
    /// # Errors
    /// When it does not become healthy.
    pub(crate) async fn healthy(config: ClusterConfig) -> Result<Self> {
        let mut cluster = Cluster::start(config, &|_| ()).await?;
        cluster.wait_healthy(&|_| ()).await?;
        Ok(Self::Cluster(Box::new(cluster)))
    }

    /// anvil with the genesis of a cluster, and further command line options.
    ///
    /// # Errors
    /// When it does not start.
    pub(crate) async fn anvil(
        dir: &Path,
        genesis: &Path,
        block_time: Duration,
        more: &[&str],
    ) -> Result<Self> {
        let port = ande_test_ports::reserve()?;
        let mut process = Process::spawn(&Launch {
            name: "anvil".into(),
            program: foundry_binary("anvil")?,
            args: [
                "--port".as_ref(),
                port.to_string().as_ref(),
                "--block-time".as_ref(),
                block_time.as_secs_f64().to_string().as_ref(),
                "--init".as_ref(),
                genesis.as_os_str(),
                "--chain-id".as_ref(),
                L2_CHAIN_ID.to_string().as_ref(),
                "--gas-limit".as_ref(),
                ande_deploy::genesis::LOCAL_GAS_LIMIT.to_string().as_ref(),
                "--silent".as_ref(),
            ]
            .into_iter()
            .chain(more.iter().map(OsStr::new))
            .map(OsStr::to_os_string)
            .collect(),
            dir: dir.to_path_buf(),
            env: Vec::new(),
            log: dir.join("anvil.log"),
            on_orphan: OnOrphan::Kill,
        })?;
        let rpc = Rpc::new(format!("http://127.0.0.1:{port}"), Duration::from_secs(2))?;
        wait_until("anvil answers", START_LIMIT, async || {
            if !process.is_running() {
                return Err(eyre!("anvil ended:\n{}", process.log_tail(10)));
            }
            Ok(rpc.height().await.ok())
        })
        .await?;
        Ok(Self::Anvil { process, address: SocketAddr::from(([127, 0, 0, 1], port)), block_time })
    }

    /// Returns the nodes.
    ///
    /// # Errors
    /// The target is anvil.
    pub(crate) fn cluster(&self) -> Result<&Cluster> {
        let Self::Cluster(cluster) = self else { bail!("anvil is not a cluster") };
        Ok(cluster)
    }

    /// Like [`cluster`](Self::cluster), to stop and start nodes.
    pub(crate) fn cluster_mut(&mut self) -> Result<&mut Cluster> {
        let Self::Cluster(cluster) = self else { bail!("anvil is not a cluster") };
        Ok(cluster)
    }

    /// Returns the configured time between blocks.
    pub(crate) fn block_time(&self) -> Duration {
        match self {
            Self::Cluster(cluster) => cluster.config().block_time,
            Self::Anvil { block_time, .. } => *block_time,
        }
    }

    /// Returns the first endpoint.
    pub(crate) fn endpoint(&self) -> Result<SocketAddr> {
        self.endpoints()?.first().copied().wrap_err("no endpoint")
    }

    /// Where transactions are sent.
    ///
    /// # Errors
    /// Never for addresses of this machine.
    pub(crate) fn endpoints(&self) -> Result<Vec<SocketAddr>> {
        match self {
            Self::Cluster(cluster) => Ok(cluster
                .nodes()
                .iter()
                .map(|node| SocketAddr::from(([127, 0, 0, 1], node.ports().rpc)))
                .collect()),
            Self::Anvil { address, .. } => Ok(vec![*address]),
        }
    }

    /// Processes that execute the L2.
    #[must_use]
    pub(crate) fn pids(&self) -> Vec<u32> {
        match self {
            Self::Cluster(cluster) => {
                cluster.nodes().iter().filter_map(ande_devnet::Node::pid).collect()
            }
            Self::Anvil { process, .. } => vec![process.pid()],
        }
    }

    /// Where our nodes have their metrics.
    pub(crate) fn ops_urls(&self) -> Vec<String> {
        let Self::Cluster(cluster) = self else { return Vec::new() };
        cluster.nodes().iter().map(ande_devnet::Node::ops_url).collect()
    }

    /// JSON-RPC of the first endpoint.
    ///
    /// # Errors
    /// Never for addresses of this machine.
    pub(crate) fn rpc(&self) -> Result<Rpc> {
        Rpc::new(format!("http://{}", self.endpoint()?), Duration::from_secs(5))
    }

    /// Funded accounts with their next nonces.
    ///
    /// # Errors
    /// When the chain does not answer.
    pub(crate) async fn senders(&self, count: usize) -> Result<Vec<Sender>> {
        let rpc = self.rpc()?;
        let mut senders = Vec::with_capacity(count);
        for index in 0..count {
            let key = account_key(index)?;
            let nonce = rpc.next_nonce(key.address()).await?;
            senders.push(Sender { key, nonce });
        }
        Ok(senders)
    }

    /// Stops everything.
    ///
    /// # Errors
    /// When a process does not stop.
    pub(crate) async fn stop(self) -> Result<()> {
        match self {
            Self::Cluster(mut cluster) => cluster.stop().await,
            Self::Anvil { .. } => Ok(()),
        }
    }
}
