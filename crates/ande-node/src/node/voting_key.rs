//! A validator's key with its slashing protection, in this process or in a remote signer.

use std::sync::Arc;

use ande_config::NodeConfig;
use ande_consensus_api::SlashingProtection;
use ande_signing::{RemoteSigner, StatementSigner};
use ande_store::Store;
use ande_sync::data_dir::ENGINE_DIR;

use super::{
    keys::{Keys, Validator},
    slashing_protection::{open_guard, reconcile_wal},
};
use crate::error::NodeError;

#[derive(Clone)]
pub(super) struct VotingKey {
    /// Signs votes and checkpoints.
    pub(super) consensus: Arc<dyn SlashingProtection>,
    /// Signs everything else.
    pub(super) statements: Arc<dyn StatementSigner>,
    pub(super) place: Place,
}

#[derive(Clone)]
pub(super) enum Place {
    Local {
        /// Whether the consensus WAL lacks votes that the validator has signed.
        has_forgotten: bool,
    },
    /// The WAL is reconciled when the node gets the signer's lease.
    Remote(Arc<RemoteSigner>),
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
        Ok(match &keys.validator {
            None => None,
            Some(Validator::Local(key)) => {
                let guard = open_guard(key, config.domain(), &config.keys.guard, store)?;
                let wal = config.data_dir.join(ENGINE_DIR);
                let place =
                    Place::Local { has_forgotten: reconcile_wal(&wal, &guard, store).await? };
                Some(Self { consensus: Arc::new(guard), statements: Arc::new(key.clone()), place })
            }
            Some(Validator::Remote(signer)) => {
                let remote =
                    RemoteSigner::new(signer, &keys.node, config.name.clone(), config.domain());
                let remote = Arc::new(remote?);
                let place = Place::Remote(remote.clone());
                Some(Self { consensus: remote.clone(), statements: remote, place })
            }
        })
    }

    pub(super) const fn remote(&self) -> Option<&Arc<RemoteSigner>> {
        match &self.place {
            Place::Local { .. } => None,
            Place::Remote(signer) => Some(signer),
        }
    }
}
