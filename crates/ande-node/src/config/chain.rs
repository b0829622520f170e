//! `[chain]`: the L2 chain, equal on all of its nodes.

use std::{path::PathBuf, time::Duration};

use ande_execution::state::StateOptions;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{checker::Checker, evm::RawEvm};

/// `[chain]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawChain {
    /// Chain id of the L2.
    pub l2_chain_id: u64,
    /// Time between blocks under load, milliseconds.
    pub block_time_ms: u64,
    /// Longest time without a block on an idle chain, milliseconds. The alerts expect less than a minute.
    pub heartbeat_ms: u64,
    /// Executor.
    pub executor: ExecutorKind,
    /// Genesis in geth's JSON format; for the EVM.
    pub genesis: Option<PathBuf>,
}

impl Default for RawChain {
    fn default() -> Self {
        Self {
            l2_chain_id: 6174,
            block_time_ms: 2_000,
            heartbeat_ms: 10_000,
            executor: ExecutorKind::Evm,
            genesis: None,
        }
    }
}

/// Which executor runs blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ExecutorKind {
    /// Executes transactions in the embedded EVM.
    Evm,
    /// Orders and deduplicates signed transactions without executing them.
    None,
}

/// The L2 chain.
#[derive(Clone, Debug)]
pub struct ChainConfig {
    /// Its chain id.
    pub l2_chain_id: u64,
    /// Time between blocks under load.
    pub block_time: Duration,
    /// Longest time without a block.
    pub heartbeat: Duration,
    /// What turns transactions into blocks.
    pub executor: ExecutorConfig,
}

/// What turns transactions into blocks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExecutorConfig {
    /// The embedded EVM.
    Evm {
        /// Genesis file.
        genesis: PathBuf,
        /// How much of its state and receipts is kept.
        kept: StateOptions,
        /// Newest blocks that are kept; none for all.
        blocks: Option<u64>,
    },
    /// Order without execution.
    None,
}

impl ExecutorConfig {
    /// Its name in configuration and answers.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Evm { .. } => "evm",
            Self::None => "none",
        }
    }
}

impl Checker {
    pub(super) fn chain(&mut self, raw: RawChain, evm: &RawEvm) -> ChainConfig {
        if raw.l2_chain_id == 0 {
            self.problem("chain.l2_chain_id must not be 0".into());
        }
        let executor = match (raw.executor, raw.genesis) {
            (ExecutorKind::Evm, genesis) => ExecutorConfig::Evm {
                genesis: self.required_path("chain.genesis", genesis),
                kept: self.evm(evm),
                blocks: evm.history.blocks(),
            },
            (ExecutorKind::None, None) => ExecutorConfig::None,
            (ExecutorKind::None, Some(_)) => {
                self.problem("chain.genesis has no meaning with executor \"none\"".into());
                ExecutorConfig::None
            }
        };
        ChainConfig {
            l2_chain_id: raw.l2_chain_id,
            block_time: self.millis("chain.block_time_ms", raw.block_time_ms, 50, 60_000),
            heartbeat: self.millis(
                "chain.heartbeat_ms",
                raw.heartbeat_ms,
                raw.block_time_ms,
                3_600_000,
            ),
            executor,
        }
    }
}
