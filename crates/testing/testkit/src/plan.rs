//! What cluster a test wants.

use std::{path::Path, time::Duration};

use ande_deploy::{
    fees::Fees,
    genesis::{Executor, L2_CHAIN_ID, LOCAL_GAS_LIMIT},
    nodes::node_config::NodeSettings,
};
use ande_devnet::{
    ClusterConfig, Deployment, Fork, L1_FINAL_AFTER, Mode, OnOrphan, Ports, REACHABLE_GAS_LIMIT,
};
use eyre::Result;

/// Not [the usual one](ande_devnet::L1_CHAIN_ID), with which `cast call` can make anvil hang. So long that no
/// message has it by chance.
const UNUSUAL_CHAIN_ID: u64 = 271_828_182;

/// Parameters of a test cluster. The default has four equal validators, 200 ms blocks, windows of
/// ten blocks and epochs of six windows (12 s under load).
#[derive(Clone, Debug)]
pub struct Plan {
    /// Who decides.
    pub mode: Mode,
    /// A settlement chain also in the modes that can do without one.
    pub settles: bool,
    /// Stake of each validator in whole tokens.
    pub stakes: Vec<u64>,
    /// What the nodes execute with.
    pub executor: Executor,
    /// The rules that the chain begins with.
    pub fork: Fork,
    /// Whether it has a bridge.
    pub bridge: bool,
    /// Number of attesters of a new bridge. A majority of them must sign.
    pub attesters: usize,
    /// `config.fees` of a new chain with a bridge. With it, the genesis gets the fund's code and a
    /// gas limit of 100,000,000.
    pub fees: Option<serde_json::Value>,
    /// Whether a new chain with a bridge has free gas, and a gas limit of 100,000,000.
    pub free_gas: bool,
    /// Whether the validators of a new chain with fees enforce their inclusion lists.
    pub enforces_lists: bool,
    /// Further accounts in the genesis of a new chain, in the format of its `alloc`.
    pub accounts: Option<serde_json::Value>,
    /// Batches up to this size use calldata, and larger ones use blobs. `None` chooses by price.
    pub max_calldata_bytes: Option<usize>,
    /// Time between blocks.
    pub block_time: Duration,
    /// Longest time without a block.
    pub heartbeat: Duration,
    /// Heights per window.
    pub rotation: u32,
    /// Windows per epoch.
    pub windows_per_epoch: u32,
    /// Longest time between batches.
    pub batch_interval: Duration,
    /// Delay after which the next in the schedule posts a batch.
    pub takeover: Duration,
    /// Wait for a proposal; longer than needed, so that a busy machine is not taken for a fault.
    pub propose_timeout: Duration,
    /// How far the clock of the settlement chain is behind.
    pub l1_behind: Duration,
    /// JSON-RPC of the Celestia node that batches go to; to the settlement chain when none.
    pub celestia: Option<String>,
    /// Whether HAProxy stands in front.
    pub load_balancer: bool,
    /// Log filter of the nodes.
    pub log: String,
    /// Additional environment of the nodes.
    pub env: Vec<(String, String)>,
}

impl Default for Plan {
    fn default() -> Self {
        Self {
            mode: Mode::Contract,
            settles: false,
            stakes: vec![1000; 4],
            executor: Executor::Evm,
            fork: Fork::LATEST,
            bridge: false,
            attesters: 1,
            fees: None,
            free_gas: false,
            enforces_lists: false,
            accounts: None,
            max_calldata_bytes: NodeSettings::local().max_calldata_bytes,
            block_time: Duration::from_millis(200),
            heartbeat: Duration::from_secs(2),
            rotation: 10,
            windows_per_epoch: 6,
            batch_interval: Duration::from_millis(1500),
            takeover: Duration::from_secs(2),
            propose_timeout: Duration::from_secs(2),
            l1_behind: Duration::ZERO,
            celestia: None,
            load_balancer: false,
            log: NodeSettings::local().log,
            env: Vec::new(),
        }
    }
}

impl Plan {
    /// For tests that wait for many epochs: blocks come without load, and batches as fast as they are posted.
    #[must_use]
    pub fn brisk() -> Self {
        let plan = Self::default();
        Self { heartbeat: plan.block_time, batch_interval: Duration::from_secs(3), ..plan }
    }

    /// The cluster in `dir`, on ports that nobody uses unless its chain has some.
    pub(crate) fn config(self, dir: &Path) -> Result<ClusterConfig> {
        let stored = Deployment::load(dir)?;
        Ok(ClusterConfig {
            dir: dir.to_path_buf(),
            l1_chain_id: stored
                .as_ref()
                .and_then(Deployment::settles_on)
                .unwrap_or(UNUSUAL_CHAIN_ID),
            ports: match stored {
                Some(stored) => stored.ports,
                None => Ports::free(self.stakes.len())?.with_free_attesters(if self.bridge {
                    self.attesters
                } else {
                    0
                })?,
            },
            mode: self.mode,
            settles: self.settles || self.mode == Mode::Contract,
            stakes: self.stakes,
            l2_chain_id: L2_CHAIN_ID,
            executor: self.executor,
            fork: self.fork,
            gas_limit: if self.fees.is_some() || self.free_gas {
                REACHABLE_GAS_LIMIT
            } else {
                LOCAL_GAS_LIMIT
            },
            fees: self
                .fees
                .is_some()
                .then_some(Fees::L1)
                .or_else(|| self.free_gas.then_some(Fees::Free)),
            fee_schedule: self.fees,
            enforces_lists: self.enforces_lists,
            accounts: self.accounts,
            block_time: self.block_time,
            rotation: self.rotation,
            windows_per_epoch: self.windows_per_epoch,
            l1_block_time_secs: 1,
            l1_final_after: L1_FINAL_AFTER,
            l1_behind: self.l1_behind,
            keeps_l1: true,
            nodes: NodeSettings {
                heartbeat: self.heartbeat,
                batch_interval: self.batch_interval,
                takeover: self.takeover,
                l1_poll_interval: Duration::from_millis(250),
                drain: Duration::from_millis(100),
                propose_timeout: Some(self.propose_timeout),
                celestia: self.celestia,
                max_calldata_bytes: self.max_calldata_bytes,
                portal_dir: None,
                log: self.log,
                env: self.env,
            },
            load_balancer: self.load_balancer,
            on_orphan: OnOrphan::Kill,
        })
    }
}
