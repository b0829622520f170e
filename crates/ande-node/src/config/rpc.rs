//! `[rpc]`: listeners of clients, what they serve, and its limits.

use std::{
    collections::BTreeSet,
    net::{IpAddr, SocketAddr},
};

use ande_rpc::{IpNet, Namespace, RpcApis, RpcLimits, private_networks};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::checker::{Checker, whole_millis};

/// One answer may take this share of the machine's memory: one part of so many.
const MESSAGE_SHARE: u64 = 16;

/// `[rpc]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawRpc {
    /// HTTP listener.
    pub listen: String,
    /// WebSocket listener.
    pub ws_listen: String,
    /// Namespaces that anybody may use: `eth`, `net`, `web3`, `ande`, `txpool`, `debug`,
    /// `trace`, `ots`. The ops listener serves all.
    pub namespaces: Vec<String>,
    /// Whether clients may watch transactions come in (`newPendingTransactions`).
    pub pending_transactions: bool,
    /// Whether this node refuses transactions of clients, with code -32601 and HTTP status 403. Other
    /// nodes take them and bring them to those that make blocks.
    pub read_only: bool,
    /// Client connections of both listeners together; a further one gets HTTP status 429. Connections of validators
    /// do not count.
    pub connections: usize,
    /// Client connections of one IPv4 address or IPv6 /64. The last quarter of `connections` is only for addresses with
    /// fewer than 16.
    pub connections_per_address: usize,
    /// Addresses or CIDR networks of load balancers. They have no limits per address, and their `X-Forwarded-For` header
    /// names the client whose share of `request_bytes` and `unsent_bytes` a request uses.
    pub trusted_proxies: Vec<String>,
    /// Largest request body, bytes.
    pub body_bytes: u32,
    /// Total size of the request bodies and WebSocket messages that are not answered yet, bytes; at least four times
    /// `body_bytes` is used. One address gets a quarter. Beyond that a request above 16 KiB gets HTTP status 429.
    pub request_bytes: usize,
    /// Largest answer of a call or a batch, bytes.
    pub answer_bytes: u32,
    /// Bytes of answers and notifications that wait in memory until their clients take them. With more, or a
    /// quarter of that for one address or WebSocket, one above 64 KiB, alone or with its batch, is refused with code -32005
    /// or, if it is a notification, closes its WebSocket.
    pub unsent_bytes: usize,
    /// Most calls in one batch.
    pub batch_calls: u32,
    /// Calls of one batch that are worked on at the same time. A batch of nothing but transactions may take more:
    /// a quarter of what is free of `calls_at_once`.
    pub batch_concurrency: usize,
    /// Calls of all clients that are worked on at the same time.
    pub calls_at_once: usize,
    /// Calls of all clients that wait or are worked on; more are refused with code -32005, whole
    /// HTTP requests with status 429.
    pub calls_waiting: usize,
    /// Calls of one WebSocket client that wait or are worked on; more are refused with code -32005.
    pub calls_per_socket: usize,
    /// Time for one call, milliseconds.
    pub call_timeout_ms: u64,
    /// Time for one HTTP request, a whole batch included, milliseconds.
    pub request_timeout_ms: u64,
    /// Time for the head of a request to arrive, milliseconds.
    pub head_timeout_ms: u64,
    /// Time for open requests to finish when the node stops, milliseconds.
    pub grace_ms: u64,
    /// Blocks that a ready node may be behind.
    pub ready_lag: u64,
    /// Age of the settlement view above which `/readyz` warns, milliseconds.
    pub l1_stale_after_ms: u64,
    /// Small reads of the state that run at the same time.
    pub state_reads: usize,
    /// Calls, estimates, traces, log searches and reads of whole blocks that run at the same time, each of which
    /// may keep a core busy; one per core, at least 2, when not set.
    pub heavy_reads: usize,
    /// Most gas of a call or an estimate.
    pub call_gas: u64,
    /// Most blocks that one log search looks at.
    pub log_blocks: u64,
    /// Most logs of one answer.
    pub logs: usize,
    /// Most filters of all clients; large ones count more than once.
    pub filters: usize,
    /// A filter that nobody asks for this long is removed, milliseconds.
    pub filter_lifetime_ms: u64,
    /// Subscriptions of one connection.
    pub subscriptions: u32,
    /// Subscriptions of all clients; a log filter counts once more for every 32 addresses and topics.
    pub total_subscriptions: usize,
    /// Messages that wait for one WebSocket client.
    pub socket_queue: u32,
    /// A WebSocket is closed when its client takes no notification for this long, milliseconds. While more than half
    /// of `unsent_bytes` is in use, so is every connection whose responses have waited this long.
    pub slow_client_ms: u64,
    /// Time that `eth_sendRawTransactionSync` waits when the client does not say, milliseconds.
    pub sync_wait_ms: u64,
    /// Longest such wait, milliseconds; below `call_timeout_ms`.
    pub max_sync_wait_ms: u64,
    /// Clients that wait like this at the same time.
    pub sync_waits: usize,
    /// Tip per gas that is suggested while nearly all of the last 20 blocks are empty, wei; `pool.min_tip` if that is more.
    pub default_tip: u64,
}

impl Default for RawRpc {
    fn default() -> Self {
        let limits = RpcLimits::default();
        Self {
            listen: "127.0.0.1:8545".into(),
            ws_listen: "127.0.0.1:8546".into(),
            namespaces: ["eth", "net", "web3", "ande", "txpool"].map(Into::into).to_vec(),
            pending_transactions: false,
            read_only: false,
            connections: limits.connections,
            connections_per_address: limits.connections_per_address,
            trusted_proxies: private_networks().iter().map(ToString::to_string).collect(),
            body_bytes: limits.body_bytes,
            request_bytes: limits.request_bytes,
            answer_bytes: limits.answer_bytes,
            unsent_bytes: limits.unsent_bytes,
            batch_calls: limits.batch_calls,
            batch_concurrency: limits.batch_concurrency,
            calls_at_once: limits.calls_at_once,
            calls_waiting: limits.calls_waiting,
            calls_per_socket: limits.calls_per_socket,
            call_timeout_ms: whole_millis(limits.call_timeout),
            request_timeout_ms: whole_millis(limits.request_timeout),
            head_timeout_ms: whole_millis(limits.head_timeout),
            grace_ms: whole_millis(limits.grace),
            ready_lag: limits.ready_lag,
            l1_stale_after_ms: whole_millis(limits.l1_stale_after),
            state_reads: limits.state_reads,
            heavy_reads: limits.heavy_reads,
            call_gas: limits.call_gas,
            log_blocks: limits.log_blocks,
            logs: limits.logs,
            filters: limits.filters,
            filter_lifetime_ms: whole_millis(limits.filter_lifetime),
            subscriptions: limits.subscriptions,
            total_subscriptions: limits.total_subscriptions,
            socket_queue: limits.socket_queue,
            slow_client_ms: whole_millis(limits.slow_client),
            sync_wait_ms: whole_millis(limits.sync_wait),
            max_sync_wait_ms: whole_millis(limits.max_sync_wait),
            sync_waits: limits.sync_waits,
            default_tip: limits.default_tip,
        }
    }
}

/// The public listeners.
#[derive(Clone, Debug)]
pub struct RpcConfig {
    /// HTTP listener.
    pub listen: SocketAddr,
    /// WebSocket listener.
    pub ws_listen: SocketAddr,
    /// What they serve.
    pub apis: RpcApis,
    /// Their limits.
    pub limits: RpcLimits,
    /// Networks of load balancers.
    pub trusted_proxies: Vec<IpNet>,
}

impl Checker {
    pub(super) fn rpc(&mut self, raw: &RawRpc, min_tip: u128) -> RpcConfig {
        RpcConfig {
            listen: self.listen("rpc.listen", &raw.listen),
            ws_listen: self.listen("rpc.ws_listen", &raw.ws_listen),
            apis: RpcApis {
                public: self.namespaces(&raw.namespaces),
                pending_transactions: raw.pending_transactions,
                read_only: raw.read_only,
                ..RpcApis::default()
            },
            limits: self.rpc_limits(raw, min_tip),
            trusted_proxies: raw.trusted_proxies.iter().filter_map(|it| self.proxy(it)).collect(),
        }
    }

    fn proxy(&mut self, text: &str) -> Option<IpNet> {
        let network = text.parse().or_else(|_| text.parse::<IpAddr>().map(IpNet::from)).ok();
        if network.is_none() {
            self.problem(format!(
                "rpc.trusted_proxies: {text:?} is not an IP address or a network such as 10.0.0.0/8"
            ));
        }
        network
    }

    fn namespaces(&mut self, names: &[String]) -> BTreeSet<Namespace> {
        let mut namespaces = BTreeSet::new();
        for name in names {
            match name.parse() {
                Ok(Namespace::Admin) => {
                    self.problem("rpc.namespaces: admin is served by the ops listener only".into());
                }
                Ok(namespace) => {
                    namespaces.insert(namespace);
                }
                Err(error) => self.problem(format!("rpc.namespaces: {error}")),
            }
        }
        namespaces
    }

    fn rpc_limits(&mut self, raw: &RawRpc, min_tip: u128) -> RpcLimits {
        self.rpc_contradictions(raw);
        self.within("rpc.body_bytes", raw.body_bytes.into(), 1 << 10, 1 << 30);
        self.within("rpc.answer_bytes", raw.answer_bytes.into(), 1 << 10, 1 << 30);
        self.within("rpc.batch_calls", raw.batch_calls.into(), 1, 100_000);
        self.within("rpc.ready_lag", raw.ready_lag, 1, 1_000_000);
        self.within("rpc.call_gas", raw.call_gas, 21_000, 100_000_000_000);
        self.within("rpc.log_blocks", raw.log_blocks, 1, 100_000_000);
        self.within("rpc.subscriptions", raw.subscriptions.into(), 0, 100_000);
        self.within("rpc.socket_queue", raw.socket_queue.into(), 1, 1_000_000);
        let waits = 1..=86_400_000;
        let wait = |key, value| (key, value, *waits.start(), *waits.end());
        let mut millis = |(key, value, min, max)| self.millis(key, value, min, max);
        let (call_timeout, request_timeout, head_timeout) = (
            millis(("rpc.call_timeout_ms", raw.call_timeout_ms, 100, 600_000)),
            millis(("rpc.request_timeout_ms", raw.request_timeout_ms, 100, 3_600_000)),
            millis(("rpc.head_timeout_ms", raw.head_timeout_ms, 100, 600_000)),
        );
        // Shorter than what the whole node takes to stop.
        let grace = millis(("rpc.grace_ms", raw.grace_ms, 0, 10_000));
        let l1_stale_after = millis(wait("rpc.l1_stale_after_ms", raw.l1_stale_after_ms));
        let filter_lifetime =
            millis(("rpc.filter_lifetime_ms", raw.filter_lifetime_ms, 1_000, 86_400_000));
        let slow_client = millis(("rpc.slow_client_ms", raw.slow_client_ms, 100, 600_000));
        let sync_wait = millis(wait("rpc.sync_wait_ms", raw.sync_wait_ms));
        let max_sync_wait = millis(wait("rpc.max_sync_wait_ms", raw.max_sync_wait_ms));
        RpcLimits {
            connections: self.count("rpc.connections", raw.connections, 1, 1_000_000),
            connections_per_address: self.count(
                "rpc.connections_per_address",
                raw.connections_per_address,
                1,
                1_000_000,
            ),
            body_bytes: raw.body_bytes,
            request_bytes: self.count("rpc.request_bytes", raw.request_bytes, 1 << 20, 1 << 40),
            answer_bytes: raw.answer_bytes,
            unsent_bytes: self.count("rpc.unsent_bytes", raw.unsent_bytes, 1 << 20, 1 << 40),
            batch_calls: raw.batch_calls,
            batch_concurrency: self.count(
                "rpc.batch_concurrency",
                raw.batch_concurrency,
                1,
                100_000,
            ),
            calls_at_once: self.count("rpc.calls_at_once", raw.calls_at_once, 1, 1_000_000),
            calls_waiting: self.count("rpc.calls_waiting", raw.calls_waiting, 1, 1_000_000),
            calls_per_socket: self.count(
                "rpc.calls_per_socket",
                raw.calls_per_socket,
                1,
                1_000_000,
            ),
            call_timeout,
            request_timeout,
            head_timeout,
            grace,
            ready_lag: raw.ready_lag,
            l1_stale_after,
            state_reads: self.count("rpc.state_reads", raw.state_reads, 1, 10_000),
            heavy_reads: self.count("rpc.heavy_reads", raw.heavy_reads, 1, 10_000),
            call_gas: raw.call_gas,
            log_blocks: raw.log_blocks,
            logs: self.count("rpc.logs", raw.logs, 1, 10_000_000),
            filters: self.count("rpc.filters", raw.filters, 0, 10_000_000),
            filter_lifetime,
            subscriptions: raw.subscriptions,
            total_subscriptions: self.count(
                "rpc.total_subscriptions",
                raw.total_subscriptions,
                0,
                10_000_000,
            ),
            socket_queue: raw.socket_queue,
            slow_client,
            sync_wait,
            max_sync_wait,
            sync_waits: self.count("rpc.sync_waits", raw.sync_waits, 0, 1_000_000),
            default_tip: raw.default_tip,
            min_tip,
        }
    }

    /// Limits that contradict each other or the machine.
    fn rpc_contradictions(&mut self, raw: &RawRpc) {
        self.memory("rpc.body_bytes", raw.body_bytes.into(), MESSAGE_SHARE);
        self.memory("rpc.answer_bytes", raw.answer_bytes.into(), MESSAGE_SHARE);
        self.not_above(
            ("rpc.calls_at_once", raw.calls_at_once as u64),
            ("rpc.calls_waiting", raw.calls_waiting as u64),
            "calls that are worked on count among those that wait",
        );
        self.not_above(
            ("rpc.calls_per_socket", raw.calls_per_socket as u64),
            ("rpc.calls_waiting", raw.calls_waiting as u64),
            "one client would be allowed more than everybody together",
        );
        self.not_above(
            ("rpc.batch_concurrency", raw.batch_concurrency as u64),
            ("rpc.calls_at_once", raw.calls_at_once as u64),
            "one batch would be allowed more than everybody together",
        );
        self.not_above(
            ("rpc.batch_concurrency", raw.batch_concurrency as u64),
            ("rpc.calls_per_socket", raw.calls_per_socket as u64),
            "a batch would be refused in part",
        );
        self.not_above(
            ("rpc.call_timeout_ms", raw.call_timeout_ms),
            ("rpc.request_timeout_ms", raw.request_timeout_ms),
            "the request would end before its call",
        );
        self.not_above(
            ("rpc.sync_wait_ms", raw.sync_wait_ms),
            ("rpc.max_sync_wait_ms", raw.max_sync_wait_ms),
            "the wait of those who say nothing would be longer than the longest",
        );
        if raw.max_sync_wait_ms >= raw.call_timeout_ms {
            self.problem(format!(
                "rpc.max_sync_wait_ms = {} must be below rpc.call_timeout_ms = {}: the call would \
                 end before its wait and lose the answer with the hash",
                raw.max_sync_wait_ms, raw.call_timeout_ms
            ));
        }
    }
}

#[cfg(test)]
mod tests;
