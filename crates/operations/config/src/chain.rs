//! `[chain]`: parameters of the L2 chain, which are the same on all of its nodes.

use std::{path::PathBuf, time::Duration};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    checker::Checker,
    evm::{ExecutorConfig, RawEvm},
};

/// `[chain]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawChain {
    /// Chain ID of the L2.
    pub l2_chain_id: u64,
    /// Time between blocks while there are transactions, in milliseconds.
    pub block_time_ms: u64,
    /// Maximum time between blocks while the chain is idle, in milliseconds. The alert rules assume
    /// less than one minute.
    pub heartbeat_ms: u64,
    /// Whether the chain executes transactions or only orders them.
    pub executor: ExecutorKind,
    /// Genesis file in geth's JSON format. Executor `"evm"` requires it, and executor `"none"`
    /// rejects it.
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
    /// The L2 chain ID.
    pub l2_chain_id: u64,
    /// Time between blocks under load.
    pub block_time: Duration,
    /// Maximum time between blocks on an idle chain.
    pub heartbeat: Duration,
    /// The executor and its settings.
    pub executor: ExecutorConfig,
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
                index: evm.index,
            },
            (ExecutorKind::None, None) => ExecutorConfig::None,
            (ExecutorKind::None, Some(_)) => {
                self.problem("chain.genesis cannot be used with executor \"none\"".into());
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
