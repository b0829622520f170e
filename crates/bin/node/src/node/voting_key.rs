//! A validator's key with its slashing protection, in this process or in a remote signer.

use std::sync::Arc;

use ande_config::NodeConfig;
use ande_consensus_api::{ConsensusSigner, SlashingProtection};
use ande_consensus_bft::{note_logged_votes, read_log};
use ande_signing::{
    remote_signer::{RemoteSigner, StatementSigner},
    slashing_protection::{GatedSigner, GuardedSigner, unknown_height},
};
use ande_store::Store;
use ande_sync::data_dir::ENGINE_DIR;

use super::keys::{Keys, Validator};
use crate::error::NodeError;

#[derive(Clone)]
pub(super) struct VotingKey {
    /// Signs votes and checkpoints once the start-up has found that safe.
    pub(super) gate: Arc<GatedSigner>,
    /// The gate as a trait object.
    pub(super) consensus: Arc<dyn ConsensusSigner>,
    /// Signs everything else.
    pub(super) statements: Arc<dyn StatementSigner>,
    remote: Option<Arc<RemoteSigner>>,
}

impl VotingKey {
    /// Opens the slashing protection file, or prepares the connection to the signer. Returns `None`
    /// for a follower.
    ///
    /// # Errors
    /// Another process holds the file, or it is damaged or belongs to another key or chain.
    pub(super) async fn open(
        config: &NodeConfig,
        keys: &Keys,
        store: &Store,
    ) -> Result<Option<Self>, NodeError> {
        let (latest, domain) = (store.latest(), config.domain());
        let key = match &keys.validator {
            None => return Ok(None),
            Some(Validator::Local(key)) => {
                let unknown = unknown_height(latest, |height| store.era_of(height));
                let path = &config.keys.guard;
                let guard = GuardedSigner::open_or_close(key.clone(), domain, path, unknown)?;
                let guard: Arc<dyn SlashingProtection> = Arc::new(guard);
                #[cfg(feature = "failpoints")]
                let guard = ande_signing::slashing_protection::faults::with_faults(guard, key);
                Self::new(guard, Arc::new(key.clone()), None)
            }
            Some(Validator::Remote(signer)) => {
                let remote = RemoteSigner::new(signer, &keys.node, config.name.clone(), domain);
                let remote = Arc::new(remote?);
                Self::new(remote.clone(), remote.clone(), Some(remote))
            }
        };
        // Other validators may ask for their last votes as soon as this node listens.
        let seen = key.gate.seen();
        if let Some(last) = store.commit_at(latest).await? {
            seen.note_certificate(&last.certificate);
        }
        if let Some(set) = store.set_at(latest.next()).await? {
            let wal = read_log(&config.data_dir.join(ENGINE_DIR));
            note_logged_votes(&wal, config.domain(), (latest.next(), set), seen);
        }
        Ok(Some(key))
    }

    fn new(
        protection: Arc<dyn SlashingProtection>,
        statements: Arc<dyn StatementSigner>,
        remote: Option<Arc<RemoteSigner>>,
    ) -> Self {
        let gate = Arc::new(GatedSigner::new(protection));
        Self { consensus: gate.clone(), gate, statements, remote }
    }

    pub(super) const fn remote(&self) -> Option<&Arc<RemoteSigner>> {
        self.remote.as_ref()
    }
}
