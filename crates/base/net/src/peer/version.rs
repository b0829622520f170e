//! The version of the protocols between nodes.

/// The version of everything that nodes send to each other, over signed HTTP and on the consensus
/// network. There is no negotiation: a node rejects a peer with any other version.
///
/// Increase it with every change that a node of the previous version would misread. All nodes of a
/// chain must then be upgraded together.
pub const PROTOCOL_VERSION: u64 = 2;

/// A peer has another protocol version than this node, or has sent none.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the peer has {}, but this node has protocol version {PROTOCOL_VERSION}; run the same release \
     on all nodes (docs/operators/upgrading.md)",
    .0.map_or_else(|| "no protocol version".into(), |peer| format!("protocol version {peer}"))
)]
pub struct VersionMismatch(pub Option<u64>);

/// Checks the protocol version that a peer has sent.
///
/// # Errors
/// The version is missing or is not [`PROTOCOL_VERSION`].
pub fn check_version(peer: Option<u64>) -> Result<(), VersionMismatch> {
    if peer == Some(PROTOCOL_VERSION) { Ok(()) } else { Err(VersionMismatch(peer)) }
}
