//! Loads and validates the configuration of a node.
//!
//! [`load`] turns `node.toml` into a [`NodeConfig`] in two steps:
//!
//! 1. It merges the layers into a [`RawConfig`], which mirrors the file. From lowest to highest
//!    precedence the layers are: defaults, the TOML file, IPPAN-L2's environment variables
//!    (`L2_LEADER` and so on), `ANDE_*` variables, and command-line flags ([`Overrides`]). Two
//!    underscores separate section and key in a variable's name, as in `ANDE_L1__CHAIN_ID`.
//!    If the key `network` names a [`NetworkFile`], that file supplies the values that all nodes
//!    share, and a layer that contradicts it is an error.
//! 2. [`NodeConfig::check`] validates the values and converts each section into the settings type
//!    of the service that uses it, such as the mempool limits or the batcher's configuration.
//!
//! Each section has one module with its keys, their defaults and their validation. The doc comments
//! of the keys are written for operators: [`reference()`] generates `docs/config.md` from them.
//! [`explain()`] lists each effective value with the layer that set it, for `ande config show`.
//! [`Genesis`] reads the genesis file that the configuration names.
//!
//! # Invariants
//!
//! - An unknown key is an error in every layer. A stored file with a removed key or a renamed section
//!   still loads, with a warning: `migrate.rs` is the only place that knows those names.
//! - Validation reports all problems at once ([`ConfigProblems`]). A value that is valid but
//!   probably a mistake only produces a warning ([`NodeConfig::remarks`]).
//! - Relative paths in the file are resolved against the file's directory.
//! - Validation uses no network, and its errors do not show keys or the credentials in URLs.
//!
//! # Where the validator set comes from
//!
//! The validator set comes either from contracts on the settlement chain (L1) or from `[[cluster]]`
//! sections ([`ClusterConfig`]). A chain can start with clusters, move to the contracts at
//! `l1.first_height` ([`LaterContract`]), and return to a cluster in an emergency ([`Fallback`]).
//! One file describes all of these phases, and [`NodeConfig::at`] returns the configuration that
//! applies at a given height.
//!
//! # Features
//!
//! - `celestia` adds Celestia as a data availability layer. See [`data_layer`].
//! - `test-support` exports `usable`, a minimal valid configuration for tests.

mod attester;
mod batcher;
mod celestia;
mod chain;
mod checker;
mod cluster;
mod consensus;
pub mod data_layer;
mod evm;
mod execution_client;
mod explain;
mod follow;
mod foreign_variables;
mod genesis;
mod keys;
mod l1;
mod l2_variables;
mod layers;
mod log;
mod memory;
mod migrate;
mod migration_hints;
mod mode;
mod network;
mod network_layer;
mod node;
mod ops;
mod origin;
mod p2p;
mod parameters;
mod pool;
mod reference;
mod rpc;
mod shutdown;
mod signer;
#[cfg(any(test, feature = "test-support"))]
mod test_support;

use std::path::{Path, PathBuf};

pub use ande_signing::keys::KeyConfig;
pub use ande_util::text_file::{read_text, replace_text};
pub use attester::AttesterConfig;
pub use batcher::RawData;
pub use chain::ChainConfig;
pub use checker::{ConfigProblems, has_wrong_checksum};
pub use cluster::{ClusterConfig, ClusterMember, Fallback, RawCluster};
pub use consensus::{ConsensusTimeouts, MIN_PROPOSE_TIMEOUT};
pub use data_layer::CelestiaConfig;
pub use evm::ExecutorConfig;
pub use execution_client::ClientConfig;
pub use explain::{Setting, explain};
pub use genesis::{Genesis, GenesisFileError, genesis_hash};
pub use keys::{KeyFiles, ValidatorSource};
pub use l1::LaterContract;
use l2_variables::L2Variables;
pub use l2_variables::remarks;
pub use layers::{Overrides, is_variable};
pub use migration_hints::{flag_hints, ignored_variables};
pub use mode::{Mode, ModeRules};
pub use network::{NetworkContracts, NetworkFault, NetworkFile, NetworkFileError, NetworkSettings};
pub use node::{NodeConfig, RawConfig};
pub use p2p::P2pConfig;
pub use parameters::Adjustable;
pub use reference::reference;
pub use rpc::RpcConfig;
#[cfg(any(test, feature = "test-support"))]
pub use test_support::usable;

/// The configuration cannot be used. The node exits with code 78.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file does not exist.
    #[error("configuration file {0} cannot be read; pass an existing file with --config")]
    Missing(PathBuf),
    /// The file cannot be read as text.
    #[error("configuration file {file} cannot be read")]
    Read {
        /// The file.
        file: PathBuf,
        /// The cause.
        #[source]
        source: std::io::Error,
    },
    /// A layer does not parse or has an unknown key. The parser's own error is not kept, because it
    /// quotes lines and values that may be secret.
    #[error("configuration: {0}")]
    Parse(String),
    /// The values are invalid.
    #[error(transparent)]
    Problems(#[from] ConfigProblems),
}

impl From<figment::Error> for ConfigError {
    fn from(error: figment::Error) -> Self {
        // figment's own message also lists profiles and the defaults, which users never see.
        let mut text = error.kind.to_string();
        let is_users =
            |layer: &&figment::Metadata| layer.name != std::any::type_name::<RawConfig>();
        if let Some(layer) = error.origins().iter().map(|it| &*it.metadata).find(is_users) {
            if !error.path.is_empty() {
                let key = layer.interpolate(&figment::Profile::Default, &error.path);
                text += &format!(" for key {:?}", key.trim_start_matches("default."));
            }
            let file = layer.source.as_ref().and_then(figment::Source::file_path);
            let file = file.map(|path| format!("{} ", path.display())).unwrap_or_default();
            text += &format!(" in {file}{}", layer.name);
        }
        let text = ande_util::secrets::toml_error(&text);
        Self::Parse(text + &migration_hints::key_hint(&error))
    }
}

/// Loads and validates a configuration file, with environment variables and flags applied.
///
/// # Errors
/// [`ConfigError`] naming every problem that was found.
pub fn load(file: &Path, overrides: &Overrides) -> Result<NodeConfig, ConfigError> {
    load_with(file, &L2Variables::of_process(), overrides)
}

fn load_with(
    file: &Path,
    l2_variables: &L2Variables,
    overrides: &Overrides,
) -> Result<NodeConfig, ConfigError> {
    let (layers, notices) = layers::layers(file, l2_variables, overrides)?;
    let raw: RawConfig = layers.extract()?;
    let base = file.parent().filter(|parent| !parent.as_os_str().is_empty());
    let mut config =
        NodeConfig::check(raw, base.unwrap_or_else(|| Path::new(".")), memory::limit())?;
    config.file = file.into();
    l2_variables.check(&config)?;
    config.remarks.extend(notices);
    config.remarks.extend(l2_variables.idle_remark(&config));
    Ok(config)
}
