//! One node: configuration, keys, assembly, supervision and shutdown.

mod cli;
mod cluster;
pub mod config;
mod contract_start;
mod data_dir;
mod data_layer;
mod deposits;
mod draft_dir;
mod eras;
mod error;
mod execution;
mod fallback;
mod file_error;
mod findings;
mod forks;
mod keyfile;
mod keystore;
mod node;
mod phases;
mod probe;
mod restart;
mod restore;
mod resync;
mod rewind;
mod risks;
mod secrets;
mod settled_sets;
mod settlement;
mod snapshot;
mod text_file;

pub use ande_rpc::ERROR_CODES;
pub use cli::{exit_codes, main, without_empty_variables};
pub use cluster::{CLUSTER_ADDRESS, ClusterChange, known_clusters};
pub use deposits::DepositCheck;
pub use draft_dir::DataDirError;
pub use error::{EXIT_CODES, NodeError};
pub use fallback::{
    Agreement, FallbackFault, agreement, check_fallback, has_fallback, last_named_height,
    propose_fallback, sign_fallback,
};
pub use file_error::FileError;
pub use keyfile::{
    KeyFileError, create_node_key, create_password, create_validator_key, guard_beside,
    parse_node_key, parse_validator_key, random_validator_key, read_node_key, read_password,
    read_secret, read_validator_key, write_node_key, write_secret, write_validator_key,
};
pub use keystore::{is_keystore, read_configured_key, read_keystore, write_keystore};
pub use phases::{ERA_ROOM, present};
pub use probe::{
    check_celestia, check_client, check_client_secret, check_settlement, genesis_hash, remarks,
};
pub use restore::{Progress, Rebuilt, Restored, rebuild, restore};
pub use risks::{FORCED_PACE, MIN_PROPOSE_TIMEOUT, REACHABLE_GAS_LIMIT, genesis_risk};
pub use secrets::without_secrets;
#[cfg(feature = "fuzzing")]
pub use snapshot::fuzzing;
pub use snapshot::{
    Exported, FormatError, Imported, Refusal, SnapshotError, export_snapshot, export_state,
    fetch_snapshot, import_snapshot,
};
pub use text_file::{read_text, replace_text};
