//! `network.json`: the genesis, the contract addresses and the settings that all nodes of a network
//! share.
//!
//! `ande network apply` writes the file, and `node.toml` refers to it with the key `network`. The
//! file holds no secrets, so a team can publish it.

use std::{
    collections::BTreeMap,
    io,
    path::{Path, PathBuf},
};

use alloy_primitives::{Address, B256};
use ande_execution::MAX_GENESIS_BYTES;
use ande_l1::Finality;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use crate::{
    Mode,
    batcher::{RawBatcher, RawData},
    chain::RawChain,
    genesis::read_limited,
    l1::RawL1,
    pool::RawPool,
};

/// The content of `network.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NetworkFile {
    /// Version of the file format: [`Self::FORMAT`].
    pub format: u32,
    /// Name of the network, for people.
    pub name: String,
    /// Chain ID of the L2.
    pub l2_chain_id: u64,
    /// Chain ID of L1.
    pub l1_chain_id: u64,
    /// The L1 block of the first deployment transaction. No contract has older events.
    pub l1_deployment_block: u64,
    /// Hash of block 0, which the consensus contract also stores.
    pub genesis_hash: B256,
    /// The contracts on L1.
    pub contracts: NetworkContracts,
    /// The node settings that must be equal on all nodes.
    pub settings: NetworkSettings,
    /// The genesis in geth's format, as JSON text. Create it with [`RawValue::from_string`].
    pub genesis: Box<RawValue>,
}

/// The addresses of a network's contracts on L1.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NetworkContracts {
    /// `AndeConsensus`.
    pub consensus: Address,
    /// The original `AndeSequencerCoordinator`.
    pub coordinator: Address,
    /// The ERC-20 token that validators stake.
    pub stake_token: Address,
    /// The timelock that owns the other contracts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timelock: Option<Address>,
    /// `AndeBridge`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bridge: Option<Address>,
    /// `AndeAttesters`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub attesters: Option<Address>,
    /// `AndeRewards`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rewards: Option<Address>,
    /// `AndeForks`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub forks: Option<Address>,
    /// All further contracts by name in snake case, such as `token_bridge` or `surplus`. The file
    /// lists them beside the fields above.
    #[serde(flatten)]
    pub others: BTreeMap<String, Address>,
}

/// The node settings that must be equal on all nodes. The defaults are those of a new network, and
/// except for the block time also those of `node.toml`.
///
/// An unknown setting is an error, because a node that ignored it would differ from its peers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NetworkSettings {
    /// `mode`
    pub mode: Mode,
    /// `chain.block_time_ms`
    pub block_time_ms: u64,
    /// `chain.heartbeat_ms`
    pub heartbeat_ms: u64,
    /// `l1.finality`
    pub l1_finality: Finality,
    /// `batcher.interval_ms`
    pub batch_interval_ms: u64,
    /// `batcher.idle_interval_ms`
    pub batch_idle_interval_ms: Option<u64>,
    /// `batcher.max_data_bytes`
    pub batch_max_data_bytes: Option<usize>,
    /// `batcher.max_blobs`. With 0, no batch uses blobs and nodes need no beacon node.
    pub batch_max_blobs: usize,
    /// `batcher.data`
    pub batch_data: RawData,
    /// `pool.max_per_delegated_sender`
    pub max_per_delegated_sender: usize,
    /// `celestia.namespace`. Without a value, nodes derive the namespace from the contracts.
    pub celestia_namespace: Option<String>,
}

impl NetworkSettings {
    /// The default block time of a new network.
    pub const BLOCK_TIME_MS: u64 = 250;
}

impl Default for NetworkSettings {
    fn default() -> Self {
        let (chain, batcher) = (RawChain::default(), RawBatcher::default());
        Self {
            mode: Mode::Contract,
            block_time_ms: Self::BLOCK_TIME_MS,
            heartbeat_ms: chain.heartbeat_ms,
            l1_finality: RawL1::default().finality,
            batch_interval_ms: batcher.interval_ms,
            batch_idle_interval_ms: batcher.idle_interval_ms,
            batch_max_data_bytes: batcher.max_data_bytes,
            batch_max_blobs: batcher.max_blobs,
            batch_data: batcher.data,
            max_per_delegated_sender: RawPool::default().max_per_delegated_sender,
            celestia_namespace: None,
        }
    }
}

/// A network file cannot be read or written.
#[derive(Debug, thiserror::Error)]
#[error("network file {path}")]
pub struct NetworkFileError {
    path: PathBuf,
    source: NetworkFault,
}

/// Why a network file cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum NetworkFault {
    /// Reading or writing failed.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The text is not a network file.
    #[error("it is not a network.json as `ande network apply` writes it: {0}")]
    Json(serde_json::Error),
    /// The file comes from a newer version.
    #[error(
        "it has format {0}, but this version reads format {known}: upgrade ANDE",
        known = NetworkFile::FORMAT
    )]
    Format(u32),
}

impl NetworkFile {
    /// The usual name of the file.
    pub const NAME: &str = "network.json";
    /// The format version that this release reads and writes.
    pub const FORMAT: u32 = 1;
    /// Maximum size of the file, which the genesis dominates.
    pub const MAX_BYTES: usize = MAX_GENESIS_BYTES;

    /// Parses the text of a network file. The genesis is not validated.
    ///
    /// # Errors
    /// The text is not a network file of a known format.
    pub fn parse(text: &str) -> Result<Self, NetworkFault> {
        #[derive(Deserialize)]
        struct Version {
            format: u32,
        }
        let text = text.trim_start_matches('\u{feff}');
        let Version { format } = serde_json::from_str(text).map_err(NetworkFault::Json)?;
        if format != Self::FORMAT {
            return Err(NetworkFault::Format(format));
        }
        serde_json::from_str(text).map_err(NetworkFault::Json)
    }

    /// Reads a network file. The genesis is not validated.
    ///
    /// # Errors
    /// The file is unreadable, too large, or not a network file of a known format.
    pub fn read(path: &Path) -> Result<Self, NetworkFileError> {
        let read = || Self::parse(&read_limited(path)?);
        read().map_err(|source| NetworkFileError { path: path.into(), source })
    }

    /// Reads the text of a network file without parsing it.
    ///
    /// # Errors
    /// The file is unreadable or too large.
    pub fn text(path: &Path) -> io::Result<String> {
        Ok(std::mem::take(&mut *read_limited(path)?))
    }

    /// Creates or replaces a network file atomically.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write(&self, path: &Path) -> Result<(), NetworkFileError> {
        let write = || -> io::Result<()> {
            let draft = path.with_extension("json.new");
            std::fs::write(&draft, serde_json::to_string_pretty(self)? + "\n")?;
            std::fs::File::open(&draft)?.sync_all()?;
            std::fs::rename(&draft, path)
        };
        write().map_err(|error| NetworkFileError { path: path.into(), source: error.into() })
    }
}
