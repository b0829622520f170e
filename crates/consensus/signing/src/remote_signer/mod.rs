//! The requests that a validator key signs, and the connection between a node and its remote signer.
//!
//! A remote signer (`ande-signer`) holds the validator key and its slashing protection. A node sends
//! it typed [`Call`]s, from which the signer computes each digest itself: votes, checkpoints,
//! messages of the consensus engine, and the [`Statement`]s. No call carries a bare digest.
//!
//! | Layer | File |
//! |---|---|
//! | TLS 1.3, in which both sides prove an ed25519 key | `tls.rs`, `listener.rs` |
//! | Length-prefixed JSON messages | `channel.rs`, `protocol.rs` |
//! | A node's connection, which either side may dial | `link.rs` |
//! | Low-priority requests on that connection | `spare_time.rs` |
//! | The node's signer, and its lease | `remote.rs` |
//! | The `ande` command's connection | `session.rs` |
//!
//! # The lease
//!
//! Two nodes of one validator may share a signer, which signs votes only for the holder of its
//! lease. A node sends a [`Claim`] every [`CLAIM_INTERVAL`], and the lease expires after
//! [`LEASE_TIMEOUT`] without one. The lease only decides which node works. Safety does not depend on
//! clocks, because slashing protection checks every request.
//!
//! # Invariants
//!
//! * A node process holds the lease at most once. After it has lost the lease it signs nothing, so
//!   its consensus engine never misses a vote that the other node has cast in between.
//! * While a node holds the lease, it repeats a failed request instead of abstaining.

mod channel;
mod link;
mod listener;
mod protocol;
mod remote;
mod session;
mod spare_time;
mod statement;
mod tls;

pub use channel::{Channel, LinkError};
pub use link::{Endpoint, SignerConfig, is_host_and_port};
pub use listener::Listener;
pub use protocol::{
    CLAIM_INTERVAL, Call, Claim, KeyBundle, LEASE_TIMEOUT, Position, Request, Response, SecretKey,
    Status,
};
pub use remote::{RemoteSigner, Role, SignerState};
pub use session::Session;
pub use statement::{
    ClusterChange, Fallback, ForkSignal, L1Transaction, Statement, StatementSigner,
};
pub use tls::Identity;
