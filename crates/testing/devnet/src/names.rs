//! The names of the nodes of a local network, which also name their directories.

/// Returns the name of the node with this index, which counts from 0.
pub(crate) fn node_name(index: usize) -> String {
    format!("node-{}", index + 1)
}

/// Returns the name of the attester with this index, which counts from 0.
pub(crate) fn attester_name(index: usize) -> String {
    format!("attester-{}", index + 1)
}
