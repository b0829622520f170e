//! The documented ports of nodes that share a machine.

use serde::{Deserialize, Serialize};

const RPC: u16 = 8545;
const P2P: u16 = 30303;
const OPS: u16 = 9090;
/// Prometheus listens here; node metrics step over it.
const PROMETHEUS: u16 = 9093;

/// Ports of one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodePorts {
    /// JSON-RPC over HTTP, health, node-to-node HTTP.
    pub rpc: u16,
    /// JSON-RPC over WebSocket.
    pub ws: u16,
    /// Metrics and status.
    pub ops: u16,
    /// Consensus network.
    pub p2p: u16,
}

impl NodePorts {
    /// Returns the ports of the node with this index on its machine.
    #[must_use]
    pub fn documented(index: u8) -> Self {
        let index = u16::from(index);
        let past_prometheus = u16::from(OPS + index >= PROMETHEUS);
        Self {
            rpc: RPC + 2 * index,
            ws: RPC + 2 * index + 1,
            ops: OPS + index + past_prometheus,
            p2p: P2P + index,
        }
    }
}
