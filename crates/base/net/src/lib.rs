//! HTTP for nodes and tools.
//!
//! [`http_client`] sets up every outgoing connection, and has the JSON-RPC client. [`http_server`]
//! limits the connections, time and memory of clients. [`peer`] signs the requests between nodes.
//! The consensus engine has its own transport, in `ande-consensus-bft`.

pub mod http_client;
pub mod http_server;
pub mod peer;
