//! `[evm]`: how much of the past a node keeps that executes.

use ande_execution::state::StateOptions;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::checker::Checker;

/// `[evm]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawEvm {
    /// How much of the past is kept. `"full"`: all blocks and receipts, and the states of the last
    /// `history_blocks`. `"archive"`: all states too, as far as the node has them. A number: only so many of
    /// the newest blocks, with everything that belongs to them; what is older is answered with code 4444,
    /// `pruned history unavailable`. Blocks that are not final on the settlement chain always stay.
    pub history: History,
    /// Blocks below the head whose state can be asked for.
    pub history_blocks: u64,
    /// Blocks below the head whose receipts and logs can be asked for, at least `history_blocks`;
    /// all when absent. What is older is removed as blocks come, and answered with code 4444,
    /// `pruned history unavailable`. Blocks and transactions stay.
    pub receipt_blocks: Option<u64>,
    /// Newest states for which `eth_getProof` has proofs. What their blocks wrote stays in memory, beyond
    /// `state_mib`.
    pub proof_blocks: usize,
    /// Memory for accounts and slots of the newest state, and as much for what the newest blocks
    /// changed, in MiB. The rest is read from the disk when it is used.
    pub state_mib: usize,
}

/// How much of the past is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum History {
    /// By a name.
    Named(NamedHistory),
    /// So many of the newest blocks.
    Blocks(u64),
}

impl History {
    /// Newest blocks that are kept; none for all.
    pub(super) const fn blocks(self) -> Option<u64> {
        match self {
            Self::Named(_) => None,
            Self::Blocks(blocks) => Some(blocks),
        }
    }
}

/// A name for how much is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum NamedHistory {
    /// All blocks and receipts.
    Full,
    /// All states too.
    Archive,
}

/// Other nodes need so many blocks to begin with the state of this one.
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
        }
    }
}

impl Checker {
    pub(super) fn evm(&mut self, raw: &RawEvm) -> StateOptions {
        if let Some(receipt_blocks) = raw.receipt_blocks {
            self.not_above(
                ("evm.history_blocks", raw.history_blocks),
                ("evm.receipt_blocks", receipt_blocks),
                "a state is read with the record of its block",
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
    use crate::config::checker::{ConfigProblems, checked};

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
