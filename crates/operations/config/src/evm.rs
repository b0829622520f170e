//! `[evm]`: pruning, archive mode, state caches and the log index.

use std::path::PathBuf;

use ande_execution::state::StateOptions;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::checker::Checker;

/// `[evm]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawEvm {
    /// Pruning mode. `"full"` keeps all blocks, the receipts that `receipt_blocks` names, and the
    /// state of the last `history_blocks` blocks. `"archive"` makes an archive node, which keeps every
    /// receipt and historical state that it has. A number, at least 1024, keeps only that many recent blocks
    /// with their receipts and state. Requests for pruned blocks fail with code 4444,
    /// `pruned history unavailable`. Blocks that are not final on L1 are never pruned.
    pub history: History,
    /// Number of blocks below the head whose state can be queried. An archive node ignores this
    /// key.
    pub history_blocks: u64,
    /// Number of blocks below the head whose receipts and logs can be queried. It must be at least
    /// `history_blocks`. By default a node keeps all receipts, but a validator that starts with an
    /// empty data directory and has no execution client keeps the newest 32 GiB. Requests for pruned
    /// receipts fail with code 4444, `pruned history unavailable`. This key does not prune blocks or
    /// transactions.
    pub receipt_blocks: Option<u64>,
    /// Maximum number of recent blocks for which `eth_getProof` is fast. The state changes of these
    /// blocks stay in memory, so the node keeps fewer blocks when their changes exceed `state_mib`.
    /// For an older block, such as `finalized`, the node rebuilds the trie from the history on disk.
    pub proof_blocks: usize,
    /// Size of the cache for accounts and storage slots of the latest state, in MiB. The node uses
    /// up to the same amount again for the changes of recent blocks. It reads all other state from disk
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

/// The executor and its settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExecutorConfig {
    /// The embedded EVM.
    Evm {
        /// Genesis file.
        genesis: PathBuf,
        /// Retention and cache settings for state and receipts.
        kept: StateOptions,
        /// The number of recent blocks to retain, or `None` to retain all.
        blocks: Option<u64>,
        /// Whether to keep the index of logs and addresses.
        index: bool,
    },
    /// Order without execution.
    None,
}

impl ExecutorConfig {
    /// Returns the executor's name in the configuration and in responses.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Evm { .. } => "evm",
            Self::None => "none",
        }
    }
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
    /// Keeps all blocks.
    Full,
    /// Keeps all blocks, receipts and historical states.
    Archive,
}

/// Minimum retention. Other nodes need this many blocks to state sync from this node.
const MIN_BLOCKS: u64 = 1_024;

/// The size of the receipts that a validator keeps by default.
const VALIDATOR_RECEIPT_BYTES: u64 = 32 << 30;

impl RawEvm {
    /// Limits the size of the receipts, unless the operator has chosen how many to keep. Logs are
    /// cheap, and full disks on all validators would stop the chain.
    pub(super) fn limit_receipts(&self, executor: &mut ExecutorConfig) {
        if let ExecutorConfig::Evm { kept, .. } = executor
            && self.history == History::Named(NamedHistory::Full)
            && self.receipt_blocks.is_none()
        {
            kept.receipt_bytes = Some(VALIDATOR_RECEIPT_BYTES);
        }
    }
}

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
        let state_bytes = self.count("evm.state_mib", raw.state_mib, 16, 1 << 20) << 20;
        StateOptions {
            history_blocks,
            receipt_blocks,
            recent: self.count("evm.proof_blocks", raw.proof_blocks, 1, 100_000),
            recent_bytes: state_bytes,
            state_bytes,
            ..StateOptions::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        NodeConfig, RawConfig,
        checker::{ConfigProblems, checked},
        usable,
    };

    fn check(text: &str) -> Result<StateOptions, ConfigProblems> {
        checked(None, |checker| checker.evm(&toml::from_str(text).unwrap()))
    }

    #[test]
    fn only_a_validator_that_has_not_chosen_a_retention_limits_its_receipts() {
        let limit = |change: fn(&mut RawConfig)| {
            let mut raw = usable();
            change(&mut raw);
            match NodeConfig::check(raw, "/".as_ref(), None).unwrap().chain.executor {
                ExecutorConfig::Evm { kept, .. } => kept.receipt_bytes,
                ExecutorConfig::None => panic!("no EVM"),
            }
        };
        assert_eq!(limit(|_| ()), Some(32 << 30));
        assert_eq!(limit(|raw| (raw.keys, raw.p2p) = <_>::default()), None, "a follower");
        assert_eq!(limit(|raw| raw.evm.receipt_blocks = Some(1_000_000_000)), None);
        assert_eq!(limit(|raw| raw.evm.history = History::Named(NamedHistory::Archive)), None);
        let with_client = |raw: &mut RawConfig| {
            let section = "url = 'http://127.0.0.1:8551'\njwt_secret = 'jwt.hex'";
            raw.execution_client = Some(toml::from_str(section).unwrap());
        };
        assert_eq!(limit(with_client), None);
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
