//! Ports of a cluster.

use ande_deploy::nodes::ports::NodePorts;
use ande_test_ports::{is_free, reserve};
use eyre::{Result, bail, eyre};
use serde::{Deserialize, Serialize};

use crate::names::{attester_name, node_name};

const SETTLEMENT: u16 = 18545;
const LB_RPC: u16 = 8080;
const LB_WS: u16 = 8081;
const LB_STATS: u16 = 8404;
/// Ports of the first attester, above those of 32 validators.
const ATTESTER: NodePorts = NodePorts { rpc: 8621, ws: 8622, ops: 9211, p2p: 30371 };

/// Ports of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ports {
    /// JSON-RPC of the L1.
    pub settlement: u16,
    /// Load balancer, HTTP.
    pub lb_rpc: u16,
    /// Load balancer, WebSocket.
    pub lb_ws: u16,
    /// Load balancer, statistics.
    pub lb_stats: u16,
    /// The nodes in order.
    pub nodes: Vec<NodePorts>,
    /// The attesters in order. A chain without a bridge has none, and a stored chain may have none.
    #[serde(default)]
    pub attesters: Vec<NodePorts>,
}

fn free_node_ports() -> Result<NodePorts> {
    Ok(NodePorts { rpc: reserve()?, ws: reserve()?, ops: reserve()?, p2p: reserve()? })
}

impl Ports {
    /// The documented ports of a local network, each plus `offset`.
    ///
    /// # Errors
    /// When a port would exceed 65535 or two would collide.
    pub fn documented(nodes: usize, offset: u16) -> Result<Self> {
        Self::documented_with_attesters(nodes, 0, offset)
    }

    /// Like [`documented`](Self::documented), for a network that also has attesters.
    ///
    /// # Errors
    /// A port would exceed 65535, or two ports would collide.
    pub fn documented_with_attesters(nodes: usize, attesters: usize, offset: u16) -> Result<Self> {
        let at = |base: u16, index: u16| {
            base.checked_add(index)
                .and_then(|port| port.checked_add(offset))
                .ok_or_else(|| eyre!("port {base} + {index} + offset {offset} is above 65535"))
        };
        let nodes = u8::try_from(nodes)?;
        let ports = Self {
            settlement: at(SETTLEMENT, 0)?,
            lb_rpc: at(LB_RPC, 0)?,
            lb_ws: at(LB_WS, 0)?,
            lb_stats: at(LB_STATS, 0)?,
            nodes: (0..nodes)
                .map(|i| {
                    let NodePorts { rpc, ws, ops, p2p } = NodePorts::documented(i);
                    Ok(NodePorts {
                        rpc: at(rpc, 0)?,
                        ws: at(ws, 0)?,
                        ops: at(ops, 0)?,
                        p2p: at(p2p, 0)?,
                    })
                })
                .collect::<Result<_>>()?,
            attesters: (0..u16::try_from(attesters)?)
                .map(|i| {
                    Ok(NodePorts {
                        rpc: at(ATTESTER.rpc, 2 * i)?,
                        ws: at(ATTESTER.ws, 2 * i)?,
                        ops: at(ATTESTER.ops, i)?,
                        p2p: at(ATTESTER.p2p, i)?,
                    })
                })
                .collect::<Result<_>>()?,
        };
        let mut all: Vec<u16> = ports.named().into_iter().map(|(_, port)| port).collect();
        all.sort_unstable();
        if let Some(pair) = all.windows(2).find(|pair| pair[0] == pair[1]) {
            bail!("port {} would be used twice by {nodes} nodes", pair[0]);
        }
        Ok(ports)
    }

    /// Ports reserved for this process, for tests.
    ///
    /// # Errors
    /// When too few are free.
    pub fn free(nodes: usize) -> Result<Self> {
        Ok(Self {
            settlement: reserve()?,
            lb_rpc: reserve()?,
            lb_ws: reserve()?,
            lb_stats: reserve()?,
            nodes: (0..nodes).map(|_| free_node_ports()).collect::<Result<_>>()?,
            attesters: Vec::new(),
        })
    }

    /// Adds ports reserved for this process for `count` attesters.
    ///
    /// # Errors
    /// Too few ports are free.
    pub fn with_free_attesters(self, count: usize) -> Result<Self> {
        let attesters = (0..count).map(|_| free_node_ports()).collect::<Result<_>>()?;
        Ok(Self { attesters, ..self })
    }

    /// Adds free ports for one more node.
    ///
    /// # Errors
    /// When none are free.
    pub fn add_node(&mut self) -> Result<NodePorts> {
        let node = free_node_ports()?;
        self.nodes.push(node);
        Ok(node)
    }

    /// Every port with what listens on it.
    #[must_use]
    pub fn named(&self) -> Vec<(String, u16)> {
        let mut all = vec![
            ("L1 (anvil)".to_owned(), self.settlement),
            ("load balancer HTTP".to_owned(), self.lb_rpc),
            ("load balancer WebSocket".to_owned(), self.lb_ws),
            ("load balancer statistics".to_owned(), self.lb_stats),
        ];
        let nodes = (0..).map(node_name).zip(&self.nodes);
        for (owner, node) in nodes.chain((0..).map(attester_name).zip(&self.attesters)) {
            let name = |what: &str| format!("{owner} {what}");
            all.extend([
                (name("RPC"), node.rpc),
                (name("WebSocket"), node.ws),
                (name("ops"), node.ops),
                (name("P2P"), node.p2p),
            ]);
        }
        all
    }

    /// Checks that all ports are free.
    ///
    /// # Errors
    /// Names every port that is in use, with a remedy.
    pub fn check_free(&self) -> Result<()> {
        let taken: Vec<String> = self
            .named()
            .into_iter()
            .filter(|(_, port)| !is_free(*port))
            .map(|(what, port)| format!("{port} ({what})"))
            .collect();
        if taken.is_empty() {
            return Ok(());
        }
        bail!(
            "ports in use: {}. Stop the processes that use them (another devnet?) or pass \
             --port-offset 1000",
            taken.join(", ")
        )
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn documented_ports_are_those_of_the_manual() {
        let ports = Ports::documented(4, 0).unwrap();
        let column = |f: fn(&NodePorts) -> u16| ports.nodes.iter().map(f).collect::<Vec<_>>();
        assert_eq!(column(|n| n.rpc), [8545, 8547, 8549, 8551]);
        assert_eq!(column(|n| n.ws), [8546, 8548, 8550, 8552]);
        assert_eq!(column(|n| n.p2p), [30303, 30304, 30305, 30306]);
        assert_eq!(column(|n| n.ops), [9090, 9091, 9092, 9094]);
        assert_eq!(ports.settlement, 18545);
        assert_eq!(Ports::documented(1, 100).unwrap().nodes[0].rpc, 8645);
        let largest = Ports::documented_with_attesters(32, 32, 0).unwrap();
        assert_eq!(largest.attesters[1], NodePorts { rpc: 8623, ws: 8624, ops: 9212, p2p: 30372 });
    }

    #[test]
    fn documented_ports_are_reserved_by_nobody() {
        for offset in (0..=1_400).step_by(100) {
            for (what, port) in Ports::documented_with_attesters(7, 3, offset).unwrap().named() {
                assert!(
                    !ande_test_ports::RANGE.contains(&port),
                    "{what} with offset {offset}: {port}"
                );
            }
        }
    }

    #[test]
    fn offset_above_the_range_is_an_error() {
        assert!(Ports::documented(4, 40_000).is_err());
    }

    #[test]
    fn taken_port_is_named() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut ports = Ports::free(1).unwrap();
        ports.nodes[0].ops = listener.local_addr().unwrap().port();
        let error = ports.check_free().unwrap_err().to_string();
        assert!(error.contains("node-1 ops"), "{error}");
        assert!(error.contains("--port-offset"), "{error}");
    }
}
