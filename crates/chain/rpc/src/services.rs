//! What the surface is made of.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use alloy_primitives::{Address, Bytes};
use ande_consensus_api::{InclusionView, TransactionIngress, Transfer, View};
use ande_execution::{ClientStatus, EvmReader};
use ande_l1::L1View;
use ande_net::{http_server::IpNet, peer::Hello};
use ande_primitives::{EpochSet, NodeId, forks::ForkOutlook};
use ande_signing::remote_signer::SignerState;
use ande_store::Store;
use ande_util::{clock::Scheduled, telemetry::Metrics};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::{
    AttestationSource, BridgeProgress, Draining, Finances, OpsAccess, RpcApis, delay::Collector,
    index::Index,
};

/// What other nodes last said of themselves.
pub type PeerBook = watch::Receiver<BTreeMap<NodeId, Hello>>;

/// What does not change while the process runs.
#[derive(Clone, Debug)]
pub struct NodeInfo {
    /// Name of the node: `x-ande-node`.
    pub name: String,
    /// Version of the software.
    pub version: &'static str,
    /// Source revision.
    pub git_sha: &'static str,
    /// Mode of the configuration, for example `contract`.
    pub mode: &'static str,
    /// The mode in which a set makes blocks.
    pub mode_of_set: fn(&EpochSet) -> &'static str,
    /// Whether the chain is settled on another one. Where it is not, what is said of that is zero.
    pub settles: bool,
    /// Executor of the node, for example `none`.
    pub executor: String,
    /// Node identity.
    pub node_id: NodeId,
    /// Address of the validator key.
    pub signer: Option<Address>,
    /// Chain id of the settlement chain.
    pub l1_chain_id: u64,
    /// The `AndeConsensus` contract.
    pub consensus: Address,
    /// Settlement chain and `AndeConsensus` contract that the chain has left.
    pub former_contract: Option<(u64, Address)>,
    /// The `AndeSequencerCoordinator` contract.
    pub coordinator: Address,
    /// Chain id of the L2.
    pub l2_chain_id: u64,
    /// RLP of the Ethereum header of block 0.
    pub genesis: Bytes,
    /// Time between blocks.
    pub block_time: Scheduled<Duration>,
    /// Time after which a block is made although there is nothing to order.
    pub heartbeat: Scheduled<Duration>,
    /// The settings that all validators must share, by configuration key.
    pub settings: serde_json::Value,
    /// Whether this node cuts and posts batches.
    pub batcher_enabled: bool,
    /// Whether the process took the place of another one, whose clients wait for it.
    pub is_successor: bool,
    /// Number of recent blocks that pruning keeps; `None` if it keeps all.
    pub kept_blocks: Option<u64>,
    /// Most transactions in the pool.
    pub pool_capacity: usize,
}

impl NodeInfo {
    /// The mode in which the chain is, with the set of its next block.
    #[must_use]
    pub fn mode(&self, set: Option<&EpochSet>) -> &'static str {
        // A set of one does not show in which mode it was configured.
        let set = set.filter(|set| self.settles || set.committee.size() > 1);
        set.map_or(self.mode, self.mode_of_set)
    }
}

/// Limits of the surface.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RpcLimits {
    /// Client connections of all public listeners; a further one gets status 429. Validators do not count.
    pub connections: usize,
    /// Client connections of one IPv4 address or IPv6 /64.
    pub connections_per_address: usize,
    /// Largest request body in bytes.
    pub body_bytes: u32,
    /// Total size of the request bodies and WebSocket messages that are not answered yet.
    pub request_bytes: usize,
    /// Largest answer of a call or batch in bytes.
    pub answer_bytes: u32,
    /// Bytes of answers that wait for their clients; with more, large answers are refused.
    pub unsent_bytes: usize,
    /// Most calls in one batch.
    pub batch_calls: u32,
    /// Calls of one batch that are worked on at the same time. A batch of nothing but transactions may take more:
    /// a quarter of what is free of `calls_at_once`.
    pub batch_concurrency: usize,
    /// Calls of all clients that are worked on at the same time.
    pub calls_at_once: usize,
    /// Calls of all clients that wait or are worked on; more are refused, whole HTTP requests with
    /// status 429.
    pub calls_waiting: usize,
    /// Calls of one WebSocket client that wait or are worked on; more are refused. Over HTTP a
    /// client waits for its answer, and `batch_concurrency` bounds its batches.
    pub calls_per_socket: usize,
    /// Time for one call.
    pub call_timeout: Duration,
    /// Time for one HTTP request, a whole batch included.
    pub request_timeout: Duration,
    /// Time for the head of a request to arrive.
    pub head_timeout: Duration,
    /// Time for open requests to finish at the end.
    pub grace: Duration,
    /// Blocks that a ready node may be behind.
    pub ready_lag: u64,
    /// Age of the settlement view above which `/readyz` warns.
    pub l1_stale_after: Duration,
    /// Small reads of the state that run at the same time.
    pub state_reads: usize,
    /// Calls, estimates, traces and log searches that run at the same time. Each may keep a core
    /// busy.
    pub heavy_reads: usize,
    /// Most gas of a call or an estimate.
    pub call_gas: u64,
    /// Maximum number of blocks that one log or address search reads.
    pub log_blocks: u64,
    /// Most logs of one answer.
    pub logs: usize,
    /// Most filters of all clients; large ones count more than once.
    pub filters: usize,
    /// A filter that nobody asks for this long is removed.
    pub filter_lifetime: Duration,
    /// Subscriptions of one connection.
    pub subscriptions: u32,
    /// Subscriptions of all clients; a large log filter counts more than once.
    pub total_subscriptions: usize,
    /// Messages that wait for one WebSocket client.
    pub socket_queue: u32,
    /// A subscription ends when its client takes no message for this long. So does a connection whose responses have
    /// waited this long, while more than half of `unsent_bytes` is in use.
    pub slow_client: Duration,
    /// Time that `eth_sendRawTransactionSync` waits when the client does not say.
    pub sync_wait: Duration,
    /// Longest such wait; below `call_timeout`.
    pub max_sync_wait: Duration,
    /// Clients that wait at the same time.
    pub sync_waits: usize,
    /// Tip in wei that an empty block counts for in the suggestion, while fees are off.
    pub default_tip: u64,
    /// Lowest tip that the pool takes; nothing lower is suggested.
    pub min_tip: u128,
}

impl Default for RpcLimits {
    fn default() -> Self {
        Self {
            connections: 4000,
            connections_per_address: 1000,
            body_bytes: 5 << 20,
            request_bytes: 64 << 20,
            answer_bytes: 32 << 20,
            unsent_bytes: 256 << 20,
            batch_calls: 1000,
            batch_concurrency: 32,
            calls_at_once: 1024,
            calls_waiting: 8192,
            calls_per_socket: 1024,
            call_timeout: Duration::from_secs(15),
            request_timeout: Duration::from_secs(30),
            head_timeout: Duration::from_secs(10),
            grace: Duration::from_secs(5),
            ready_lag: 10,
            l1_stale_after: Duration::from_secs(60),
            state_reads: 64,
            heavy_reads: std::thread::available_parallelism().map_or(2, usize::from).max(2),
            call_gas: 50_000_000,
            log_blocks: 10_000,
            logs: 10_000,
            filters: 4096,
            filter_lifetime: Duration::from_secs(300),
            subscriptions: 64,
            total_subscriptions: 16_384,
            socket_queue: 256,
            slow_client: Duration::from_secs(10),
            sync_wait: Duration::from_secs(10),
            max_sync_wait: Duration::from_secs(14),
            sync_waits: 4096,
            default_tip: 1_000_000,
            min_tip: 0,
        }
    }
}

/// Everything the surface reads and the one thing it writes to.
#[derive(Clone)]
pub struct RpcServices {
    /// What does not change.
    pub info: NodeInfo,
    /// The chain.
    pub store: Store,
    /// The engine's view.
    pub view: watch::Receiver<View>,
    /// The settlement chain's view.
    pub l1: watch::Receiver<L1View>,
    /// Other nodes.
    pub peers: PeerBook,
    /// The rules to come, and who is ready for them.
    pub forks: watch::Receiver<ForkOutlook>,
    /// This validator's inclusion list and objections.
    pub inclusion: watch::Receiver<InclusionView>,
    /// The node's posting account and its measurements of spending.
    pub finances: watch::Receiver<Finances>,
    /// The observations of the bridge's services.
    pub bridge: watch::Receiver<BridgeProgress>,
    /// State, receipts and execution; none with an executor that has no state. Methods that need
    /// it are then unknown.
    pub evm: Option<EvmReader>,
    /// Finds transactions by their logs and addresses.
    pub index: Index,
    /// How the external execution client is doing; none without one.
    pub client: Option<watch::Receiver<ClientStatus>>,
    /// The state of the remote signer; `None` without one.
    pub signer: Option<watch::Receiver<SignerState>>,
    /// Signs roots for the bridge; `None` unless the node is an attester.
    pub attester: Option<Arc<dyn AttestationSource>>,
    /// Collects the validators' signed receipts for pending transactions.
    pub acceptances: Arc<Collector>,
    /// What the listeners serve.
    pub apis: RpcApis,
    /// Access to the endpoints for operators.
    pub access: OpsAccess,
    /// Where transactions go.
    pub ingress: Arc<dyn TransactionIngress>,
    /// Metrics of the node.
    pub metrics: Metrics,
    /// Export of the engine's own metrics.
    pub engine_metrics: Option<fn() -> String>,
    /// Whether clients should go.
    pub draining: Draining,
    /// Asks the consensus engine to hand over.
    pub transfer: Transfer,
    /// Asks the node to restart in place.
    pub restart: CancellationToken,
    /// Limits.
    pub limits: RpcLimits,
    /// Networks without limits per address, whose `X-Forwarded-For` header names the client.
    pub trusted_proxies: Vec<IpNet>,
}

impl std::fmt::Debug for RpcServices {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RpcServices")
            .field("info", &self.info)
            .field("limits", &self.limits)
            .finish_non_exhaustive()
    }
}
