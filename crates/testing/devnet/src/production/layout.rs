//! The participants of a rehearsal, with their ports and files. Paths are relative to its directory.

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use alloy::signers::local::PrivateKeySigner;
use ande_deploy::nodes::{node_config::CONFIG_FILE, ports::NodePorts};
use eyre::Result;
use serde::{Deserialize, Serialize};

use crate::Ports;

/// Sepolia's chain ID, as in the template of `network.toml`. With a development chain ID, the
/// commands would skip checks that a real launch must pass.
pub(super) const L1_CHAIN_ID: u64 = 11_155_111;
pub(super) const L2_CHAIN_ID: u32 = 424_242;
/// Timeout for a request to a participant, and for a participant to start or stop.
pub(super) const TIMEOUT: Duration = Duration::from_secs(30);

pub(super) const L1_DIR: &str = "l1";
pub(super) const TEAM_DIR: &str = "team";
pub(super) const KEYS_DIR: &str = "keys";
const NODES_DIR: &str = "nodes";
pub(super) const NETWORK_FILE: &str = "team/network.json";

/// The accounts that own the owner's Safe and the guardian's.
pub(super) const SAFE_OWNERS: [&str; 3] = ["safe-1", "safe-2", "safe-3"];
/// The account that has ether on both chains.
pub(super) const USER: &str = "user";

const VALIDATORS: usize = 4;
const ATTESTERS: usize = 5;
/// The committee's threshold. The other members are spares, whose nodes do not run.
const RUNNING_ATTESTERS: usize = 3;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Layout {
    pub(super) dir: PathBuf,
    pub(super) port_offset: u16,
    pub(super) l1_port: u16,
    pub(super) l1_rpc: String,
    pub(super) validators: Vec<Node>,
    pub(super) attesters: Vec<Node>,
    #[serde(default)]
    pub(super) spare_attesters: Vec<Node>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Node {
    pub(super) name: String,
    pub(super) rpc: String,
    pub(super) ports: NodePorts,
}

impl Layout {
    /// Assigns the devnet's ports, and checks that they are free.
    pub(super) fn new(dir: &Path, port_offset: u16) -> Result<Self> {
        let ports = Ports::documented_with_attesters(VALIDATORS, ATTESTERS, port_offset)?;
        ports.check_free()?;
        let url = |port: u16| format!("http://127.0.0.1:{port}");
        let nodes = |role: &str, all: &[NodePorts]| {
            let node = |(number, ports): (u8, &NodePorts)| Node {
                name: format!("{role}-{number}"),
                rpc: url(ports.rpc),
                ports: *ports,
            };
            (1..).zip(all).map(node).collect()
        };
        let mut attesters: Vec<Node> = nodes("attester", &ports.attesters);
        let spare_attesters = attesters.split_off(RUNNING_ATTESTERS);
        Ok(Self {
            dir: dir.to_owned(),
            port_offset,
            l1_port: ports.settlement,
            l1_rpc: url(ports.settlement),
            validators: nodes("validator", &ports.nodes),
            attesters,
            spare_attesters,
        })
    }

    /// Returns the endpoint that users call.
    pub(super) fn l2_rpc(&self) -> &str {
        self.validators.first().map_or("", |node| &node.rpc)
    }

    pub(super) fn read_key(&self, file: &str) -> Result<PrivateKeySigner> {
        let key = ande_signing::keys::read_validator_key(&self.dir.join(file))?;
        Ok(PrivateKeySigner::from_signing_key(key.signing_key().clone()))
    }

    /// Removes what an interrupted launch has left.
    pub(super) fn remove_unfinished_launch(&self) -> Result<()> {
        let dirs = [L1_DIR, TEAM_DIR, KEYS_DIR, NODES_DIR].map(|name| self.dir.join(name));
        Ok(dirs.iter().filter(|dir| dir.exists()).try_for_each(fs::remove_dir_all)?)
    }
}

impl Node {
    pub(super) fn dir(&self) -> String {
        format!("{NODES_DIR}/{}", self.name)
    }

    pub(super) fn config(&self) -> String {
        format!("{}/{CONFIG_FILE}", self.dir())
    }

    /// Returns the name of the account that owns this validator's stake.
    pub(super) fn owner(&self) -> String {
        format!("{}-owner", self.name)
    }
}

/// Returns the key file of an account.
pub(super) fn key_file(account: &str) -> String {
    format!("{KEYS_DIR}/{account}.key")
}
