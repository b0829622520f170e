//! Opens the persistent data of a node: its chain and its slashing protection file.

use alloy_primitives::B256;
use ande_config::NodeConfig;
use ande_membership::chain_identity;
use ande_primitives::Era;
use ande_store::Store;
use ande_sync::open_store;

use super::{keys::Keys, voting_key::VotingKey};
use crate::error::NodeError;

pub(super) struct Storage {
    pub(super) store: Store,
    /// The era of the store before the L1 reader could add a later one.
    pub(super) era: Era,
    /// None for a follower.
    pub(super) signer: Option<VotingKey>,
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
        let signer = VotingKey::open(config, keys, &store).await?;
        Ok(Self { era: store.era(), store, signer })
    }
}
