//! The self-contained `node.toml` of a generated network: a devnet, a testnet or a cluster.

use std::time::Duration;

use alloy::primitives::Address;
use ande_config::{Mode, RawConfig};
use ande_l1::{Timing, TimingError, check_timing};
use ande_primitives::NodeId;

use super::node_toml::NodeToml;
use crate::{fees::Fees, genesis::Executor};

/// Name of the file.
pub const CONFIG_FILE: &str = "node.toml";

/// The settings that differ between nodes: name, files and addresses.
#[derive(Debug)]
pub struct ConfigFile<'a> {
    /// First line of the file, without the comment sign.
    pub header: &'a str,
    /// Name of the node in logs and metrics.
    pub name: &'a str,
    /// Path of the data directory.
    pub data_dir: &'a str,
    /// Path of the genesis file, which only the EVM executor reads.
    pub genesis: &'a str,
    /// Key directory with a trailing slash, or empty for the configuration's directory. `None` for
    /// a follower.
    pub keys: Option<&'a str>,
    /// Path of the slashing protection file; `None` puts it beside the key.
    pub guard: Option<&'a str>,
    /// Listen address of the consensus port.
    pub p2p_listen: &'a str,
    /// Address at which the other nodes reach the consensus port.
    pub p2p_advertise: &'a str,
    /// Listen address of JSON-RPC over HTTP.
    pub rpc: &'a str,
    /// Listen address of JSON-RPC over WebSocket.
    pub ws: &'a str,
    /// Listen address of the metrics and the status.
    pub ops: &'a str,
    /// Path of the admin token; with `None`, the node generates its own.
    pub admin_token: Option<&'a str>,
    /// Whether others may reach the chain, so that transactions must pay a tip.
    pub is_public: bool,
}

/// The chain settings in a node's configuration.
#[derive(Clone, Debug)]
pub struct ChainConfig {
    /// The source of the validator set.
    pub validators: Validators,
    /// Chain ID of the rollup.
    pub l2_chain_id: u64,
    /// The executor of blocks.
    pub executor: Executor,
    /// The fee policy; `None` keeps the defaults.
    pub fees: Option<Fees>,
    /// Time between blocks under load.
    pub block_time_ms: u64,
}

/// Settings that all nodes of a cluster share and that may differ between runs.
#[derive(Clone, Debug)]
pub struct NodeSettings {
    /// Maximum time without a block.
    pub heartbeat: Duration,
    /// Maximum time between batches.
    pub batch_interval: Duration,
    /// Delay after which the next in the schedule posts a batch.
    pub takeover: Duration,
    /// Time between polls of the L1.
    pub l1_poll_interval: Duration,
    /// Time in which a stopping node drains.
    pub drain: Duration,
    /// Wait for a proposal in round 0; none for the node's default.
    pub propose_timeout: Option<Duration>,
    /// JSON-RPC endpoint of the Celestia node for batch data; `None` posts the data to L1.
    pub celestia: Option<String>,
    /// Batches up to this size use calldata, and larger ones use blobs. `None` chooses by price.
    pub max_calldata_bytes: Option<usize>,
    /// The directory of the portal as a node sees it; `None` serves no portal.
    pub portal_dir: Option<String>,
    /// Log filter.
    pub log: String,
    /// Additional environment of every node.
    pub env: Vec<(String, String)>,
}

impl NodeSettings {
    /// For networks on one machine.
    #[must_use]
    pub fn local() -> Self {
        Self {
            heartbeat: Duration::from_secs(10),
            batch_interval: Duration::from_secs(5),
            takeover: Duration::from_secs(5),
            l1_poll_interval: Duration::from_millis(500),
            drain: Duration::from_millis(500),
            propose_timeout: None,
            celestia: None,
            max_calldata_bytes: Some(100_000),
            portal_dir: None,
            log: RawConfig::default().log.filter,
            env: Vec::new(),
        }
    }

    /// Rejects epochs that end before the validator set of the epoch after next can be final.
    pub fn check_epochs(&self, blocks: u64, block_time: Duration) -> Result<(), TimingError> {
        let timing = Timing::at_best(block_time, self.batch_interval, self.l1_poll_interval);
        check_timing(blocks, &timing)
    }
}

/// The source of the validator set.
#[derive(Clone, Debug)]
pub enum Validators {
    /// The contracts on the L1.
    Contract {
        /// Consensus mode.
        mode: Mode,
        /// L1 JSON-RPC endpoint.
        l1_url: String,
        /// Chain ID of L1.
        l1_chain_id: u64,
        /// Address of `AndeConsensus`.
        consensus: Address,
        /// Address of `AndeSequencerCoordinator`.
        coordinator: Address,
    },
    /// The file itself.
    Configured(Members),
}

/// The nodes of a chain without an L1.
#[derive(Clone, Debug)]
pub struct Members {
    /// Consensus mode.
    pub mode: Mode,
    /// Blocks of one leader, where the mode limits them.
    pub rotation: u32,
    /// Signer, node ID and endpoint of each member, in order of leader priority.
    pub nodes: Vec<(Address, NodeId, String)>,
}

impl ConfigFile<'_> {
    /// Renders the configuration file.
    pub fn text(&self, chain: &ChainConfig, settings: &NodeSettings) -> String {
        let (Validators::Contract { mode, .. } | Validators::Configured(Members { mode, .. })) =
            &chain.validators;
        let mut toml = NodeToml::new(self.header);
        toml.set("mode", mode.name());
        toml.set("data_dir", self.data_dir);
        toml.set("name", self.name);
        toml.set_chain(chain.l2_chain_id, chain.block_time_ms, settings.heartbeat.as_millis());
        toml.set("chain.executor", chain.executor.name());
        if chain.executor == Executor::Evm {
            toml.set("chain.genesis", self.genesis);
        }
        if let Some(dir) = self.keys {
            toml.set_keys(dir);
            if let Some(guard) = self.guard {
                toml.set("keys.guard", guard);
            }
        }
        match &chain.validators {
            Validators::Contract { l1_url, l1_chain_id, consensus, coordinator, .. } => {
                toml.set_list("l1.rpc_urls", &[l1_url]);
                toml.set_contracts(*l1_chain_id, *consensus, *coordinator);
                set_settlement(&mut toml, settings);
            }
            Validators::Configured(Members { rotation, nodes, .. }) => {
                toml.set_cluster(mode.has_rotation().then_some(*rotation), nodes);
            }
        }
        toml.set("p2p.listen", self.p2p_listen);
        toml.set("p2p.advertise", self.p2p_advertise);
        toml.set("rpc.listen", self.rpc);
        toml.set("rpc.ws_listen", self.ws);
        if let Some(dir) = &settings.portal_dir {
            toml.set("rpc.portal_dir", dir);
        }
        if chain.fees == Some(Fees::Free) {
            toml.set("rpc.default_tip", 0);
        }
        toml.set("ops.listen", self.ops);
        if let Some(file) = self.admin_token {
            toml.set("ops.admin_token_file", file);
        }
        // A public chain requires the tip that nodes suggest by default, so wallets need no setting.
        let usual_tip = self.is_public.then(|| RawConfig::default().rpc.default_tip);
        if let Some(tip) = chain.fees.and_then(Fees::min_tip).or(usual_tip) {
            toml.set_number("pool.min_tip", tip);
        }
        if let Some(timeout) = settings.propose_timeout {
            toml.set_number("consensus.propose_timeout_ms", timeout.as_millis());
        }
        toml.set("log.filter", &settings.log);
        toml.set_number("shutdown.drain_ms", settings.drain.as_millis());
        toml.to_string()
    }
}

/// Sets how a node follows L1 and posts batches.
fn set_settlement(toml: &mut NodeToml, settings: &NodeSettings) {
    toml.set("l1.finality", "finalized");
    toml.set_number("l1.poll_interval_ms", settings.l1_poll_interval.as_millis());
    toml.set_number("l1.idle_interval_ms", settings.l1_poll_interval.as_millis());
    toml.set_number("batcher.interval_ms", settings.batch_interval.as_millis());
    toml.set_number("batcher.takeover_ms", settings.takeover.as_millis());
    if let Some(url) = &settings.celestia {
        toml.set("batcher.data", "celestia");
        toml.set("celestia.url", url);
        return;
    }
    if let Some(bytes) = settings.max_calldata_bytes {
        toml.set_number("batcher.max_calldata_bytes", bytes as u64);
        toml.explain("batcher.max_calldata_bytes", "Small batches go in calldata, which L1 keeps.");
    }
    // anvil accepts these blob proofs, which are cheaper to compute.
    toml.set("batcher.blob_form", "eip4844");
}

/// Renders the section that makes a follower an attester, for the end of its file.
pub fn attester_section(key_file: &str) -> String {
    let mut toml = NodeToml::default();
    toml.set("attester.key", key_file);
    format!("\n{toml}")
}
