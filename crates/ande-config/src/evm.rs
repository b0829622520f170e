//! `[evm]`: pruning, archive mode, state caches and the log index.

use ande_execution::state::StateOptions;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::checker::Checker;

/// `[evm]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawEvm {
    /// Pruning mode. `"full"` keeps all blocks and receipts, and the state of the last
    /// `history_blocks` blocks. `"archive"` makes an archive node, which also keeps every
    /// historical state that it has. A number, at least 1024, keeps only that many recent blocks
    /// with their receipts and state. Requests for pruned blocks fail with code 4444,
    /// `pruned history unavailable`. Blocks that are not final on L1 are never pruned.
    pub history: History,
    /// Number of blocks below the head whose state can be queried. An archive node ignores this
    /// key.
    pub history_blocks: u64,
    /// Number of blocks below the head whose receipts and logs can be queried. It must be at least
    /// `history_blocks`. By default the node keeps all receipts. Requests for pruned receipts fail
    /// with code 4444, `pruned history unavailable`. This key does not prune blocks or
    /// transactions.
    pub receipt_blocks: Option<u64>,
    /// Number of recent blocks for which `eth_getProof` is fast. The state changes of these blocks
    /// stay in memory, in addition to `state_mib`. For an older block, such as `finalized`, the node
    /// rebuilds the trie from the history on disk.
    pub proof_blocks: usize,
    /// Size of the cache for accounts and storage slots of the latest state, in MiB. The node uses
    /// the same amount again for the changes of recent blocks. It reads all other state from disk
    /// on demand.
    pub state_mib: usize,
    /// Whether the node keeps an index of logs and addresses, which it builds in the background.
    /// Without the index, log queries and Otterscan's search by address read every block of their
    /// range. A validator that serves no such queries can turn the index off.
    pub index: bool,
}

/// The pruning mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum History {
    /// A mode that keeps all blocks.
    Named(NamedHistory),
    /// The number of recent blocks to keep.
    Blocks(u64),
}

impl History {
    /// Returns the number of recent blocks to keep, or `None` to keep all.
    pub(super) const fn blocks(self) -> Option<u64> {
        match self {
            Self::Named(_) => None,
            Self::Blocks(blocks) => Some(blocks),
        }
    }
}

/// A pruning mode that keeps all blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum NamedHistory {
    /// Keeps all blocks and receipts.
    Full,
    /// Keeps all blocks, receipts and historical states.
    Archive,
}

/// Minimum retention. Other nodes need this many blocks to state sync from this node.
const MIN_BLOCKS: u64 = 1_024;

impl Default for RawEvm {
    fn default() -> Self {
        let kept = StateOptions::default();
        Self {
            history: History::Named(NamedHistory::Full),
            history_blocks: kept.history_blocks,
            receipt_blocks: kept.receipt_blocks,
            proof_blocks: kept.recent,
            state_mib: kept.state_bytes >> 20,
            index: true,
        }
    }
}

impl Checker {
    pub(super) fn evm(&mut self, raw: &RawEvm) -> StateOptions {
        if let Some(receipt_blocks) = raw.receipt_blocks {
            self.not_above(
                ("evm.history_blocks", raw.history_blocks),
                ("evm.receipt_blocks", receipt_blocks),
                "reading a historical state needs the receipts record of its block",
            );
        }
        if let Some(blocks) = raw.history.blocks().filter(|blocks| *blocks < MIN_BLOCKS) {
            self.problem(format!(
                "evm.history = {blocks} is too few: keep at least {MIN_BLOCKS} blocks"
            ));
        }
        let (history_blocks, receipt_blocks) = match raw.history.blocks() {
            Some(blocks) => (
                raw.history_blocks.min(blocks),
                Some(raw.receipt_blocks.map_or(blocks, |receipts| receipts.min(blocks))),
            ),
            None if raw.history == History::Named(NamedHistory::Archive) => (u64::MAX, None),
            None => (raw.history_blocks, raw.receipt_blocks),
        };
        StateOptions {
            history_blocks,
            receipt_blocks,
            recent: self.count("evm.proof_blocks", raw.proof_blocks, 1, 100_000),
            state_bytes: self.count("evm.state_mib", raw.state_mib, 16, 1 << 20) << 20,
            ..StateOptions::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::{ConfigProblems, checked};

    fn check(text: &str) -> Result<StateOptions, ConfigProblems> {
        checked(None, |checker| checker.evm(&toml::from_str(text).unwrap()))
    }

    #[test]
    fn receipts_are_kept_as_long_as_states() {
        let all = check("").unwrap();
        assert_eq!(all, StateOptions::default());
        assert_eq!(all.receipt_blocks, None, "nothing is removed unasked");
        let some = check("history_blocks = 50\nreceipt_blocks = 50\nproof_blocks = 9").unwrap();
        assert_eq!((some.receipt_blocks, some.recent), (Some(50), 9));
        let archive = check("history = \"archive\"").unwrap();
        assert_eq!((archive.history_blocks, archive.receipt_blocks), (u64::MAX, None));
        let pruned = check("history = 5000").unwrap();
        assert_eq!((pruned.history_blocks, pruned.receipt_blocks), (5_000, Some(5_000)));
        for (text, words) in [
            ("history = 100", "evm.history = 100 is too few"),
            ("receipt_blocks = 9999", "lower evm.history_blocks or raise evm.receipt_blocks"),
            ("proof_blocks = 0", "evm.proof_blocks = 0 is outside 1 to 100000"),
        ] {
            let problems = check(text).unwrap_err().to_string();
            assert!(problems.contains(words), "{problems}");
        }
    }
}
