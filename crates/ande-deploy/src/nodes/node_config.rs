//! The configuration file of a node.

use std::{fmt::Write as _, time::Duration};

use alloy::primitives::Address;
use ande_config::{Mode, RawConfig};
use ande_keys::{NODE_KEY_FILE, VALIDATOR_KEY_FILE};
use ande_l1::{Timing, TimingError, check_timing};
use ande_primitives::NodeId;

use crate::{fees::Fees, genesis::Executor};

/// Name of the file.
pub const CONFIG_FILE: &str = "node.toml";

/// The blob proofs for an anvil L1, which are cheaper to compute.
const BLOB_FORM: &str = "blob_form = \"eip4844\"\n";

/// The settings that differ between nodes: name, files and addresses.
pub struct ConfigFile<'a> {
    /// First line of the file, without the comment sign.
    pub header: &'a str,
    pub name: &'a str,
    pub data_dir: &'a str,
    pub genesis: &'a str,
    /// Key directory with a trailing slash, or empty for the configuration's directory. `None` for
    /// a follower.
    pub keys: Option<&'a str>,
    /// Path of the slashing protection file; `None` puts it beside the key.
    pub guard: Option<&'a str>,
    pub p2p_listen: &'a str,
    pub p2p_advertise: &'a str,
    pub rpc: &'a str,
    pub ws: &'a str,
    pub ops: &'a str,
    /// Path of the admin token; with `None`, the node generates its own.
    pub admin_token: Option<&'a str>,
    /// Whether others may reach the chain, so that transactions must pay a tip.
    pub is_public: bool,
}

/// The chain settings in a node's configuration.
#[derive(Clone, Debug)]
pub struct ChainConfig {
    pub validators: Validators,
    pub l2_chain_id: u64,
    pub executor: Executor,
    pub fees: Option<Fees>,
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
        mode: Mode,
        l1_url: String,
        l1_chain_id: u64,
        consensus: Address,
        coordinator: Address,
    },
    /// The file itself.
    Configured(Members),
}

/// The nodes of a chain without an L1.
#[derive(Clone, Debug)]
pub struct Members {
    pub mode: Mode,
    /// Blocks of one leader, where the mode limits them.
    pub rotation: u32,
    /// Signer, node ID and endpoint of each member, in order of leader priority.
    pub nodes: Vec<(Address, NodeId, String)>,
}

impl Members {
    /// `[[cluster]]`
    fn section(&self) -> String {
        let mut text = "[[cluster]]\n".to_owned();
        if self.mode.has_rotation() {
            let _ = writeln!(text, "rotation_interval = {}", self.rotation);
        }
        text.push_str("members = [\n");
        for (signer, node_id, endpoint) in &self.nodes {
            let _ = writeln!(
                text,
                "    {{ signer = \"{signer}\", node_id = \"{node_id}\", endpoint = \"{endpoint}\" }},"
            );
        }
        text.push_str("]\n");
        text
    }
}

impl ConfigFile<'_> {
    /// Renders the configuration file.
    pub fn text(&self, chain: &ChainConfig, settings: &NodeSettings) -> String {
        let (mode, validators) = match &chain.validators {
            Validators::Contract { mode, l1_url, l1_chain_id, consensus, coordinator } => {
                let l1 = format!(
                    "[l1]\nrpc_urls = [\"{l1_url}\"]\nchain_id = {l1_chain_id}\n\
                     consensus = \"{consensus}\"\ncoordinator = \"{coordinator}\"\n"
                );
                (*mode, l1 + &settlement_settings(settings))
            }
            Validators::Configured(members) => (members.mode, members.section()),
        };
        let mode = mode.name();
        // A public chain requires the tip that nodes suggest by default, so wallets need no setting.
        let usual_tip = self.is_public.then(|| RawConfig::default().rpc.default_tip);
        let min_tip = chain.fees.and_then(Fees::min_tip).or(usual_tip);
        format!(
            r#"# {header}
mode = "{mode}"
data_dir = "{data_dir}"
name = "{name}"

[chain]
l2_chain_id = {l2_chain_id}
block_time_ms = {block_time}
heartbeat_ms = {heartbeat}
executor = "{executor}"
{genesis}
{keys}{validators}
[p2p]
listen = "{p2p_listen}"
advertise = "{p2p_advertise}"

[rpc]
listen = "{rpc}"
ws_listen = "{ws}"
{portal_dir}{default_tip}
[ops]
listen = "{ops}"
{admin_token}
{pool_section}{consensus_section}[log]
filter = "{log}"

[shutdown]
drain_ms = {drain}
"#,
            header = self.header,
            data_dir = self.data_dir,
            name = self.name,
            l2_chain_id = chain.l2_chain_id,
            block_time = chain.block_time_ms,
            heartbeat = ms(settings.heartbeat),
            executor = chain.executor.name(),
            genesis = match chain.executor {
                Executor::Evm => format!("genesis = \"{}\"\n", self.genesis),
                Executor::None => String::new(),
            },
            keys = self.keys.map_or_else(String::new, |dir| self.keys_section(dir)),
            p2p_listen = self.p2p_listen,
            p2p_advertise = self.p2p_advertise,
            rpc = self.rpc,
            ws = self.ws,
            ops = self.ops,
            admin_token = self
                .admin_token
                .map_or_else(String::new, |file| format!("admin_token_file = \"{file}\"\n")),
            portal_dir = (settings.portal_dir.as_ref())
                .map_or_else(String::new, |dir| format!("portal_dir = \"{dir}\"\n")),
            default_tip = if chain.fees == Some(Fees::Free) { "default_tip = 0\n" } else { "" },
            pool_section =
                min_tip.map_or_else(String::new, |tip| format!("[pool]\nmin_tip = {tip}\n\n")),
            consensus_section = settings.propose_timeout.map_or_else(String::new, |timeout| {
                format!("[consensus]\npropose_timeout_ms = {}\n\n", ms(timeout))
            }),
            log = settings.log,
            drain = ms(settings.drain),
        )
    }
}

impl ConfigFile<'_> {
    fn keys_section(&self, dir: &str) -> String {
        let guard = self.guard.map_or_else(String::new, |guard| format!("guard = \"{guard}\"\n"));
        format!(
            "[keys]\nvalidator = \"{dir}{VALIDATOR_KEY_FILE}\"\nnode = \"{dir}{NODE_KEY_FILE}\"\n{guard}\n"
        )
    }
}

fn ms(duration: Duration) -> u128 {
    duration.as_millis()
}

/// The rest of `[l1]`, `[batcher]`, and `[celestia]` where batches go there.
fn settlement_settings(settings: &NodeSettings) -> String {
    format!(
        r#"finality = "finalized"
poll_interval_ms = {poll}
idle_interval_ms = {poll}

[batcher]
interval_ms = {batch}
takeover_ms = {takeover}
{data}"#,
        poll = ms(settings.l1_poll_interval),
        batch = ms(settings.batch_interval),
        takeover = ms(settings.takeover),
        data = match &settings.celestia {
            Some(url) => format!("data = \"celestia\"\n\n[celestia]\nurl = \"{url}\"\n"),
            None => settings.max_calldata_bytes.map_or_else(String::new, |bytes| {
                format!("# Small batches go in calldata, which L1 keeps.\nmax_calldata_bytes = {bytes}\n")
            }) + BLOB_FORM,
        },
    )
}

/// Renders the section that makes a follower an attester.
pub fn attester_section(key_file: &str) -> String {
    format!("\n[attester]\nkey = \"{key_file}\"\n")
}
