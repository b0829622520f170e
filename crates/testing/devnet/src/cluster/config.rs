//! The configuration of a local cluster.

use std::{path::PathBuf, time::Duration};

use ande_config::Mode;
use ande_deploy::{fees::Fees, genesis::Executor, nodes::node_config::NodeSettings};
use ande_primitives::forks::Fork;

use crate::{ports::Ports, process::OnOrphan};

/// Describes the cluster to start.
#[derive(Clone, Debug)]
pub struct ClusterConfig {
    /// Directory of everything; a later start with it continues the same chain.
    pub dir: PathBuf,
    /// Consensus mode.
    pub mode: Mode,
    /// Whether there is an L1. Mode `contract` needs one.
    pub settles: bool,
    /// Stake of each validator in whole tokens; one node per entry.
    pub stakes: Vec<u64>,
    /// All ports. A new chain gets a bridge if there are ports for attesters, which requires the EVM
    /// and an L1.
    pub ports: Ports,
    /// Chain id of the L1.
    pub l1_chain_id: u64,
    /// Chain id of the L2.
    pub l2_chain_id: u64,
    /// Executor of the nodes.
    pub executor: Executor,
    /// The rules that a new chain begins with.
    pub fork: Fork,
    /// Block gas limit of a new chain.
    pub gas_limit: u64,
    /// Further accounts in the genesis of a new chain, in the format of its `alloc`.
    pub accounts: Option<serde_json::Value>,
    /// Fee policy of a new chain. With `None`, transactions pay only the base fee.
    pub fees: Option<Fees>,
    /// `config.fees` of a new chain with [`Fees::L1`], instead of a devnet's.
    pub fee_schedule: Option<serde_json::Value>,
    /// Whether the validators of a new chain with fees enforce their inclusion lists.
    pub enforces_lists: bool,
    /// Time between blocks.
    pub block_time: Duration,
    /// Heights per window.
    pub rotation: u32,
    /// Windows per epoch.
    pub windows_per_epoch: u32,
    /// Time between L1 blocks in seconds.
    pub l1_block_time_secs: u64,
    /// L1 blocks after which one is final.
    pub l1_final_after: u16,
    /// How far the clock of the L1 is behind this machine's.
    pub l1_behind: Duration,
    /// Whether the L1 can be continued after a stop.
    pub keeps_l1: bool,
    /// Settings of the nodes that may differ between runs.
    pub nodes: NodeSettings,
    /// Whether to start HAProxy when it is installed.
    pub load_balancer: bool,
    /// The signal that child processes get when this process dies.
    pub on_orphan: OnOrphan,
}
