//! The coordinators that a chain has had. Each continues batches and queue of the one before, whose events
//! stay where they are.

use alloy::{eips::BlockId, primitives::Address, rpc::types::Filter, sol_types::SolEvent as _};
use ande_contracts::AndeConsensus::{CoordinatorSet, coordinatorCall};
use ande_store::{Store, StoreError};

use crate::{L1Block, L1Client, L1Error, LogSpan};

/// Key in the store of those in a final block. To find them again takes the logs of the chain's whole life.
const KEY: &str = "coordinators";

/// The configured coordinator, and those that replaced it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Coordinators(Vec<Address>);

impl Coordinators {
    /// Of a chain that began with this one.
    #[must_use]
    pub fn first(address: Address) -> Self {
        Self(vec![address])
    }

    /// Those that a node has seen in a final block, of a chain that began with `first`.
    pub(crate) async fn stored(store: &Store, first: Address) -> Result<Self, StoreError> {
        let stored = store.meta(KEY).await?.unwrap_or_default();
        let all: Vec<Address> = stored.as_chunks().0.iter().map(Address::from).collect();
        Ok(if all.first() == Some(&first) { Self(all) } else { Self::first(first) })
    }

    pub(crate) async fn store(&self, store: &Store) -> Result<(), StoreError> {
        let bytes: Vec<u8> = self.0.iter().flat_map(|address| address.into_array()).collect();
        store.put_meta(KEY, &bytes).await
    }

    /// The one that takes batches.
    #[must_use]
    pub fn present(&self) -> Address {
        self.0.last().copied().unwrap_or_default()
    }

    /// All of them, the oldest first.
    #[must_use]
    pub fn all(&self) -> Vec<Address> {
        self.0.clone()
    }

    /// As they are at another block. They stay as they are where the contract names none that follows them.
    ///
    /// # Errors
    /// When the chain cannot be asked.
    pub async fn at(
        &self,
        client: &L1Client,
        consensus: Address,
        block: &L1Block,
    ) -> Result<Self, L1Error> {
        let named = client.call(consensus, &coordinatorCall {}, BlockId::hash(block.hash)).await?;
        if let Some(known) = self.up_to(named).or_else(|| named.is_zero().then(|| self.clone())) {
            return Ok(known);
        }
        let filter =
            Filter::new().address(consensus).event_signature(CoordinatorSet::SIGNATURE_HASH);
        let (mut later, mut end, mut span) = (Vec::new(), Some(block.number), LogSpan::default());
        while let Some(logs) = span.back(client, &filter, &mut end).await? {
            for event in
                logs.iter().rev().filter_map(|log| CoordinatorSet::decode_log(&log.inner).ok())
            {
                if let Some(mut known) = self.up_to(event.coordinator) {
                    known.0.extend(later.iter().rev());
                    return Ok(known);
                }
                later.push(event.coordinator);
            }
        }
        Ok(self.clone())
    }

    fn up_to(&self, last: Address) -> Option<Self> {
        self.0.iter().position(|known| *known == last).map(|place| Self(self.0[..=place].to_vec()))
    }
}
