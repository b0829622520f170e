//! The slashing protection files of the key: one for the contract's signing domain, and one for
//! the phases in which a cluster runs the chain.

use std::{path::PathBuf, sync::Arc};

use alloy_primitives::{Address, B256, Bytes};
use ande_primitives::{Domain, Height};
use ande_signing::{
    remote_signer::Position,
    slashing_protection::{DigestSigner, GuardedSigner, inspect_guard},
};
use eyre::{ContextCompat as _, Result};
use tracing::warn;

use crate::{config::Config, directory::Directory};

#[derive(Debug)]
pub(crate) struct Guards {
    pub(crate) key: Arc<dyn DigestSigner>,
    files: Vec<GuardFile>,
}

#[derive(Debug)]
struct GuardFile {
    domain: Domain,
    path: PathBuf,
    /// None while the file does not exist.
    signer: Option<GuardedSigner>,
}

impl Guards {
    /// Opens and locks the files that exist.
    pub(crate) fn open(
        key: Arc<dyn DigestSigner>,
        config: &Config,
        directory: &Directory,
    ) -> Result<Self> {
        let mut files = Vec::new();
        for (domain, name) in config.domains() {
            let path = directory.path(file_name(key.address(), &name));
            let mut file = GuardFile { domain, path, signer: None };
            if file.path.try_exists()? {
                file.open(&key, None)?;
            }
            files.push(file);
        }
        Ok(Self { key, files })
    }

    /// Checks that [`Self::open`] would succeed for a key. A running signer may hold the files.
    pub(crate) fn inspect(key: Address, config: &Config, directory: &Directory) -> Result<()> {
        for (domain, name) in config.domains() {
            inspect_guard(&directory.path(file_name(key, &name)), key, &domain)?;
        }
        Ok(())
    }

    /// Returns the signer of a domain, if the key has a file for that domain.
    pub(crate) fn get(&self, domain: &Domain) -> Option<&GuardedSigner> {
        self.files.iter().find(|file| file.domain == *domain)?.signer.as_ref()
    }

    /// Returns the signer of a domain, and creates its file if necessary. `node` is the position of
    /// the node that will vote, or `None` if the key's records are known to be complete.
    ///
    /// A key without any file may have voted elsewhere, so it does not vote for the next block.
    pub(crate) fn get_or_create(
        &mut self,
        domain: B256,
        node: Option<Position>,
    ) -> Result<&GuardedSigner> {
        let has_records = self.files.iter().any(|file| file.signer.is_some());
        let unknown = node.filter(|node| !has_records && node.next > Height(1));
        if let Some(Position { next, .. }) = unknown {
            warn!(height = next.0, "the key has no slashing protection file; skipping this height");
        }
        let file = self.files.iter_mut().find(|file| file.domain.separator() == domain);
        let file = file.wrap_err("signer.toml names another chain or contract")?;
        file.open(&self.key, unknown)
    }

    pub(crate) fn export(&self) -> Vec<(B256, Bytes)> {
        let export =
            |file: &GuardFile| Some((file.domain.separator(), file.signer.as_ref()?.export()));
        self.files.iter().filter_map(export).collect()
    }
}

impl GuardFile {
    fn open(
        &mut self,
        key: &Arc<dyn DigestSigner>,
        unknown: Option<Position>,
    ) -> Result<&GuardedSigner> {
        let signer = match self.signer.take() {
            Some(signer) => signer,
            None => {
                let unknown = unknown.map(|node| (node.era, node.next));
                GuardedSigner::open_or_close(key.clone(), self.domain.clone(), &self.path, unknown)?
                    .recording_whole_votes()
            }
        };
        Ok(self.signer.insert(signer))
    }
}

/// The name includes the key, so that a signer can get another key and keep the old records.
fn file_name(key: Address, domain: &str) -> String {
    format!("{key}-{domain}.guard")
}
