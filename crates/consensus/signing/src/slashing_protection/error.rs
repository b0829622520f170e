//! Errors from opening the slashing protection file.

use std::path::PathBuf;

use alloy_primitives::{Address, B256};

use crate::slashing_protection::file::VERSION;

/// The reason why the slashing protection file cannot be used. The node then signs nothing.
#[derive(Debug, thiserror::Error)]
pub enum GuardError {
    /// Another process has the file open.
    #[error(
        "the slashing protection file {path} is in use: another process signs with this validator \
         key. Stop it first; two processes with one key get the validator slashed"
    )]
    InUse {
        /// The path of the slashing protection file.
        path: PathBuf,
    },
    /// A file operation failed.
    #[error("cannot {doing} the slashing protection file {path}")]
    Io {
        /// What was tried.
        doing: &'static str,
        /// The path of the slashing protection file.
        path: PathBuf,
        /// Why it failed.
        #[source]
        source: std::io::Error,
    },
    /// Others may write the file.
    #[error(
        "the slashing protection file {path} can be written by other users (mode {mode:o}): \
         anyone who changes it can get the validator slashed. Check that nobody has changed it, \
         then run: chmod 600 {path}"
    )]
    Permissions {
        /// The path of the slashing protection file.
        path: PathBuf,
        /// Its mode.
        mode: u32,
    },
    /// The file belongs to another key.
    #[error(
        "the slashing protection file {path} belongs to validator key {stored}, the configured \
         key is {given}: every key needs a file of its own. Keep this file with its key; after a \
         key rotation, set keys.guard (ANDE_KEYS__GUARD under systemd) to the file beside the new \
         key"
    )]
    WrongKey {
        /// The path of the slashing protection file.
        path: PathBuf,
        /// Key in the file.
        stored: Address,
        /// Configured key.
        given: Address,
    },
    /// The file belongs to another chain.
    #[error(
        "the slashing protection file {path} belongs to L2 chain id {stored_chain} with signing \
         domain {stored_domain}, but {given_chain} and {given_domain} are configured: every chain \
         needs a file of its own"
    )]
    WrongDomain {
        /// The path of the slashing protection file.
        path: PathBuf,
        /// L2 chain id in the file.
        stored_chain: u64,
        /// Domain separator in the file.
        stored_domain: B256,
        /// Configured L2 chain id.
        given_chain: u64,
        /// Configured domain separator.
        given_domain: B256,
    },
    /// A newer version wrote the file.
    #[error(
        "the slashing protection file {path} has format version {found}, this binary reads \
         version {VERSION}: run the binary that wrote it, or a newer one"
    )]
    NewerVersion {
        /// The path of the slashing protection file.
        path: PathBuf,
        /// Version in the file.
        found: u16,
    },
    /// The file is corrupt.
    #[error(
        "the slashing protection file {path} is damaged ({reason}). Do not delete it and do not \
         restore an older copy: a validator that forgot what it signed can sign twice and be \
         slashed. Stop this node from voting and give the validator a new signer key"
    )]
    Damaged {
        /// The path of the slashing protection file.
        path: PathBuf,
        /// What is wrong with it.
        reason: String,
    },
}
