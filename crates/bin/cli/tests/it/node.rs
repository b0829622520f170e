//! Starts the node of a directory that `ande init` has written.

use std::path::Path;

use ande_devnet::{Launch, OnOrphan, Process, node_binary};

/// Free addresses for a node's listeners.
pub struct Listeners {
    pub rpc: String,
    pub ops: String,
    ws: String,
    p2p: String,
}

impl Listeners {
    pub fn free() -> Self {
        let [rpc, ops, ws, p2p] =
            [(); 4].map(|()| format!("127.0.0.1:{}", ande_test_ports::reserve().unwrap()));
        Self { rpc, ops, ws, p2p }
    }

    /// The variables that set every listener but JSON-RPC.
    pub fn env(&self) -> Vec<(&str, &str)> {
        vec![
            ("ANDE_RPC__WS_LISTEN", &self.ws),
            ("ANDE_OPS__LISTEN", &self.ops),
            ("ANDE_P2P__LISTEN", &self.p2p),
            ("ANDE_P2P__ADVERTISE", &self.p2p),
        ]
    }
}

pub fn start(dir: &Path, env: &[(&str, &str)]) -> Process {
    Process::spawn(&Launch {
        name: "node-1".into(),
        program: node_binary().unwrap(),
        args: Vec::new(),
        log: dir.join("node.log"),
        dir: dir.into(),
        env: env.iter().map(|&(name, value)| (name.into(), value.into())).collect(),
        on_orphan: OnOrphan::Kill,
    })
    .unwrap()
}
