//! The files in a node's directory: its keys and its `node.toml`.
//!
//! [`join`] sets up one node of a chain that settles on L1, and [`machines`] all nodes of a cluster
//! without an L1. [`node_config`] describes the nodes of generated networks, such as the devnet.
//! They all write `node.toml` through the module `node_toml`.

pub mod join;
pub mod keys;
pub mod machines;
pub mod node_config;
mod node_toml;
pub mod ports;
pub mod start_check;

pub use node_toml::NodeToml;
