//! `[rpc]`: the public JSON-RPC listeners, their namespaces and their limits.

use std::{
    collections::BTreeSet,
    net::{IpAddr, SocketAddr},
    path::{Path, PathBuf},
};

use ande_rpc::{IpNet, Namespace, PORTAL_INDEX, RpcApis, RpcLimits};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::checker::{Checker, whole_millis};

/// One request or response may use `1 / MESSAGE_SHARE` of the machine's memory.
const MESSAGE_SHARE: u64 = 16;

/// `[rpc]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawRpc {
    /// Listen address for JSON-RPC over HTTP.
    pub listen: String,
    /// Listen address for JSON-RPC over WebSocket.
    pub ws_listen: String,
    /// Namespaces that the public listeners serve. Choose from `eth`, `net`, `web3`, `ande`,
    /// `debug`, `trace`, `ots` and `txpool`, which lets every client read the mempool. The ops
    /// listener serves all namespaces.
    pub namespaces: Vec<String>,
    /// Whether clients may watch transactions enter the mempool (`newPendingTransactions`).
    pub pending_transactions: bool,
    /// Whether the node rejects client transactions, with code -32601 and HTTP status 403. A node
    /// that is not read-only accepts transactions and forwards them to the validators.
    pub read_only: bool,
    /// Whether the public listeners also serve `/status` and `/metrics`, as IPPAN-L2 does.
    pub serve_status: bool,
    /// Directory with the portal's files and its `portal.json`. The node serves them at
    /// `/portal/`. Omit the key to serve no portal.
    pub portal_dir: Option<PathBuf>,
    /// Maximum number of client connections on both listeners together. Further connections get
    /// HTTP status 429. Connections from validators do not count.
    pub connections: usize,
    /// Maximum number of client connections per IPv4 address or IPv6 /64. The last quarter of
    /// `connections` is reserved for addresses with fewer than 16 connections.
    pub connections_per_address: usize,
    /// Addresses or CIDR networks of load balancers, which are exempt from the limits per address.
    /// The node charges their requests to the last address in the `X-Forwarded-For` header when it
    /// applies the other limits of an address. List only proxies that append to this header.
    pub trusted_proxies: Vec<String>,
    /// Maximum size of a request body, in bytes.
    pub body_bytes: u32,
    /// Maximum total size of the request bodies and WebSocket messages in progress, in bytes. The
    /// node raises it to four times `body_bytes` if it is lower. One address may use a quarter.
    /// Beyond the limit, a request above 16 KiB gets HTTP status 429.
    pub request_bytes: usize,
    /// Maximum size of the response to one call or batch, in bytes.
    pub answer_bytes: u32,
    /// Maximum total size of the responses and notifications that are buffered for clients, in
    /// bytes. One address or WebSocket may use a quarter. Beyond the limit, a response above 64
    /// KiB, alone or with its batch, fails with code -32005, and a notification above 64 KiB closes
    /// its WebSocket.
    pub unsent_bytes: usize,
    /// Maximum number of calls in one JSON-RPC batch.
    pub batch_calls: u32,
    /// Maximum number of calls of one JSON-RPC batch that run concurrently. A batch that contains
    /// only transactions may exceed this and use a quarter of the free `calls_at_once`.
    pub batch_concurrency: usize,
    /// Maximum number of calls that run concurrently, across all clients. One address may use a
    /// quarter.
    pub calls_at_once: usize,
    /// Maximum number of queued and running calls, across all clients. Further calls fail with code
    /// -32005, and whole HTTP requests get status 429. One address may use a quarter.
    pub calls_waiting: usize,
    /// Maximum number of queued and running calls per WebSocket. Further calls fail with code
    /// -32005.
    pub calls_per_socket: usize,
    /// Timeout for one call, in milliseconds.
    pub call_timeout_ms: u64,
    /// Timeout for one HTTP request, including all calls of a batch, in milliseconds.
    pub request_timeout_ms: u64,
    /// Timeout for a client to send the headers of an HTTP request, in milliseconds.
    pub head_timeout_ms: u64,
    /// Time that open requests get to finish when the node shuts down, in milliseconds.
    pub grace_ms: u64,
    /// Maximum number of blocks that the node may lag behind the chain and still report itself
    /// ready.
    pub ready_lag: u64,
    /// Age of the last successful L1 read above which `/readyz` warns, in milliseconds.
    pub l1_stale_after_ms: u64,
    /// Maximum number of cheap state reads that run concurrently. One address may use half.
    pub state_reads: usize,
    /// Maximum number of expensive reads that run concurrently: calls, gas estimates, traces, log
    /// queries and reads of whole blocks. Each can occupy a CPU core. The default is the number of
    /// cores, and at least 2. One address may use half.
    pub heavy_reads: usize,
    /// Gas cap of `eth_call` and `eth_estimateGas`.
    pub call_gas: u64,
    /// Maximum number of blocks that one log query reads. With `evm.index`, a query for an address
    /// or a topic skips the blocks without a match, so its range can be longer.
    pub log_blocks: u64,
    /// Maximum number of logs in one response.
    pub logs: usize,
    /// Maximum number of installed filters, across all clients. A large filter counts more than
    /// once. One address may use a quarter.
    pub filters: usize,
    /// Time after which the node removes a filter that is not polled, in milliseconds.
    pub filter_lifetime_ms: u64,
    /// Maximum number of subscriptions per connection.
    pub subscriptions: u32,
    /// Maximum number of subscriptions, across all clients. A log subscription counts once more for
    /// every 32 addresses and topics. One address may use a quarter.
    pub total_subscriptions: usize,
    /// Maximum number of outgoing messages that are queued per WebSocket.
    pub socket_queue: u32,
    /// Time after which the node closes a WebSocket whose client reads no notifications, in
    /// milliseconds. While more than half of `unsent_bytes` is in use, the node also closes every
    /// connection whose responses have waited this long.
    pub slow_client_ms: u64,
    /// Time that `eth_sendRawTransactionSync` waits for the receipt if the client gives no timeout,
    /// in milliseconds.
    pub sync_wait_ms: u64,
    /// Maximum time that `eth_sendRawTransactionSync` waits, in milliseconds. It must be below
    /// `call_timeout_ms`.
    pub max_sync_wait_ms: u64,
    /// Maximum number of `eth_sendRawTransactionSync` calls that wait at the same time. One address
    /// may use a quarter.
    pub sync_waits: usize,
    /// Priority fee that the node suggests while nearly all of the last 20 blocks are empty, in wei
    /// per gas. The node suggests `pool.min_tip` if that is higher.
    #[serde(deserialize_with = "ande_util::amount::in_wei")]
    pub default_tip: u64,
}

impl Default for RawRpc {
    fn default() -> Self {
        let limits = RpcLimits::default();
        Self {
            listen: "127.0.0.1:8545".into(),
            ws_listen: "127.0.0.1:8546".into(),
            namespaces: RpcApis::default().public.iter().map(ToString::to_string).collect(),
            pending_transactions: false,
            read_only: false,
            serve_status: false,
            portal_dir: None,
            connections: limits.connections,
            connections_per_address: limits.connections_per_address,
            trusted_proxies: ["127.0.0.0/8", "::1/128"].map(Into::into).to_vec(),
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
    /// The APIs that the listeners serve.
    pub apis: RpcApis,
    /// Whether the listeners also serve `/status` and `/metrics`.
    pub serve_status: bool,
    /// The directory of the portal, if the listeners serve it.
    pub portal_dir: Option<PathBuf>,
    /// The resource limits of the listeners.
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
            serve_status: raw.serve_status,
            portal_dir: raw.portal_dir.as_deref().map(|dir| self.portal_dir(dir)),
            limits: self.rpc_limits(raw, min_tip),
            trusted_proxies: raw.trusted_proxies.iter().filter_map(|it| self.proxy(it)).collect(),
        }
    }

    /// A missing portal is only a warning, because it must not keep a validator from starting.
    fn portal_dir(&mut self, dir: &Path) -> PathBuf {
        let dir = self.path(dir.into());
        if !dir.join(PORTAL_INDEX).is_file() {
            self.remarks.push(format!(
                "rpc.portal_dir: {} has no {PORTAL_INDEX}; copy the portal's files there, for \
                 example from /usr/share/ande/portal",
                dir.display()
            ));
        }
        dir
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
        // The upper bound is below the shutdown timeout of the whole node.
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

    /// Rejects limits that conflict with each other or exceed the machine's memory.
    fn rpc_contradictions(&mut self, raw: &RawRpc) {
        self.memory("rpc.body_bytes", raw.body_bytes.into(), MESSAGE_SHARE);
        self.memory("rpc.answer_bytes", raw.answer_bytes.into(), MESSAGE_SHARE);
        self.not_above(
            ("rpc.calls_at_once", raw.calls_at_once as u64),
            ("rpc.calls_waiting", raw.calls_waiting as u64),
            "running calls count toward the limit of waiting calls",
        );
        self.not_above(
            ("rpc.calls_per_socket", raw.calls_per_socket as u64),
            ("rpc.calls_waiting", raw.calls_waiting as u64),
            "the limit per WebSocket would exceed the limit for all clients",
        );
        self.not_above(
            ("rpc.batch_concurrency", raw.batch_concurrency as u64),
            ("rpc.calls_at_once", raw.calls_at_once as u64),
            "the limit per batch would exceed the limit for all clients",
        );
        self.not_above(
            ("rpc.batch_concurrency", raw.batch_concurrency as u64),
            ("rpc.calls_per_socket", raw.calls_per_socket as u64),
            "some calls of a batch would be rejected",
        );
        self.not_above(
            ("rpc.call_timeout_ms", raw.call_timeout_ms),
            ("rpc.request_timeout_ms", raw.request_timeout_ms),
            "the request would time out before its call",
        );
        self.not_above(
            ("rpc.sync_wait_ms", raw.sync_wait_ms),
            ("rpc.max_sync_wait_ms", raw.max_sync_wait_ms),
            "the default wait would exceed the maximum wait",
        );
        if raw.max_sync_wait_ms >= raw.call_timeout_ms {
            self.problem(format!(
                "rpc.max_sync_wait_ms = {} must be below rpc.call_timeout_ms = {}: the call would \
                 time out first, and the client would not receive the transaction hash",
                raw.max_sync_wait_ms, raw.call_timeout_ms
            ));
        }
    }
}

#[cfg(test)]
mod tests;
