//! Reads the genesis of the configured chain and checks it against the configuration.

use std::path::{Path, PathBuf};

use alloy_primitives::{Address, B256};
use ande_execution::{
    EvmGenesis, GenesisError, MAX_GENESIS_BYTES, NoneGenesis, Payload, state::StateOptions,
};
use zeroize::Zeroizing;

use crate::{ExecutorConfig, NetworkFile, NodeConfig, read_text};

/// The file that `chain.genesis` names cannot be used.
#[derive(Debug, thiserror::Error)]
#[error("genesis file {path}")]
pub struct GenesisFileError {
    path: PathBuf,
    source: GenesisFault,
}

#[derive(Debug, thiserror::Error)]
enum GenesisFault {
    #[error("its bridge is on L1 chain {0}, which differs from l1.chain_id")]
    Bridge(u64),
    #[error("it cannot be read; chain.genesis must name a file")]
    Read(#[from] std::io::Error),
    #[error(transparent)]
    Content(#[from] GenesisError),
    #[error("it is for chain {found}, but the configuration says {expected}")]
    Chain { found: u64, expected: u64 },
    #[error(
        "its block 0 has the hash {found}, but genesis_hash is {stated}: get the network file again"
    )]
    Hash { found: B256, stated: B256 },
}

/// Block 0 of the configured chain.
#[derive(Debug)]
pub enum Genesis {
    /// The genesis of an EVM chain, with the cache and retention settings of its state.
    Evm(Box<EvmGenesis>, StateOptions),
    /// The genesis of a chain that orders transactions without executing them.
    None(NoneGenesis),
}

impl Genesis {
    /// Reads the genesis that the configuration names.
    ///
    /// # Errors
    /// The file is unreadable or invalid, or belongs to another chain.
    pub fn read(config: &NodeConfig) -> Result<Self, GenesisFileError> {
        let ExecutorConfig::Evm { genesis: path, kept, .. } = &config.chain.executor else {
            return Ok(Self::None(NoneGenesis::new(config.chain.l2_chain_id)));
        };
        let wrong = |source: GenesisFault| GenesisFileError { path: path.clone(), source };
        let (text, stated) = text_and_hash(path).map_err(|error| wrong(error.into()))?;
        let genesis = EvmGenesis::from_json(&text).map_err(|error| wrong(error.into()))?;
        if let Some(stated) = stated.filter(|stated| *stated != genesis.hash()) {
            return Err(wrong(GenesisFault::Hash { found: genesis.hash(), stated }));
        }
        let (found, expected) = (genesis.chain_id(), config.chain.l2_chain_id);
        if found != expected {
            return Err(wrong(GenesisFault::Chain { found, expected }));
        }
        if let Some(link) = genesis
            .bridge()
            .filter(|link| config.settles() && link.l1_chain_id != config.l1.chain_id)
        {
            return Err(wrong(GenesisFault::Bridge(link.l1_chain_id)));
        }
        Ok(Self::Evm(Box::new(genesis), kept.clone()))
    }

    /// Reads a genesis file, or the genesis inside a network file, without validating it.
    ///
    /// # Errors
    /// The file is unreadable or too large.
    pub fn text(path: &Path) -> std::io::Result<Zeroizing<String>> {
        Ok(text_and_hash(path)?.0)
    }

    /// Returns block 0.
    #[must_use]
    pub fn payload(&self) -> Payload {
        match self {
            Self::Evm(genesis, _) => genesis.payload(),
            Self::None(genesis) => genesis.payload(),
        }
    }

    /// Returns the address of the bridge contract on L1, if the chain has a bridge.
    #[must_use]
    pub fn bridge(&self) -> Option<Address> {
        let Self::Evm(genesis, _) = self else { return None };
        genesis.bridge().map(|link| link.bridge)
    }

    /// Whether blocks may contain transactions without a chain id (from before EIP-155).
    #[must_use]
    pub fn takes_unprotected(&self) -> bool {
        matches!(self, Self::Evm(genesis, _) if genesis.takes_unprotected())
    }
}

/// Returns the text of a genesis and, if `path` is a network file, the hash that the file states.
fn text_and_hash(path: &Path) -> std::io::Result<(Zeroizing<String>, Option<B256>)> {
    let text = read_limited(path)?;
    Ok(match NetworkFile::parse(&text) {
        Ok(network) => (network.genesis.get().to_owned().into(), Some(network.genesis_hash)),
        Err(_) => (text, None),
    })
}

/// Reads a file that is or contains a genesis.
pub(crate) fn read_limited(path: &Path) -> std::io::Result<Zeroizing<String>> {
    let size = std::fs::metadata(path)?.len();
    if size > MAX_GENESIS_BYTES as u64 {
        return Err(std::io::Error::other(format!("the file is too large ({size} bytes)")));
    }
    read_text(path)
}

/// Returns the hash of block 0 of the configured chain.
///
/// # Errors
/// See [`Genesis::read`].
pub fn genesis_hash(config: &NodeConfig) -> Result<B256, GenesisFileError> {
    Ok(Genesis::read(config)?.payload().hash())
}
