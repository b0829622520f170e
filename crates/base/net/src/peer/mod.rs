//! Authenticated node-to-node HTTP.
//!
//! Nodes exchange introductions ([`Hello`]), transactions, inclusion lists, block shares, checkpoint
//! signatures and acceptances under `/peer/v1/`, on the listener that also serves clients. [`PeerClient`] sends the
//! requests. [`router`] authenticates them and calls the node's [`PeerHandler`].
//!
//! Every request and response names the [`PROTOCOL_VERSION`], and both sides reject any other.
//!
//! # Authentication
//!
//! Requests and responses are signed with the ed25519 node keys that the contract registers, so no
//! second port and no certificate authority is needed. Signatures do not encrypt the traffic.
//!
//! * A request's signature covers the sender, the receiver, the L2 chain id, the method, the path,
//!   the body hash, the time and a nonce ([`RequestHead`]).
//! * A response's signature covers the request, the status and the body.
//! * For replay protection, the server rejects a request that is outside [`CLOCK_WINDOW_MS`],
//!   predates the server's start or repeats a nonce.
//! * The server checks the sender ([`AllowedPeers`]), clock, signature, nonce and [`PeerLimits`]
//!   from the headers, before it reads any of the body. Only `hello` is open to anybody.
//!
//! Anyone can register an endpoint, so [`EndpointPolicy`] guards against server-side request
//! forgery. [`MemberClaims`] weighs the unverified claims in introductions by stake.

mod body_budget;
mod client;
mod endpoint_policy;
mod error;
mod limits;
mod member_claims;
mod member_weights;
mod messages;
mod replay;
mod resolver;
mod server;
mod version;
mod wire;
mod witness;

pub use client::{PeerClient, PeerTarget, PeerTimeouts, http_client, join};
pub use endpoint_policy::EndpointPolicy;
pub use error::{PeerError, PeerRefusal};
pub use limits::PeerLimits;
pub use member_claims::MemberClaims;
pub use member_weights::MemberWeights;
pub use messages::{
    CheckpointRequest, Hello, InclusionList, MAX_TRANSACTIONS_PER_MESSAGE, TransactionList,
    is_plain_name,
};
pub use server::{AllowedPeers, PeerAuth, PeerHandler, router};
pub use version::{PROTOCOL_VERSION, VersionMismatch, check_version};
pub use wire::{
    CLOCK_WINDOW_MS, HEADER_CONTENT, HEADER_NONCE, HEADER_PEER, HEADER_PROTOCOL, HEADER_SIGNATURE,
    HEADER_TIME, MAX_ANSWER_BYTES, MAX_BODY_BYTES, Nonce, PATH_ACCEPTANCE, PATH_BATCH,
    PATH_CHECKPOINT, PATH_HELLO, PATH_INCLUSION, PATH_SHARE, PATH_TRANSACTIONS, RequestHead,
    answer_message, body_hash, hello_digest,
};
pub use witness::{Subject, Witness};
