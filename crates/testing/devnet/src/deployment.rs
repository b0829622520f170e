//! The fixed parameters of a cluster, stored in its directory.

use std::path::Path;

use alloy::primitives::{Address, B256};
use ande_config::Mode;
use ande_deploy::{
    fees::Fees,
    genesis::Executor,
    nodes::{
        node_config::{ChainConfig, Members, Validators},
        ports::NodePorts,
    },
};
use ande_primitives::NodeId;
use eyre::{Context as _, Result};
use serde::{Deserialize, Serialize};

use crate::{files::write_json, ports::Ports};

/// Name of the file.
const DEPLOYMENT_FILE: &str = "deployment.json";

/// The parameters that cannot change once the contracts are deployed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deployment {
    /// Consensus mode.
    #[serde(default)]
    pub mode: Mode,
    /// L1 chain ID. Without an L1 it is zero, and so are the addresses.
    pub l1_chain_id: u64,
    /// Chain id of the L2.
    pub l2_chain_id: u64,
    /// Stake token.
    pub token: Address,
    /// `AndeConsensus`.
    pub consensus: Address,
    /// `AndeSequencerCoordinator`.
    pub coordinator: Address,
    /// Executor of the nodes.
    pub executor: Executor,
    /// Hash of the L2 genesis block.
    pub genesis_hash: B256,
    /// The fee policy that the chain was created with, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fees: Option<Fees>,
    /// Heights per window.
    pub rotation: u32,
    /// Windows per epoch.
    pub windows_per_epoch: u32,
    /// Time between blocks in milliseconds.
    pub block_time_ms: u64,
    /// All ports; the validators' endpoints are registered in the contract.
    pub ports: Ports,
    /// Registered validators in the order of their nodes.
    pub validators: Vec<Registered>,
}

/// One registered validator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Registered {
    /// Contract id.
    pub id: u32,
    /// Owner and signer.
    pub address: Address,
    /// Network identity.
    pub node_id: NodeId,
}

impl Deployment {
    /// Reads the deployment of an earlier run.
    ///
    /// # Errors
    /// A file that is there and cannot be read.
    pub fn load(dir: &Path) -> Result<Option<Self>> {
        let path = dir.join(DEPLOYMENT_FILE);
        if !path.exists() {
            return Ok(None);
        }
        let text = ande_util::text_file::read_text(&path)?;
        serde_json::from_str(&text).map(Some).wrap_err_with(|| {
            format!("{} is corrupt; remove {} to start a new chain", path.display(), dir.display())
        })
    }

    /// Whether there is an L1.
    #[must_use]
    pub const fn settles(&self) -> bool {
        self.l1_chain_id != 0
    }

    /// Chain id of the L1, if there is one.
    #[must_use]
    pub fn settles_on(&self) -> Option<u64> {
        self.settles().then_some(self.l1_chain_id)
    }

    /// Returns the source of the validator set, given the L1 endpoint `l1_url`.
    fn validators(&self, l1_url: &str) -> Validators {
        if self.settles() {
            return Validators::Contract {
                mode: self.mode,
                l1_url: l1_url.to_owned(),
                l1_chain_id: self.l1_chain_id,
                consensus: self.consensus,
                coordinator: self.coordinator,
            };
        }
        let endpoint = |ports: &NodePorts| format!("http://127.0.0.1:{}", ports.rpc);
        let nodes = self.validators.iter().zip(&self.ports.nodes);
        Validators::Configured(Members {
            mode: self.mode,
            rotation: self.rotation,
            nodes: nodes.map(|(it, ports)| (it.address, it.node_id, endpoint(ports))).collect(),
        })
    }

    /// Returns the chain settings for the nodes' configuration.
    pub(crate) fn chain(&self, l1_url: &str) -> ChainConfig {
        ChainConfig {
            validators: self.validators(l1_url),
            l2_chain_id: self.l2_chain_id,
            executor: self.executor,
            fees: self.fees,
            block_time_ms: self.block_time_ms,
        }
    }

    /// Stores the deployment.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn save(&self, dir: &Path) -> Result<()> {
        write_json(&dir.join(DEPLOYMENT_FILE), self)
    }
}
