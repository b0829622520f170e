//! Reads the state of the bridge for its users.
