//! `devnet.json`: what a running cluster consists of, for scripts.

use std::{
    fs,
    path::{Path, PathBuf},
};

use alloy::primitives::Address;
use ande_config::Mode;
use ande_deploy::development::local_sponsor;
use eyre::Result;
use serde::{Deserialize, Serialize};

use super::Cluster;
use crate::{files::write_json, local_contracts::BridgeContracts};

const MANIFEST_FILE: &str = "devnet.json";

/// A healthy cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Manifest {
    /// Consensus mode.
    pub(super) mode: Mode,
    /// The L1, in mode `contract`.
    #[serde(flatten)]
    pub(super) settlement: Option<ManifestSettlement>,
    /// The bridge contracts, if the chain has a bridge.
    #[serde(flatten)]
    pub(super) bridge: Option<BridgeContracts>,
    /// Chain id of the L2.
    pub(super) l2_chain_id: u64,
    /// JSON-RPC through the load balancer, if there is one.
    pub(super) lb_rpc: Option<String>,
    /// WebSocket through the load balancer, if there is one.
    pub(super) lb_ws: Option<String>,
    /// Address of the portal, if the nodes serve it.
    pub(super) portal: Option<String>,
    /// The nodes.
    pub(super) validators: Vec<ManifestNode>,
    /// The bridge's attesters.
    pub(super) attesters: Vec<ManifestAttester>,
}

/// One attester of a healthy cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ManifestAttester {
    /// Address of the attester key.
    pub(super) address: Address,
    /// JSON-RPC, which the committee lists.
    pub(super) rpc: String,
    /// WebSocket.
    pub(super) ws: String,
    /// Metrics and status.
    pub(super) ops: String,
    /// Process id.
    pub(super) pid: Option<u32>,
    /// Directory with configuration, key, data and log.
    pub(super) dir: PathBuf,
}

/// The L1 of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ManifestSettlement {
    /// L1 JSON-RPC endpoint.
    pub(super) l1_rpc: String,
    /// L1 chain ID.
    pub(super) l1_chain_id: u64,
    /// Stake token.
    pub(super) token: Address,
    /// `AndeConsensus`.
    pub(super) consensus: Address,
    /// `AndeSequencerCoordinator`.
    pub(super) coordinator: Address,
    /// `AndeSponsor`.
    pub(super) sponsor: Address,
}

/// One node of a healthy cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ManifestNode {
    /// Contract id of the validator.
    pub(super) id: u32,
    /// Address of the node's validator key.
    pub(super) address: Address,
    /// JSON-RPC.
    pub(super) rpc: String,
    /// WebSocket.
    pub(super) ws: String,
    /// Metrics and status.
    pub(super) ops: String,
    /// Consensus network.
    pub(super) p2p: String,
    /// Process id.
    pub(super) pid: Option<u32>,
    /// Directory with configuration, keys, data and log.
    pub(super) dir: PathBuf,
}

impl Manifest {
    /// Writes the file into `dir` and returns its path.
    ///
    /// # Errors
    /// When it cannot be written.
    pub(super) fn write(&self, dir: &Path) -> Result<PathBuf> {
        let path = dir.join(MANIFEST_FILE);
        write_json(&path, self)?;
        Ok(path)
    }

    /// Removes the file of an earlier run: there is none while a cluster is not healthy.
    ///
    /// # Errors
    /// When it cannot be removed.
    pub(super) fn remove(dir: &Path) -> Result<()> {
        match fs::remove_file(dir.join(MANIFEST_FILE)) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(error.into()),
            _ => Ok(()),
        }
    }
}

impl Cluster {
    /// Writes `devnet.json` and returns its path.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn write_manifest(&self) -> Result<PathBuf> {
        let sponsor = local_sponsor()?;
        let manifest = Manifest {
            mode: self.config.mode,
            settlement: self.config.settles.then(|| ManifestSettlement {
                l1_rpc: self.l1_url(),
                l1_chain_id: self.deployment.l1_chain_id,
                token: self.deployment.token,
                consensus: self.deployment.consensus,
                coordinator: self.deployment.coordinator,
                sponsor,
            }),
            bridge: BridgeContracts::load(&self.config.dir)?,
            l2_chain_id: self.deployment.l2_chain_id,
            lb_rpc: self.lb_rpc(),
            lb_ws: self.lb_ws(),
            portal: self.portal_url(),
            validators: self
                .nodes
                .iter()
                .map(|node| ManifestNode {
                    id: node.id(),
                    address: node.address(),
                    rpc: node.rpc_url(),
                    ws: node.ws_url(),
                    ops: node.ops_url(),
                    p2p: node.p2p(),
                    pid: node.pid(),
                    dir: node.dir().to_path_buf(),
                })
                .collect(),
            attesters: self
                .attesters
                .iter()
                .map(|node| ManifestAttester {
                    address: node.address(),
                    rpc: node.rpc_url(),
                    ws: node.ws_url(),
                    ops: node.ops_url(),
                    pid: node.pid(),
                    dir: node.dir().to_path_buf(),
                })
                .collect(),
        };
        manifest.write(&self.config.dir)
    }
}
