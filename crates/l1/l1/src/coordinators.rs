//! The coordinators that a chain has had. Each continues batches and queue of the one before, whose events
//! stay where they are. Only the contracts of earlier releases can replace their coordinator.

use alloy::{eips::BlockId, primitives::Address, rpc::types::Filter, sol_types::SolEvent as _};
use ande_contracts::AndeConsensus::{CoordinatorSet, coordinatorCall};
use ande_store::{ChainReader, Store, StoreError};

use crate::{L1Block, L1Client, L1Error, LogSpan};

/// Key in the store of those in a final block, with its number. To find them again takes the logs of the chain's whole life.
const KEY: &str = "coordinators";

/// The configured coordinator, and those that replaced it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Coordinators {
    all: Vec<Address>,
    /// A block at which the contract named the last of them. Endpoints may have dropped the event that made it so.
    named_at: Option<u64>,
}

impl Coordinators {
    /// Of a chain that began with this one.
    #[must_use]
    pub fn first(address: Address) -> Self {
        Self { all: vec![address], named_at: None }
    }

    /// The same for a node that needs no old events: it takes the operator's word that this one came first, and does
    /// without those whose events the endpoints have dropped.
    pub(crate) fn assuming_first(address: Address) -> Self {
        Self { all: vec![address], named_at: Some(0) }
    }

    /// Those that a node has seen in a final block, of a chain that began with `first`.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub async fn stored(store: &Store, first: Address) -> Result<Self, StoreError> {
        Ok(Self::decode(store.meta(KEY).await?, first))
    }

    /// The same of a node that may be running.
    pub(crate) async fn read(chain: &ChainReader, first: Address) -> Result<Self, StoreError> {
        Ok(Self::decode(chain.meta(KEY).await?, first))
    }

    fn decode(stored: Option<Vec<u8>>, first: Address) -> Self {
        let stored = stored.unwrap_or_default();
        let (all, block) = stored.as_chunks();
        let all: Vec<Address> = all.iter().map(Address::from).collect();
        let named_at = block.try_into().ok().map(u64::from_be_bytes);
        if all.first() == Some(&first) { Self { all, named_at } } else { Self::first(first) }
    }

    pub(crate) async fn store(&self, store: &Store) -> Result<(), StoreError> {
        let mut bytes: Vec<u8> = self.all.iter().flat_map(|address| address.into_array()).collect();
        bytes.extend(self.named_at.into_iter().flat_map(u64::to_be_bytes));
        store.put_meta(KEY, &bytes).await
    }

    /// The one that takes batches.
    #[must_use]
    pub fn present(&self) -> Address {
        self.all.last().copied().unwrap_or_default()
    }

    /// All of them, the oldest first.
    #[must_use]
    pub fn all(&self) -> Vec<Address> {
        self.all.clone()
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
        let with = |known: &[Address], later: &[Address]| Self {
            all: known.iter().chain(later.iter().rev()).copied().collect(),
            named_at: Some(block.number),
        };
        if let Some(known) = self.up_to(named) {
            return Ok(with(known, &[]));
        }
        if named.is_zero() || self.named_at > Some(block.number) {
            return Ok(self.clone());
        }
        let filter =
            Filter::new().address(consensus).event_signature(CoordinatorSet::SIGNATURE_HASH);
        let mut span = LogSpan::down_to(self.named_at.map_or(0, |at| at + 1));
        let (mut later, mut end) = (vec![named], Some(block.number));
        while let Some(logs) = match self.named_at {
            Some(_) => span.back_while_kept(client, &filter, &mut end).await?,
            None => span.back(client, &filter, &mut end).await?,
        } {
            for event in
                logs.iter().rev().filter_map(|log| CoordinatorSet::decode_log(&log.inner).ok())
            {
                if let Some(known) = self.up_to(event.coordinator) {
                    return Ok(with(known, &later));
                }
                if event.coordinator != named {
                    later.push(event.coordinator);
                }
            }
        }
        Ok(if self.named_at.is_some() { with(&self.all, &later) } else { self.clone() })
    }

    fn up_to(&self, last: Address) -> Option<&[Address]> {
        self.all.iter().position(|known| *known == last).map(|place| &self.all[..=place])
    }
}
