//! The files in a node's directory: its keys and its `node.toml`.

pub mod keys;
pub mod machines;
pub mod node_config;
pub mod ports;
