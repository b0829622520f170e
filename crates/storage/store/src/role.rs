//! The roles in which the store is read.

/// The kind of reader that uses a handle. Each role has its own database connections, so none waits behind another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Node,
    Consensus,
    Clients,
}
