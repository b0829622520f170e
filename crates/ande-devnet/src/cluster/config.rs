//! What to bring up.

use std::{path::PathBuf, time::Duration};

use ande_forks::Fork;
use ande_node::config::Mode;

use crate::{genesis::Executor, node_config::NodeSettings, ports::Ports, process::OnOrphan};

/// What to bring up.
#[derive(Clone, Debug)]
pub struct ClusterConfig {
    /// Directory of everything; a later start with it continues the same chain.
    pub dir: PathBuf,
    /// Who decides.
    pub mode: Mode,
    /// Whether there is a settlement chain. Mode `contract` needs one.
    pub settles: bool,
    /// Stake of each validator in whole tokens; one node per entry.
    pub stakes: Vec<u64>,
    /// All ports.
    pub ports: Ports,
    /// Chain id of the settlement chain.
    pub l1_chain_id: u64,
    /// Chain id of the L2.
    pub l2_chain_id: u64,
    /// What the nodes execute with.
    pub executor: Executor,
    /// The rules that a new chain begins with.
    pub fork: Fork,
    /// Whether a new chain gets a bridge, where it has the EVM and a settlement chain.
    pub bridge: bool,
    /// Time between blocks.
    pub block_time: Duration,
    /// Heights per window.
    pub rotation: u32,
    /// Windows per epoch.
    pub windows_per_epoch: u32,
    /// Time between settlement blocks in seconds.
    pub l1_block_time_secs: u64,
    /// Settlement blocks after which one is final.
    pub l1_final_after: u16,
    /// How far the clock of the settlement chain is behind this machine's.
    pub l1_behind: Duration,
    /// Whether the settlement chain can be continued after a stop.
    pub keeps_l1: bool,
    /// Settings of the nodes that may differ between runs.
    pub nodes: NodeSettings,
    /// Whether to start HAProxy when it is installed.
    pub load_balancer: bool,
    /// What happens to the children when this process dies.
    pub on_orphan: OnOrphan,
}
