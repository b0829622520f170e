//! Checks of the keys, the genesis and the slashing protection file.

use std::fs::{File, TryLockError};

use alloy::primitives::{Address, B256};
use ande_config::{Genesis, KeyConfig, NodeConfig};
use ande_execution::EvmGenesis;
use ande_primitives::NodeId;
use ande_signing::{
    keys::KeyFileError,
    slashing_protection::{GuardError, check_guard},
};
use ande_sync::GenesisStateFile;

use super::finding::{Findings, whole};
use crate::nodes::NodeStatus;

/// Names a new directory, because `ande keys new` rejects one that holds the other key.
const NEW_KEY: &str = "generate keys with `ande keys new --dir new` and use only this one; a \
    validator must then register it";

/// Public identities of the configured keys.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Identities {
    pub(super) validator: Option<Address>,
    pub(super) node: Option<NodeId>,
    pub(super) poster: Option<Address>,
    pub(super) attester: Option<Address>,
}

impl Identities {
    /// Returns whether a running node uses these keys. During a key rotation only the node key
    /// matches.
    pub(super) fn are_of(&self, status: &NodeStatus) -> bool {
        status.node.signer == self.validator
            || (self.node.is_some() && status.node.node_id == self.node)
    }
}

/// Reads all keys as the node would.
pub(super) fn keys(config: &NodeConfig, findings: &mut Findings) -> Identities {
    let address = |key: &KeyConfig, findings: &mut Findings| {
        if let Some(file) = &key.password
            && let Err(error) = ande_signing::keys::read_password(file)
        {
            password_file(&error, findings);
            return None;
        }
        match ande_signing::keys::read_configured_key(key) {
            Ok(key) => Some(key.address()),
            Err(error) => {
                key_file(&error, findings);
                None
            }
        }
    };
    let local = config.keys.validator_file().and_then(|key| address(key, findings));
    let validator = local.or(config.keys.signer().map(|signer| signer.validator));
    let poster = match &config.keys.poster {
        Some(key) => address(key, findings),
        None => local,
    };
    let attester = config.attester.as_ref().and_then(|it| address(&it.key, findings));
    let node = match config.keys.node.as_deref().map(ande_signing::keys::read_node_key).transpose()
    {
        Ok(key) => key.map(|key| key.id()),
        Err(error) => {
            key_file(&error, findings);
            None
        }
    };
    if let Err(error) = ande_preflight::check_client_secret(config) {
        findings.fault(
            "client-secret",
            whole(&error),
            "set execution_client.jwt_secret to the execution client's JWT secret file, with mode \
             0600",
        );
    }
    if let Err(error) = ande_preflight::configured_admin_token(config) {
        let remedy = "set ops.admin_token_file to a file with a random token and mode 0600";
        findings.fault("admin-token", whole(&error), remedy);
    }
    Identities { validator, node, poster, attester }
}

/// Reports an unreadable keystore password file.
fn password_file(error: &KeyFileError, findings: &mut Findings) {
    let (check, remedy) = match error {
        KeyFileError::Permissions { path, .. } => {
            ("password-permissions", format!("run: chmod 600 {}", path.display()))
        }
        _ => (
            "password-missing",
            "correct keys.validator_password or keys.poster_password, or write the password to \
             that file"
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
            "write the password to a file with mode 0600, and set keys.validator_password or \
             keys.poster_password to its path; test it with `ande keys inspect`"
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
    match Genesis::read(config) {
        Ok(genesis) => {
            if let Err(error) = ande_preflight::check_attester(config, &genesis) {
                findings.fault("config-value", whole(&error), "only a bridge needs attesters");
            }
            if let Genesis::Evm(genesis, _) = &genesis {
                state_file(config, genesis, findings);
            }
            Some(genesis.payload().hash())
        }
        Err(error) => {
            findings.fault(
                "genesis",
                whole(&error),
                "set chain.genesis to the genesis file that all nodes of this chain use",
            );
            None
        }
    }
}

/// Checks the state file of a genesis that continues another chain.
fn state_file(config: &NodeConfig, genesis: &EvmGenesis, findings: &mut Findings) {
    if let Err(error) = GenesisStateFile::check_start(config, genesis) {
        let remedy = "this node has no state yet, and will not start until this is fixed";
        findings.fault("genesis-state", whole(&error), remedy);
    } else if let Some(Err(error)) = GenesisStateFile::locate(config, genesis).map(|it| it.check())
    {
        let remedy = "only a first start and a rebuild of the state need that file";
        findings.warning("genesis-state", whole(&error), remedy);
    }
}

/// Reports a slashing protection file that the node would reject, or one that is locked although
/// this node is not running, which means that another process signs with the key.
pub(super) fn guard(
    configured: &NodeConfig,
    keys: &Identities,
    running: bool,
    findings: &mut Findings,
) {
    let path = &configured.keys.guard;
    let check = |_| match keys.validator {
        Some(key) => ande_preflight::check_slashing_protection(configured, key),
        None => check_guard(path),
    };
    match configured.keys.validator_file().map(check) {
        Some(Err(error @ GuardError::Io { .. })) => findings.warning(
            "guard-file",
            whole(&error),
            "if this key has ever signed, mount or move its slashing protection file here, or \
             correct keys.guard; otherwise create the directory, unless systemd does so at the \
             first start",
        ),
        Some(Err(error)) => findings.fault(
            "guard-file",
            whole(&error),
            "the node will not start with this slashing protection file; see \
             docs/validators/slashing-protection.md",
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
            format!("another process has locked the slashing protection file {}", path.display()),
            "stop the other node that uses this validator key: double signing is slashed",
        );
    }
}
