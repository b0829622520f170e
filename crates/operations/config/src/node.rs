//! The whole configuration, as written ([`RawConfig`]) and after validation ([`NodeConfig`]).

use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
    time::Duration,
};

use ande_batcher::BatcherConfig;
use ande_l1::L1Config;
use ande_primitives::{Domain, Height};
use ande_txpool::PoolLimits;
use ande_util::telemetry::LogConfig;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use url::Url;

use super::{
    attester::{AttesterConfig, RawAttester},
    batcher::RawBatcher,
    celestia::RawCelestia,
    chain::{ChainConfig, RawChain},
    checker::{Checker, ConfigProblems},
    cluster::{ClusterConfig, RawCluster},
    consensus::{ConsensusTimeouts, RawConsensus},
    evm::RawEvm,
    execution_client::{ClientConfig, RawExecutionClient},
    follow::RawFollow,
    keys::{KeyFiles, RawKeys},
    l1::{LaterContract, RawL1, without_contract},
    log::RawLog,
    mode::Mode,
    ops::RawOps,
    p2p::{P2pConfig, RawP2p},
    pool::RawPool,
    rpc::{RawRpc, RpcConfig},
    shutdown::RawShutdown,
    signer::RawSigner,
};
use crate::data_layer::{self, CelestiaConfig};

/// The configuration as written, before validation.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawConfig {
    /// The chain's `network.json`, which supplies the genesis, the contract addresses and the
    /// settings that must match on all validators. The node does not start if this file or the
    /// environment gives one of those keys a different value.
    pub network: Option<PathBuf>,
    /// Consensus mode, which determines the quorum for a block and how proposers are chosen. This
    /// key is required, unless `network` supplies it.
    pub mode: Option<Mode>,
    /// Each section lists the nodes that produce the chain from a given height on. The sections
    /// must be the same on all nodes. They are required if no `[l1]` contract defines the validator
    /// set, and for the heights below `l1.first_height`. To change the members, append another
    /// `[[cluster]]`. Keep the earlier sections, because nodes that sync from genesis need them.
    pub cluster: Vec<RawCluster>,
    /// Directory for the node's databases and other persistent data. This key is required.
    pub data_dir: Option<PathBuf>,
    /// Name of the node in logs, metrics and the `x-ande-node` response header.
    pub name: String,
    /// Parameters of the L2 chain.
    pub chain: RawChain,
    /// Pruning, archive mode and state caches of the embedded EVM.
    pub evm: RawEvm,
    /// An external execution client that also validates every block, through the Engine API. Omit
    /// the section to use only the embedded EVM.
    pub execution_client: Option<RawExecutionClient>,
    /// Paths of the node's key files and of its slashing protection file.
    pub keys: RawKeys,
    /// A remote signer that holds the validator key and its slashing protection. Omit the section to
    /// sign with `keys.validator`. `ande signer move` writes the section.
    pub signer: Option<RawSigner>,
    /// Upstream nodes from which a follower downloads blocks.
    pub follow: RawFollow,
    /// The key with which a follower signs roots for the bridge.
    pub attester: RawAttester,
    /// The settlement chain (L1): endpoints, contract addresses, finality and fee limits.
    pub l1: RawL1,
    /// The peer-to-peer network on which validators exchange proposals and votes.
    pub p2p: RawP2p,
    /// The public JSON-RPC servers and their resource limits.
    pub rpc: RawRpc,
    /// The operator's listener for metrics, status and private JSON-RPC namespaces.
    pub ops: RawOps,
    /// Limits and admission rules of the mempool.
    pub pool: RawPool,
    /// How the node groups blocks into batches and posts them to L1.
    pub batcher: RawBatcher,
    /// A Celestia node, for chains that use Celestia for data availability (DA). Omit the section
    /// on other chains. A binary built without the feature `celestia` rejects the section.
    pub celestia: Option<RawCelestia>,
    /// Consensus timeouts and the validator's fee recipient.
    pub consensus: RawConsensus,
    /// Log level and format. The node logs to standard error.
    pub log: RawLog,
    /// Graceful shutdown.
    pub shutdown: RawShutdown,
}

impl Default for RawConfig {
    fn default() -> Self {
        Self {
            network: None,
            mode: None,
            cluster: Vec::new(),
            data_dir: None,
            name: "node".into(),
            chain: RawChain::default(),
            evm: RawEvm::default(),
            execution_client: None,
            keys: RawKeys::default(),
            signer: None,
            follow: RawFollow::default(),
            attester: RawAttester::default(),
            l1: RawL1::default(),
            p2p: RawP2p::default(),
            rpc: RawRpc::default(),
            ops: RawOps::default(),
            pool: RawPool::default(),
            batcher: RawBatcher::default(),
            celestia: None,
            consensus: RawConsensus::default(),
            log: RawLog::default(),
            shutdown: RawShutdown::default(),
        }
    }
}

/// A validated configuration, converted into the settings of each service.
#[derive(Clone, Debug)]
pub struct NodeConfig {
    /// The path of the configuration file.
    pub file: PathBuf,
    /// Warnings about values that are valid but probably mistakes.
    pub remarks: Vec<String>,
    /// The consensus mode.
    pub mode: Mode,
    /// The clusters, oldest first. Empty while a contract defines the validator set.
    pub clusters: Vec<ClusterConfig>,
    /// The directory for persistent data.
    pub data_dir: PathBuf,
    /// Name of the node.
    pub name: String,
    /// The L2 chain.
    pub chain: ChainConfig,
    /// The external execution client that also validates every block.
    pub execution_client: Option<ClientConfig>,
    /// Key files.
    pub keys: KeyFiles,
    /// `None` unless the node is an attester.
    pub attester: Option<AttesterConfig>,
    /// The nodes from which a follower downloads blocks. If empty, it uses the validators.
    pub follow_sources: Vec<Url>,
    /// The L1 settings. On a chain without L1 there are no endpoints, and the chain ID and
    /// addresses are zero.
    pub l1: L1Config,
    /// The L1 contracts that take over at a later height. Until then, `l1` is that of a chain
    /// without L1.
    pub later_contract: Option<LaterContract>,
    /// All clusters, if a fallback cluster takes the chain over from the contract. Otherwise empty.
    pub after_contract: Vec<ClusterConfig>,
    /// Beacon nodes that blobs are read from.
    pub beacon_urls: Vec<Url>,
    /// The consensus network.
    pub p2p: P2pConfig,
    /// The public listeners.
    pub rpc: RpcConfig,
    /// Metrics and status listener.
    pub ops_listen: SocketAddr,
    /// The file with the token that `admin_*` calls must send.
    pub admin_token_file: Option<PathBuf>,
    /// The mempool limits. The block gas limit is a placeholder until the genesis is read.
    pub pool: PoolLimits,
    /// How batches are built and posted.
    pub batcher: BatcherConfig,
    /// The backlog of unposted bytes above which the proposer sizes blocks to fill batches.
    pub fill_from_bytes: usize,
    /// The backlog of unposted bytes above which the proposer shrinks blocks.
    pub max_unposted_bytes: usize,
    /// The time without an accepted batch after which the node rejects transactions.
    pub max_unposted_time: Duration,
    /// The L1 chain ID and consensus contract that the chain used before a fallback.
    pub former_contract: Option<(u64, alloy_primitives::Address)>,
    /// Celestia node.
    pub celestia: Option<CelestiaConfig>,
    /// The consensus timeouts of round 0.
    pub timeouts: ConsensusTimeouts,
    /// The address that receives tips instead of the signer.
    pub fee_recipient: Option<alloy_primitives::Address>,
    /// Logging.
    pub log: LogConfig,
    /// Time between leaving the load balancer and closing listeners.
    pub drain: Duration,
}

impl NodeConfig {
    /// Validates a raw configuration. Relative paths are resolved against `base`. Limits must fit
    /// into `memory` bytes, if given.
    ///
    /// # Errors
    /// All problems that were found.
    pub fn check(raw: RawConfig, base: &Path, memory: Option<u64>) -> Result<Self, ConfigProblems> {
        let mut c = Checker::new(base, memory);
        if raw.mode.is_none() {
            c.problem(
                "mode is required: \"contract\", \"single\", \"rotating\", \"health\" or \"raft\""
                    .into(),
            );
        }
        let mode = raw.mode.unwrap_or(Mode::Contract);
        let mut chain = c.chain(raw.chain, &raw.evm);
        let has_client = raw.execution_client.is_some();
        let timeouts = c.consensus(&raw.consensus, chain.block_time, mode, has_client);
        let settles = mode == Mode::Contract || raw.l1.is_given();
        let beacon_urls = c.urls("l1.beacon_urls", &raw.l1.beacon_urls);
        let first_height = raw.l1.first_height;
        let l1 = c.l1(raw.l1, settles);
        // A file with `l1.first_height` and no clusters belongs to a node that is past that height.
        let is_later = first_height.is_some() && !raw.cluster.is_empty();
        let mut clusters = c.clusters(mode, settles && !is_later, raw.cluster);
        let after_contract = match settles {
            true => Checker::after_contract(first_height, &mut clusters),
            false => Vec::new(),
        };
        let later_contract = c.later_contract(first_height, &l1, &mut clusters);
        let domain = l1.domain(chain.l2_chain_id);
        let keys = c.keys(raw.keys, raw.signer);
        // An execution client that has lost blocks is resynced from the receipts.
        if keys.validator.is_some() && !has_client {
            raw.evm.limit_receipts(&mut chain.executor);
        }
        let p2p = c.p2p(raw.p2p, keys.validator.is_none());
        let mut batcher = c.batcher(&raw.batcher, settles, raw.celestia.is_some());
        if settles && keys.validator.is_some() && !batcher.enabled {
            c.remarks.push(
                "with batcher.enabled = false this validator does not unjail itself or keep its \
                 seat after a halt automatically: see `ande validator unjail` and \
                 `confirm-presence`"
                    .into(),
            );
        }
        batcher.enabled &= keys.validator.is_some();
        if settles && batcher.enabled && keys.signer().is_some() && keys.poster.is_none() {
            c.problem(
                "[signer] needs keys.poster, because a signer pays for no batches: see \
                 docs/validators/posting-key.md"
                    .into(),
            );
        }
        let config = Self {
            file: PathBuf::new(),
            mode,
            clusters,
            data_dir: c.required_path("data_dir", raw.data_dir),
            name: c.name(raw.name),
            execution_client: raw
                .execution_client
                .and_then(|raw| c.execution_client(raw, &chain, timeouts)),
            attester: c.attester(raw.attester, &keys),
            keys,
            follow_sources: c.follow(&raw.follow),
            beacon_urls,
            p2p,
            rpc: c.rpc(&raw.rpc, raw.pool.min_tip.into()),
            ops_listen: c.listen("ops.listen", &raw.ops.listen),
            admin_token_file: raw.ops.admin_token_file.map(|file| c.path(file)),
            pool: c.pool(&raw.pool),
            batcher,
            fill_from_bytes: raw.batcher.fill_from_bytes,
            max_unposted_bytes: c.max_unposted_bytes(&raw.batcher),
            max_unposted_time: c.max_unposted_time(&raw.batcher),
            celestia: raw.celestia.and_then(|raw| data_layer::check(&mut c, raw, &domain)),
            log: c.log(raw.log),
            drain: c.millis("shutdown.drain_ms", raw.shutdown.drain_ms, 0, 600_000),
            chain,
            l1: if later_contract.is_some() { without_contract(&l1) } else { l1 },
            later_contract,
            former_contract: None,
            after_contract,
            timeouts,
            fee_recipient: c.fee_recipient(&raw.consensus),
            remarks: std::mem::take(&mut c.remarks),
        };
        c.finish(config)
    }

    /// Returns whether the chain settles on L1, in which case the contract defines the validator
    /// set.
    #[must_use]
    pub const fn settles(&self) -> bool {
        self.clusters.is_empty()
    }

    /// Returns the L1 settings of the chain's contracts, even if the contracts have not taken over
    /// yet.
    #[must_use]
    pub fn contracts(&self) -> Option<&L1Config> {
        let later = self.later_contract.as_ref().map(|contract| &contract.l1);
        later.or_else(|| self.settles().then_some(&self.l1))
    }

    /// Returns the cluster that takes the chain over from the contract, if any.
    #[must_use]
    pub fn fallback(&self) -> Option<&ClusterConfig> {
        self.after_contract.iter().rfind(|cluster| cluster.fallback.is_some())
    }

    /// Returns the height of the next handover between clusters and contract, if one is configured.
    #[must_use]
    pub fn until(&self) -> Option<Height> {
        match &self.later_contract {
            Some(contract) => Some(contract.first),
            None => self.fallback().map(|cluster| cluster.first),
        }
    }

    /// Returns the configuration that applies at `height`.
    #[must_use]
    pub fn at(self, height: Height) -> Self {
        if self.fallback().is_some_and(|cluster| cluster.first <= height) {
            return self.since_fallback();
        }
        let is_settled = self.later_contract.as_ref().is_some_and(|it| it.first <= height);
        if is_settled { self.since_contract() } else { self }
    }

    /// Returns the configuration that applies once the contract has taken over.
    #[must_use]
    pub fn since_contract(mut self) -> Self {
        if let Some(contract) = self.later_contract.take() {
            self.l1 = contract.l1;
            self.clusters.clear();
        }
        self
    }

    /// Returns the configuration that applies once the fallback cluster has taken over.
    #[must_use]
    pub fn since_fallback(mut self) -> Self {
        let l1 = self.later_contract.as_ref().map_or(&self.l1, |later| &later.l1);
        self.former_contract = Some((l1.chain_id, l1.consensus));
        self.l1 = without_contract(&self.l1);
        self.later_contract = None;
        self.clusters = std::mem::take(&mut self.after_contract);
        self
    }

    /// Returns the signing domain, which binds signatures to this chain.
    #[must_use]
    pub fn domain(&self) -> Domain {
        self.l1.domain(self.chain.l2_chain_id)
    }
}

impl Checker {
    fn name(&mut self, name: String) -> String {
        let is_plain = name.bytes().all(|b| b.is_ascii_alphanumeric() || b"-_.".contains(&b));
        if name.is_empty() || name.len() > 64 || !is_plain {
            self.problem(format!(
                "name = \"{name}\" must be 1 to 64 letters, digits, '-', '_' or '.'"
            ));
        }
        name
    }
}

#[cfg(test)]
mod tests {
    use ande_l1::Finality;

    use super::*;
    use crate::usable;

    #[test]
    fn usable_file_is_accepted_with_paths_relative_to_it() {
        let config = NodeConfig::check(usable(), Path::new("/etc/ande"), None).unwrap();
        assert_eq!(config.data_dir, PathBuf::from("/etc/ande/data"));
        assert_eq!(config.l1.finality, Finality::Depth(2));
        assert_eq!(config.p2p.advertise, "127.0.0.1:30303");
        assert!(config.execution_client.is_none());
    }

    #[test]
    fn every_problem_is_reported_at_once() {
        let mut raw = usable();
        raw.mode = None;
        raw.l1.chain_id = None;
        raw.l1.rpc_urls = vec!["ftp://x".into()];
        raw.l1.consensus = Some("0x12".into());
        raw.p2p.listen = "0.0.0.0:30303".into();
        raw.chain.block_time_ms = 0;
        raw.chain.genesis = None;
        raw.rpc.namespaces = vec!["eth".into(), "personal".into(), "admin".into()];
        let problems = NodeConfig::check(raw, Path::new("."), None).unwrap_err().0;
        for key in [
            "mode",
            "l1.chain_id",
            "l1.rpc_urls",
            "l1.consensus",
            "p2p.advertise",
            "chain.block_time_ms",
            "chain.genesis",
            "personal",
            "admin is served",
        ] {
            assert!(problems.iter().any(|p| p.contains(key)), "{key} not in {problems:?}");
        }
    }

    #[test]
    fn a_contract_can_follow_the_members() {
        let members = |first: u64| {
            let member = format!(
                "{{ signer = \"{}\", node_id = \"{}\", endpoint = \"http://10.0.0.1:8545\" }}",
                alloy_primitives::Address::repeat_byte(1),
                alloy_primitives::B256::repeat_byte(1)
            );
            let text = format!("first_height = {first}\nmode = \"raft\"\nmembers = [{member}]");
            toml::from_str::<RawCluster>(&text).unwrap()
        };
        let check = |first_height, clusters: Vec<RawCluster>| {
            let mut raw = usable();
            raw.l1.first_height = first_height;
            raw.cluster = clusters;
            NodeConfig::check(raw, Path::new("."), None)
        };
        let config = check(Some(600), vec![members(1)]).unwrap();
        assert!(!config.settles() && config.l1.consensus.is_zero());
        let contracts = config.contracts().unwrap().clone();
        let settled = config.since_contract();
        assert!(settled.settles() && settled.clusters.is_empty());
        assert_eq!(settled.l1.consensus, contracts.consensus);
        let late = check(Some(600), vec![members(1), members(599), members(600)]).unwrap();
        assert_eq!(late.clusters.len(), 2);
        // Without the members there is nothing left to follow.
        assert!(check(Some(600), Vec::new()).unwrap().settles());
        for (first, clusters, words) in [
            (None, vec![members(1)], "l1.first_height"),
            (Some(1), vec![members(1)], "is not above"),
        ] {
            let problems = check(first, clusters).unwrap_err().to_string();
            assert!(problems.contains(words), "{problems}");
        }
    }

    #[test]
    fn members_can_follow_the_contract() {
        let section = |first: u64, fallback: &str| {
            let member = format!(
                "{{ signer = \"{}\", node_id = \"{}\", endpoint = \"http://10.0.0.1:8545\" }}",
                alloy_primitives::Address::repeat_byte(1),
                alloy_primitives::B256::repeat_byte(1)
            );
            let text =
                format!("[[cluster]]\nfirst_height = {first}\nmembers = [{member}]\n{fallback}");
            ClusterConfig::parse(&text).unwrap()
        };
        let owner = alloy_primitives::Address::repeat_byte(5);
        let signed = alloy_primitives::hex::encode([7; 65]);
        let fallback = format!(
            "[cluster.fallback]\nera = 70\ncontract_era = 1\nepoch = 4\nowner = \"{owner}\"\nsignatures = [\"{signed}\"]"
        );
        let (begins, returns) = (section(1, ""), section(900, &fallback));
        assert_eq!(ClusterConfig::parse(&returns.section()).unwrap(), returns);
        let check = |first_height, clusters: &[&ClusterConfig]| {
            let mut raw = usable();
            raw.l1.first_height = first_height;
            raw.cluster = clusters.iter().map(|cluster| RawCluster::from(*cluster)).collect();
            NodeConfig::check(raw, Path::new("."), None).unwrap()
        };
        let whole = check(Some(600), &[&begins, &returns, &section(950, "")]);
        let phases = [1, 599, 600, 899, 900, 950].map(|height| whole.clone().at(Height(height)));
        assert_eq!(
            phases.each_ref().map(NodeConfig::settles),
            [false, false, true, true, false, false]
        );
        assert_eq!(
            phases.each_ref().map(|it| it.until().map(|first| first.0)),
            [Some(600), Some(600), Some(900), Some(900), None, None]
        );
        let eras: Vec<u32> = phases[4].clusters.iter().map(|cluster| cluster.era.0).collect();
        assert_eq!(eras, [0, 70, 71]);
        assert!(phases[4].l1.consensus.is_zero());
        // A chain that had contracts from its first block on.
        let settled = check(None, &[&returns]);
        assert!(settled.settles() && !settled.at(Height(900)).settles());
    }

    #[test]
    fn unknown_keys_are_errors() {
        let error = toml::from_str::<RawConfig>("[chain]\nblok_time_ms = 1").unwrap_err();
        assert!(error.to_string().contains("blok_time_ms"), "{error}");
    }
}
