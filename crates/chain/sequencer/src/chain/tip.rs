//! The last committed block, and what the next one needs to know of it.

use std::time::Instant;

use alloy_primitives::{Address, B256};
use ande_consensus_api::Parent;
use ande_execution::{Attributes, Payload};
use ande_primitives::{ForcedPosition, Header};

/// The tip, with what the next block needs to know of it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Tip {
    pub(crate) parent: Parent,
    pub(crate) execution_hash: B256,
    pub(crate) forced: ForcedPosition,
    /// When this node committed it.
    pub(crate) since: Instant,
    /// Time of the genesis while that is the tip. [`Parent`] has none for it.
    genesis_ms: Option<u64>,
    /// Whether this process has seen a block certified in its parent's second. No execution client can follow such a chain.
    pub(crate) shares_seconds: bool,
}

impl Tip {
    pub(crate) fn genesis(genesis: &Payload) -> Self {
        let genesis_hash = genesis.hash();
        Self {
            parent: Parent::genesis(genesis_hash),
            execution_hash: genesis_hash,
            forced: ForcedPosition::default(),
            genesis_ms: genesis.decode_header().ok().map(|it| it.timestamp.saturating_mul(1_000)),
            since: Instant::now(),
            shares_seconds: false,
        }
    }

    pub(crate) fn from_header(header: &Header) -> Self {
        Self {
            parent: Parent::from_header(header),
            execution_hash: header.execution_hash,
            forced: header.forced(),
            genesis_ms: None,
            since: Instant::now(),
            shares_seconds: false,
        }
    }

    /// Moves on to the next block.
    pub(crate) fn advance(&mut self, header: &Header) {
        let is_same = header.timestamp_ms < next_second(self.parent.timestamp_ms);
        *self =
            Self { shares_seconds: self.shares_seconds || is_same, ..Self::from_header(header) };
    }

    /// The time that a block made at `at_ms` comes after. While that of the genesis is to come, no block is executed.
    pub(crate) fn time_before(&self, at_ms: u64) -> u64 {
        self.genesis_ms.filter(|genesis| *genesis <= at_ms).unwrap_or(self.parent.timestamp_ms)
    }

    /// What a block that was made on this one is executed with. Its proposer chose who gets the tips.
    pub(crate) fn attributes_of(&self, header: &Header, payload: &Payload) -> Attributes {
        let named = payload.decode_header().map_or(header.proposer, |it| it.beneficiary);
        self.attributes(header.timestamp_ms, named)
    }

    /// What a block on this one is executed with.
    pub(crate) fn attributes(&self, timestamp_ms: u64, fee_recipient: Address) -> Attributes {
        Attributes {
            number: self.parent.height.next().0,
            timestamp_ms,
            fee_recipient,
            parent_execution_hash: self.execution_hash,
            parent_consensus_hash: self.parent.hash,
        }
    }
}

/// The earliest time of a block after a parent of this one.
pub(super) const fn earliest_after(parent_ms: u64, own_second: bool) -> u64 {
    if own_second { next_second(parent_ms) } else { parent_ms }
}

/// When the second after that of a time begins.
const fn next_second(time_ms: u64) -> u64 {
    (time_ms / 1_000 + 1) * 1_000
}
