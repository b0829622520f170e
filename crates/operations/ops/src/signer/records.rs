//! The slashing protection files of a node, as a move reads and writes them.

use std::{
    os::unix::fs::{MetadataExt as _, chown},
    path::{Path, PathBuf},
};

use alloy::primitives::{Address, B256, Bytes};
use ande_config::NodeConfig;
use ande_membership::GuardPaths;
use ande_primitives::{Domain, ValidatorKey};
use ande_signing::slashing_protection::{GuardError, GuardedSigner, inspect_guard};
use eyre::{Result, WrapErr as _};

/// The node's files, which stay locked for the life of this value.
pub(super) struct Records(Vec<(PathBuf, Domain, GuardedSigner)>);

impl Records {
    /// Opens the files that exist. Fails with [`GuardError::InUse`] while the node runs with them.
    pub(super) fn open(
        configured: &NodeConfig,
        now: &NodeConfig,
        key: &ValidatorKey,
    ) -> Result<Self, GuardError> {
        let GuardPaths { current, other, .. } = GuardPaths::from_config(now);
        let mut files = Vec::new();
        for path in [current, other].into_iter().filter(|path| path.exists()) {
            let open = |domain: Domain| {
                Ok((GuardedSigner::open(key.clone(), domain.clone(), &path)?, domain))
            };
            let mut opened = open(now.domain());
            for domain in domains(configured) {
                if matches!(opened, Err(GuardError::WrongDomain { .. })) {
                    opened = open(domain);
                }
            }
            let (signer, domain) = opened?;
            files.push((path, domain, signer));
        }
        Ok(Self(files))
    }

    pub(super) fn export(&self) -> Vec<(B256, Bytes)> {
        self.0.iter().map(|(_, domain, signer)| (domain.separator(), signer.export())).collect()
    }

    pub(super) fn delete(self) -> Result<()> {
        self.0.iter().try_for_each(|(path, ..)| delete(path))
    }
}

/// Checks that [`import`] can open or create the node's files.
pub(super) fn check_import(configured: &NodeConfig, now: &NodeConfig, key: Address) -> Result<()> {
    let GuardPaths { current, other, .. } = GuardPaths::from_config(now);
    inspect_guard(&current, key, &now.domain())?;
    if let Some(domain) = domains(configured).iter().find(|domain| **domain != now.domain()) {
        inspect_guard(&other, key, domain)?;
    }
    let draft = tempfile::NamedTempFile::new_in(current.with_file_name("."));
    draft.map(drop).wrap_err_with(|| format!("cannot create {}", current.display()))
}

/// Adds a signer's records to the node's files.
pub(super) async fn import(
    configured: &NodeConfig,
    now: &NodeConfig,
    key: &ValidatorKey,
    exported: &[(B256, Bytes)],
) -> Result<()> {
    let GuardPaths { current, other, .. } = GuardPaths::from_config(now);
    for (separator, records) in exported {
        let mut known = domains(configured).into_iter();
        let Some(domain) = known.find(|domain| domain.separator() == *separator) else { continue };
        let path = if domain == now.domain() { &current } else { &other };
        GuardedSigner::open(key.clone(), domain, path)?.import(records).await?;
        give_to_owner_of_directory(path)?;
    }
    Ok(())
}

/// The signing domains of all phases of the chain.
fn domains(configured: &NodeConfig) -> [Domain; 3] {
    let phases = [
        configured.clone(),
        configured.clone().since_contract(),
        configured.clone().since_fallback(),
    ];
    phases.map(|phase| phase.domain())
}

/// Root may run the command for a node that runs as another user.
pub(super) fn give_to_owner_of_directory(path: &Path) -> Result<()> {
    let directory = path.canonicalize()?.with_file_name(".").metadata()?;
    if path.metadata()?.uid() == 0 && directory.uid() != 0 {
        chown(path, Some(directory.uid()), Some(directory.gid()))?;
    }
    Ok(())
}

pub(super) fn delete(path: &Path) -> Result<()> {
    let deleted = std::fs::remove_file(path).and_then(|()| ande_util::disk::sync_parent(path));
    deleted.wrap_err_with(|| format!("cannot delete {}", path.display()))
}
