//! Checks a node's configuration against its L1, its genesis and its machine.
