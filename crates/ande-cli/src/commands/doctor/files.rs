//! Keys, genesis, sign guard.

use std::fs::{File, TryLockError};

use alloy::primitives::{Address, B256};
use ande_node::{
    KeyFileError,
    config::{KeyConfig, NodeConfig},
};
use ande_primitives::NodeId;
use ande_store::{ChainReader, GuardError, check_guard};

use super::finding::{Findings, whole};
use crate::nodes::NodeStatus;

/// That command refuses a directory that has the other key.
const NEW_KEY: &str =
    "take only this key from `ande keys new --dir new`; a validator must register it";

/// What the key files say.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Identities {
    pub(super) validator: Option<Address>,
    pub(super) node: Option<NodeId>,
    pub(super) poster: Option<Address>,
}

impl Identities {
    /// Whether a running node has these keys. Around a rotation it has only the node key.
    pub(super) fn are_of(&self, status: &NodeStatus) -> bool {
        status.node.signer == self.validator
            || (self.node.is_some() && status.node.node_id == self.node)
    }
}

/// Reads all keys as the node would.
pub(super) fn keys(config: &NodeConfig, findings: &mut Findings) -> Identities {
    let address = |key: &KeyConfig, findings: &mut Findings| {
        if let Some(file) = &key.password
            && let Err(error) = ande_node::read_password(file)
        {
            password_file(&error, findings);
            return None;
        }
        match ande_node::read_configured_key(key) {
            Ok(key) => Some(key.address()),
            Err(error) => {
                key_file(&error, findings);
                None
            }
        }
    };
    let validator = config.keys.validator.as_ref().and_then(|key| address(key, findings));
    let poster = match &config.keys.poster {
        Some(key) => address(key, findings),
        None => validator,
    };
    let node = match config.keys.node.as_deref().map(ande_node::read_node_key).transpose() {
        Ok(key) => key.map(|key| key.id()),
        Err(error) => {
            key_file(&error, findings);
            None
        }
    };
    if let Err(error) = ande_node::check_client_secret(config) {
        findings.fault(
            "client-secret",
            whole(&error),
            "let execution_client.jwt_secret name the secret file of the execution client, mode 0600",
        );
    }
    Identities { validator, node, poster }
}

/// A file with the password of a keystore.
fn password_file(error: &KeyFileError, findings: &mut Findings) {
    let (check, remedy) = match error {
        KeyFileError::Permissions { path, .. } => {
            ("password-permissions", format!("run: chmod 600 {}", path.display()))
        }
        _ => (
            "password-missing",
            "correct keys.validator_password or keys.poster_password, or write the password there"
                .to_owned(),
        ),
    };
    findings.fault(check, whole(error), remedy);
}

fn key_file(error: &KeyFileError, findings: &mut Findings) {
    let (check, remedy) = match error {
        KeyFileError::Read { .. } | KeyFileError::NotAFile | KeyFileError::Write { .. } => (
            "key-missing",
            format!("correct the path under [keys], restore the file, or {NEW_KEY}"),
        ),
        KeyFileError::Permissions { path, .. } => {
            ("key-permissions", format!("run: chmod 600 {}", path.display()))
        }
        KeyFileError::NoPassword { .. }
        | KeyFileError::Keystore { .. }
        | KeyFileError::PaddedPassword { .. } => (
            "key-password",
            "write the password into a file of mode 0600, and let keys.validator_password or \
             keys.poster_password name it; `ande keys inspect` tells whether it opens the keystore"
                .to_owned(),
        ),
        KeyFileError::Format { .. } | KeyFileError::Key { .. } => (
            "key-format",
            format!(
                "restore the file from its backup, correct its path and password under [keys], or \
                 {NEW_KEY}"
            ),
        ),
    };
    findings.fault(check, whole(error), remedy);
}

/// Hash of block 0.
pub(super) fn genesis(config: &NodeConfig, findings: &mut Findings) -> Option<B256> {
    match ande_node::genesis_hash(config) {
        Ok(hash) => Some(hash),
        Err(error) => {
            findings.fault(
                "genesis",
                whole(&error),
                "let chain.genesis name the genesis file that all nodes of this chain have",
            );
            None
        }
    }
}

/// A data directory of another chain.
pub(super) async fn stored_chain(config: &NodeConfig, genesis: B256, findings: &mut Findings) {
    let Ok(Some(chain)) = ChainReader::find(&config.data_dir).await else { return };
    let stored = chain.identity().genesis_hash;
    if stored != genesis {
        findings.fault(
            "data-of-other-chain",
            format!(
                "{} has a chain that begins with {stored}, not {genesis}",
                config.data_dir.display()
            ),
            "correct chain.genesis or data_dir",
        );
    }
}

/// A guard that the node would refuse. Or one that is held while this node does not run: another process signs with
/// the key.
pub(super) fn guard(config: &NodeConfig, running: bool, findings: &mut Findings) {
    let path = &config.keys.guard;
    match config.keys.validator.as_ref().map(|_| check_guard(path)) {
        Some(Err(error @ GuardError::Io { .. })) => findings.warning(
            "guard-file",
            whole(&error),
            "if this key has ever signed, mount or move its guard here, or correct keys.guard; else make the \
             directory, unless systemd does at the first start",
        ),
        Some(Err(error)) => findings.fault(
            "guard-file",
            whole(&error),
            "the node does not start with this sign guard",
        ),
        Some(Ok(())) | None => {}
    }
    let Ok(file) = File::open(path) else { return };
    if running {
        return;
    }
    if let Err(TryLockError::WouldBlock) = file.try_lock_shared() {
        findings.fault(
            "guard-held",
            format!("another process holds the sign guard {}", path.display()),
            "stop the other node that uses this validator key: two signers of one key are slashed",
        );
    }
}
