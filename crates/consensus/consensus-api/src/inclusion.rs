//! The view of a validator's inclusion list that its node shows to clients and operators.

use std::collections::{BTreeMap, VecDeque};

use alloy_primitives::B256;

/// The number of omissions that a node remembers.
const MAX_OMISSIONS: usize = 1_024;

/// This validator's inclusion list, and its objections since the process started.
#[derive(Clone, Debug, Default)]
pub struct InclusionView {
    /// The hashes of the listed transactions.
    pub listed: Vec<B256>,
    /// The number of blocks that omitted a due entry, by the id of their proposer.
    pub objections: BTreeMap<u32, u64>,
    /// The latest omitted transactions, each with the id of a proposer.
    omissions: VecDeque<(B256, u32)>,
}

impl InclusionView {
    /// Records a block that omits these due entries.
    pub fn record(&mut self, proposer: u32, omitted: impl IntoIterator<Item = B256>) {
        *self.objections.entry(proposer).or_default() += 1;
        for omission in omitted.into_iter().map(|hash| (hash, proposer)) {
            if !self.omissions.contains(&omission) {
                self.omissions.truncate(MAX_OMISSIONS - 1);
                self.omissions.push_front(omission);
            }
        }
    }

    /// Returns the ids of the proposers that have omitted a transaction, earliest first.
    #[must_use]
    pub fn omitted_by(&self, hash: B256) -> Vec<u32> {
        self.omissions.iter().rev().filter(|(of, _)| *of == hash).map(|(_, id)| *id).collect()
    }
}
