//! Errors of the server and the client.

use ande_primitives::{DecodeError, NodeId};

use crate::peer::VersionMismatch;

/// Why a node rejects the request of an authenticated peer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PeerRefusal {
    /// The request is invalid, and a retry does not help.
    #[error("{0}")]
    Invalid(String),
    /// The request conflicts with something that this node has already signed.
    #[error("{0}")]
    Conflict(String),
    /// This node is behind, starting or overloaded, and a retry may succeed.
    #[error("{0}")]
    Unavailable(String),
}

impl PeerRefusal {
    pub(crate) const fn status(&self) -> u16 {
        match self {
            Self::Invalid(_) => 422,
            Self::Conflict(_) => 409,
            Self::Unavailable(_) => 503,
        }
    }

    pub(crate) fn from_status(status: u16, reason: String) -> Self {
        match status {
            409 => Self::Conflict(reason),
            // A busy or draining server returns 5xx or 429. Any other status is final.
            429 | 500..=599 => Self::Unavailable(reason),
            _ => Self::Invalid(reason),
        }
    }
}

/// Why a request to a peer failed.
#[derive(Debug, thiserror::Error)]
pub enum PeerError {
    /// The registered endpoint is no http(s) URL.
    #[error("the endpoint {0:?} is not an http or https URL")]
    Endpoint(String),
    /// The [`EndpointPolicy`](crate::peer::EndpointPolicy) forbids this host.
    #[error(
        "{0} is a private address and is skipped; its validator must register a public endpoint and set p2p.advertise to a public address"
    )]
    PrivateEndpoint(String),
    /// The HTTP client could not be set up.
    #[error("the HTTP client cannot be set up")]
    Setup(#[source] reqwest::Error),
    /// The connection failed or broke, or the request timed out.
    #[error("{url} does not respond")]
    Unreachable {
        /// The requested endpoint.
        url: String,
        /// The transport error.
        #[source]
        source: reqwest::Error,
    },
    /// The message is larger than any peer accepts.
    #[error("a message of {bytes} bytes exceeds the limit of {limit}")]
    TooLarge {
        /// Size of the message.
        bytes: usize,
        /// Limit.
        limit: usize,
    },
    /// The response is not signed. It may come from a proxy, another program, or a peer that does
    /// not accept this node. Its text is not authenticated.
    #[error("{url} returned {status} without a signature: {text}")]
    Unsigned {
        /// The requested endpoint.
        url: String,
        /// HTTP status.
        status: u16,
        /// First part of the body.
        text: String,
    },
    /// Another node responded.
    #[error("{url} is node {got}, expected {expected}")]
    WrongPeer {
        /// The requested endpoint.
        url: String,
        /// Registered node.
        expected: NodeId,
        /// The node that responded.
        got: String,
    },
    /// The response is not signed by the peer for this request.
    #[error("{url} sent a response with an invalid signature")]
    BadSignature {
        /// The requested endpoint.
        url: String,
    },
    /// The peer runs a release that this node cannot work with.
    #[error("{url} is rejected: {mismatch}")]
    WrongVersion {
        /// The requested endpoint.
        url: String,
        /// The peer's protocol version.
        mismatch: VersionMismatch,
    },
    /// The peer serves another L2.
    #[error("{url} serves chain {got}, this node serves {expected}")]
    WrongChain {
        /// The requested endpoint.
        url: String,
        /// Chain of this node.
        expected: u64,
        /// Chain of the peer.
        got: u64,
    },
    /// The peer rejected the request.
    #[error("the peer rejected the request: {0}")]
    Refused(#[source] PeerRefusal),
    /// An authentic response cannot be decoded.
    #[error("the peer's response is malformed: {0}")]
    Malformed(String),
}

impl From<DecodeError> for PeerError {
    fn from(error: DecodeError) -> Self {
        Self::Malformed(error.to_string())
    }
}
