//! Configuration: defaults, then TOML file, then environment, then flags.
//!
//! Each section has a file with its keys, their defaults and their check, which makes what the service
//! of the section takes. `node.rs` is the whole of them.
//!
//! Environment names join sections with two underscores: `ANDE_L1__CHAIN_ID`. Unknown keys in any
//! layer are errors. Weaker than these are the variables of IPPAN-L2, in `l2_variables.rs`.

mod batcher;
mod celestia;
mod chain;
mod checker;
mod cluster;
mod consensus;
mod crypto;
mod evm;
mod execution_client;
mod explain;
mod follow;
mod foreign_variables;
mod keys;
mod l1;
mod l2_variables;
mod layers;
mod log;
mod memory;
mod mode;
mod node;
mod ops;
mod p2p;
mod pool;
mod reference;
mod rpc;
mod shutdown;

use std::path::{Path, PathBuf};

pub(crate) use celestia::RawCelestia;
pub use chain::{ChainConfig, ExecutorConfig};
pub(crate) use checker::Checker;
#[cfg(test)]
pub(crate) use checker::checked;
pub use checker::{ConfigProblems, has_wrong_checksum};
pub(crate) use cluster::RawCluster;
pub use cluster::{ClusterConfig, ClusterMember, Fallback};
pub use consensus::ConsensusTimeouts;
pub use execution_client::ClientConfig;
pub use explain::{Setting, explain};
pub use keys::{KeyConfig, KeyFiles};
pub use l1::LaterContract;
use l2_variables::L2Variables;
pub(crate) use l2_variables::remarks;
pub use layers::{Overrides, is_variable};
pub use mode::Mode;
#[cfg(test)]
pub(crate) use node::tests::usable;
pub use node::{NodeConfig, RawConfig};
pub use p2p::P2pConfig;
pub use reference::reference;
pub use rpc::RpcConfig;

pub use crate::data_layer::CelestiaConfig;

/// A configuration that cannot be used; the process exits with 78.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file is not there.
    #[error("configuration file {0} cannot be read; pass an existing file with --config")]
    Missing(PathBuf),
    /// No text.
    #[error("configuration file {file} cannot be read")]
    Read {
        /// The file.
        file: PathBuf,
        /// Why.
        #[source]
        source: std::io::Error,
    },
    /// A layer does not parse or has an unknown key.
    #[error("configuration: {}", .0.to_string().replace("key \"default.", "key \""))]
    Parse(Box<figment::Error>),
    /// Values that do not make a node.
    #[error(transparent)]
    Problems(#[from] ConfigProblems),
}

/// Loads and checks a configuration file with its overrides.
///
/// Applies `crypto.simd = false` to the whole process, so that every command that reads the file obeys the setting.
///
/// # Errors
/// [`ConfigError`] naming every problem that was found.
pub fn load(file: &Path, overrides: &Overrides) -> Result<NodeConfig, ConfigError> {
    load_with(file, &L2Variables::of_process(), overrides)
}

fn load_with(
    file: &Path,
    theirs: &L2Variables,
    overrides: &Overrides,
) -> Result<NodeConfig, ConfigError> {
    let raw: RawConfig = layers::layers(file, theirs, overrides)?
        .extract()
        .map_err(|error| ConfigError::Parse(Box::new(error)))?;
    if !raw.crypto.simd {
        ande_simd::disable();
    }
    let base = file.parent().filter(|parent| !parent.as_os_str().is_empty());
    let mut config =
        NodeConfig::check(raw, base.unwrap_or_else(|| Path::new(".")), memory::limit())?;
    config.file = file.into();
    theirs.check(&config)?;
    Ok(config)
}
