//! What is measured: one node, a cluster, and anvil as the yardstick of the same run.

use std::{
    fs,
    net::SocketAddr,
    os::unix::fs::MetadataExt as _,
    path::Path,
    time::{Duration, Instant},
};

use ande_devnet::{
    Cluster, ClusterConfig, Executor, L1_CHAIN_ID, L2_CHAIN_ID, Launch, Mode, NodeSettings,
    Observation, OnOrphan, Ports, Process, Rpc, account_key, foundry_binary, genesis_file,
    wait_until, write_genesis,
};
use eyre::{ContextCompat as _, Result, eyre};

use crate::{options::Options, signed::Sender};

const START_LIMIT: Duration = Duration::from_secs(30);
const SETTLE_LIMIT: Duration = Duration::from_secs(300);
/// Nothing is refused for want of room: the chain is measured, not the limits.
pub(crate) const NODE_LIMITS: [(&str, &str); 3] = [
    ("ANDE_POOL__MAX_TRANSACTIONS", "400000"),
    ("ANDE_POOL__MAX_BYTES", "268435456"),
    ("ANDE_POOL__MAX_PER_SENDER", "4096"),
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
                Target::anvil(dir, &genesis_file(dir)).await
            }
            Self::Nodes(count) => Target::cluster(dir, count, options, &NODE_LIMITS).await,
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
        gas_limit: ande_devnet::LOCAL_GAS_LIMIT,
        fees: None,
        fee_schedule: None,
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
            env: env
                .iter()
                .map(|(name, value)| ((*name).into(), (*value).into()))
                .chain(options.node_env())
                .collect(),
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
    pub(crate) async fn cluster(
        dir: &Path,
        validators: usize,
        options: &Options,
        env: &[(&str, &str)],
    ) -> Result<Self> {
        let mut cluster = start(dir, Mode::Contract, validators, options, env).await?;
        cluster.wait_healthy(&|_| ()).await?;
        Ok(Self::Cluster(Box::new(cluster)))
    }

    /// anvil with the genesis of a cluster.
    ///
    /// # Errors
    /// When it does not start.
    pub(crate) async fn anvil(dir: &Path, genesis: &Path) -> Result<Self> {
        let port = ande_test_ports::reserve()?;
        let mut process = Process::spawn(&Launch {
            name: "anvil".into(),
            program: foundry_binary("anvil")?,
            args: [
                "--port".as_ref(),
                port.to_string().as_ref(),
                "--block-time".as_ref(),
                "1".as_ref(),
                "--init".as_ref(),
                genesis.as_os_str(),
                "--chain-id".as_ref(),
                L2_CHAIN_ID.to_string().as_ref(),
                "--gas-limit".as_ref(),
                "1000000000".as_ref(),
                "--silent".as_ref(),
            ]
            .map(std::ffi::OsStr::to_os_string)
            .to_vec(),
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
        Ok(Self::Anvil { process, address: SocketAddr::from(([127, 0, 0, 1], port)) })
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

    /// What the nodes have on disk.
    ///
    /// # Errors
    /// When their directories cannot be read.
    pub(crate) fn disk(&self) -> Result<Disk> {
        let mut disk = Disk::default();
        if let Self::Cluster(cluster) = self {
            for node in cluster.nodes() {
                disk.add(node.dir())?;
            }
        }
        Ok(disk)
    }

    /// JSON-RPC of the first endpoint.
    ///
    /// # Errors
    /// Never for addresses of this machine.
    pub(crate) fn rpc(&self) -> Result<Rpc> {
        let first = *self.endpoints()?.first().wrap_err("no endpoint")?;
        Rpc::new(format!("http://{first}"), Duration::from_secs(5))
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

    /// Waits until the settlement chain accepted every block there is now; how long that took. anvil
    /// as a yardstick has none.
    ///
    /// # Errors
    /// When it did not in five minutes, or the first node has ended.
    pub(crate) async fn settled(&self) -> Result<Duration> {
        let start = Instant::now();
        if matches!(self, Self::Anvil { .. }) {
            return Ok(start.elapsed());
        }
        let head = self.rpc()?.height().await?;
        let http = reqwest::Client::builder().no_proxy().build()?;
        let node = self.ops_urls().into_iter().next().wrap_err("no node")?;
        wait_until("all blocks are posted", SETTLE_LIMIT, async || {
            // Not the block `safe`: answering with its thousands of hashes would count as posting.
            let status = match Observation::fetch(&http, &node).await {
                // A busy machine may answer late.
                Err(error) if error.downcast_ref().is_some_and(reqwest::Error::is_timeout) => {
                    return Ok(None);
                }
                status => status?,
            };
            Ok(status.count("/chain/safe").filter(|safe| *safe >= head))
        })
        .await?;
        Ok(start.elapsed())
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

/// Bytes on disk.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Disk {
    /// Journals of the databases: what is in no table yet. They go in pieces of 64 MiB.
    pub(crate) journals: u64,
    /// Everything else.
    pub(crate) data: u64,
}

impl Disk {
    fn add(&mut self, dir: &Path) -> Result<()> {
        for entry in fs::read_dir(dir)? {
            // A file may be removed meanwhile.
            let path = entry?.path();
            let Ok(found) = fs::symlink_metadata(&path) else { continue };
            if found.is_dir() {
                self.add(&path)?;
                continue;
            }
            let is_journal = path.extension().is_some_and(|extension| extension == "jnl");
            let part = if is_journal { &mut self.journals } else { &mut self.data };
            *part += found.blocks() * 512;
        }
        Ok(())
    }
}
