//! Opens the persistent data of a node: its chain and its slashing protection file.

use std::sync::Arc;

use alloy_primitives::B256;
use ande_config::NodeConfig;
use ande_membership::chain_identity;
use ande_primitives::Era;
use ande_store::{GuardedSigner, Store};
use ande_sync::{data_dir::ENGINE_DIR, open_store};

use super::{
    keys::Keys,
    slashing_protection::{open_guard, reconcile_wal},
};
use crate::error::NodeError;

pub(super) struct Storage {
    pub(super) store: Store,
    /// The era of the store before the L1 reader could add a later one.
    pub(super) era: Era,
    /// None for a follower.
    pub(super) signer: Option<Arc<GuardedSigner>>,
    /// Whether the consensus WAL lacks votes that the validator has signed.
    pub(super) has_forgotten: bool,
}

impl Storage {
    /// Opens the database and the slashing protection file.
    ///
    /// # Errors
    /// Another process holds them, or they are damaged or belong to another chain.
    pub(super) async fn open(
        config: &NodeConfig,
        keys: &Keys,
        genesis_hash: B256,
    ) -> Result<Self, NodeError> {
        let store = open_store(config, chain_identity(config, genesis_hash)).await?;
        let open = |key| open_guard(key, config.domain(), &config.keys.guard, &store);
        let signer = keys.validator.as_ref().map(open).transpose()?;
        let has_forgotten = match &signer {
            Some(signer) => {
                reconcile_wal(&config.data_dir.join(ENGINE_DIR), signer, &store).await?
            }
            None => false,
        };
        Ok(Self { era: store.era(), store, signer: signer.map(Arc::new), has_forgotten })
    }
}
