//! The limits of a server, and the reasons for which it sheds load.

use std::time::Duration;

use ande_util::telemetry::RejectionLabels;
use ipnet::IpNet;

/// Limits on the resources that the clients of a server may hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Client connections of all listeners. See [`Client::exceeded_limit`](crate::http_server::Client::exceeded_limit) for further ones.
    pub connections: usize,
    /// Client connections of one IPv4 address or IPv6 /64.
    pub connections_per_address: usize,
    /// Networks without limits per address, whose `X-Forwarded-For` header names the client.
    pub trusted_proxies: Vec<IpNet>,
    /// Maximum size of a request body or WebSocket message.
    pub body_bytes: usize,
    /// Total size of all request bodies and WebSocket messages in memory. Raised to four times `body_bytes`.
    pub request_bytes: usize,
    /// Maximum size of one response.
    pub response_bytes: usize,
    /// Timeout for the headers of a request.
    pub head_timeout: Duration,
    /// Timeout for a client to read its responses while more than half of the response budget is in use.
    pub slow_client: Duration,
    /// Time for open requests to finish at shutdown.
    pub grace: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            connections: 4000,
            connections_per_address: 1000,
            trusted_proxies: Vec::new(),
            body_bytes: 5 << 20,
            request_bytes: 64 << 20,
            response_bytes: 32 << 20,
            head_timeout: Duration::from_secs(10),
            slow_client: Duration::from_secs(10),
            grace: Duration::from_secs(5),
        }
    }
}

/// Why a server rejected a request or closed a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shed {
    /// All client connections are in use.
    Connections,
    /// The address has its maximum of connections.
    AddressConnections,
    /// Too many HTTP/2 streams are open.
    Streams,
    /// The request budget, or the share of the address, is used up.
    RequestBytes,
    /// An upload was slow while the request budget was needed.
    SlowRequest,
    /// The response budget, or the share of the address, is used up.
    ResponseBytes,
    /// The client did not read its responses in time.
    SlowResponse,
    /// Too many calls are waiting.
    Calls,
}

impl Shed {
    /// The label in `ande_rpc_shed_total`.
    #[must_use]
    pub const fn labels(self) -> RejectionLabels {
        RejectionLabels::new(match self {
            Self::Connections => "connections",
            Self::AddressConnections => "address_connections",
            Self::Streams => "streams",
            Self::RequestBytes => "request_bytes",
            Self::SlowRequest => "slow_request",
            Self::ResponseBytes => "response_bytes",
            Self::SlowResponse => "slow_response",
            Self::Calls => "calls",
        })
    }
}
