//! The post-state of a block that has been executed but not yet applied.

use std::collections::BTreeMap;

use alloy_primitives::{B256, Bytes};
use ande_util::parallel::Pieces;

use super::{BlockMeta, delta::AccountDelta, world::World};

/// The state after a proposed block. [`StateStore::apply`](super::StateStore::apply) makes it the
/// head; dropping it discards the block.
#[derive(Clone, Debug)]
pub struct Prepared {
    pub(super) base: BlockMeta,
    pub(super) world: World,
    pub(super) root: B256,
    pub(super) deltas: Pieces<AccountDelta>,
    pub(super) codes: BTreeMap<B256, Bytes>,
}

impl Prepared {
    /// The root of the state after the block.
    #[must_use]
    pub const fn root(&self) -> B256 {
        self.root
    }

    /// The block this was prepared on.
    #[must_use]
    pub const fn base(&self) -> BlockMeta {
        self.base
    }
}
