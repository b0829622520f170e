//! What a node remembers: its chain, and what its key signed last.

use std::sync::Arc;

use alloy_primitives::B256;
use ande_primitives::Era;
use ande_store::{GuardedSigner, Store};

use super::{
    keys::Keys,
    sign_guard::{fit_log, open_guard},
};
use crate::{
    config::NodeConfig,
    data_dir::{ENGINE_DIR, identity},
    eras,
    error::NodeError,
};

pub(super) struct Storage {
    pub(super) store: Store,
    /// The era of the store before anything learned of the next one from the settlement chain.
    pub(super) era: Era,
    /// None for a follower.
    pub(super) signer: Option<Arc<GuardedSigner>>,
    /// Whether the engine's log lacks what the signer is bound to.
    pub(super) has_forgotten: bool,
}

impl Storage {
    /// Opens sign guard and database.
    ///
    /// # Errors
    /// Another process has them, or they are damaged or another chain's.
    pub(super) async fn open(
        config: &NodeConfig,
        keys: &Keys,
        genesis_hash: B256,
    ) -> Result<Self, NodeError> {
        let store = eras::open_store(config, identity(config, genesis_hash)).await?;
        let open = |key| open_guard(key, config.domain(), &config.keys.guard, &store);
        let signer = keys.validator.as_ref().map(open).transpose()?;
        let has_forgotten = match &signer {
            Some(signer) => fit_log(&config.data_dir.join(ENGINE_DIR), signer, &store).await?,
            None => false,
        };
        Ok(Self { era: store.era(), store, signer: signer.map(Arc::new), has_forgotten })
    }
}
