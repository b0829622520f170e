//! Detects an execution client that keeps leaving acknowledged transactions out of its blocks.
//!
//! A client has its own admission rules: geth omits tips below `--miner.gasprice`, and rejects
//! transactions without a chain ID. One omission is normal, because the client's mempool lags.

use alloy_primitives::{B256, map::B256Set};

/// The transactions that the mempool selected and that the client's previous block omitted.
#[derive(Debug, Default)]
pub(super) struct Omissions(B256Set);

impl Omissions {
    /// Records a block of the client. Returns how many of the `selected` transactions both this
    /// block and the client's previous one omitted.
    pub(super) fn record(&mut self, selected: &[B256], included: &[B256]) -> usize {
        let included: B256Set = included.iter().copied().collect();
        let omitted: B256Set =
            selected.iter().filter(|it| !included.contains(*it)).copied().collect();
        let repeated = omitted.intersection(&self.0).count();
        self.0 = omitted;
        repeated
    }
}
