//! Messages of the bridge: those that the forced queue has, and those that have arrived at the gate.
//!
//! Both ends make the same hash of them. Hashes that differ once differ for ever.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use alloy_primitives::{Address, B256, keccak256};
use ande_contracts::AndeGate;
use ande_execution::{CallError, EvmReader, ExecutionError};
use ande_l1::{Coordinators, FORCED_PAGE, L1Reader, read_forced};
use ande_primitives::{ForcedPosition, ForcedTransaction};
use ande_sequencer::SenderCache;
use ande_store::Store;
use serde::Serialize;

use crate::{
    config::NodeConfig,
    error::NodeError,
    execution::{self, Genesis},
};

/// Time after which entries are read at a newer block: endpoints keep the state of one for some minutes.
const AT_ONE_BLOCK: Duration = Duration::from_secs(10);

/// The first messages of the bridge.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Deposits {
    pub(crate) count: u64,
    /// The gate's `arrivedHash` after them.
    pub(crate) hash: B256,
}

impl Deposits {
    /// Adds those among the next entries of the queue.
    pub(crate) fn extend(&mut self, bridge: Address, entries: &[ForcedTransaction]) {
        for entry in entries.iter().filter(|entry| entry.sender == bridge) {
            self.hash = keccak256([self.hash, keccak256(&entry.raw)].concat());
            self.count += 1;
        }
    }

    /// What has arrived up to the last block of a data directory that no node uses.
    pub(crate) async fn arrived(config: &NodeConfig, store: &Store) -> Result<Self, NodeError> {
        let (height, senders) = (store.latest().0, Arc::new(SenderCache::new()));
        let execution =
            execution::open(Genesis::read(config)?, None, config, store, senders).await?;
        let ask = |evm: EvmReader| -> Result<_, CallError> {
            let count = evm.ask_gate(height, &AndeGate::arrivedCall {})?;
            Ok(Self { count, hash: evm.ask_gate(height, &AndeGate::arrivedHashCall {})? })
        };
        let asked = execution.reader().map_or(Ok(Self::default()), ask);
        execution.close().await;
        Ok(asked.map_err(|error| ExecutionError::State(error.to_string()))?)
    }
}

/// The deposits of a chain beside those of the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct DepositCheck {
    /// Messages of the bridge among the entries that the blocks consumed.
    pub queued: u64,
    /// Whether just these have arrived on the rollup.
    pub agree: bool,
}

/// Holds what has arrived in a data directory that no node uses against the queue of the settlement chain; none for a
/// chain without a bridge. `told` hears how many entries are read, and of how many.
pub(crate) async fn check_deposits(
    config: &NodeConfig,
    reader: &L1Reader,
    store: &Store,
    mut told: impl FnMut(u64, u64),
) -> Result<Option<DepositCheck>, NodeError> {
    let Some(bridge) = Genesis::read(config)?.bridge() else { return Ok(None) };
    let arrived = Deposits::arrived(config, store).await?;
    let consumed = store.tip().await?.map_or(0, |last| last.block.header.forced_up_to);
    let client = reader.client().by_majority();
    let mut coordinators = Coordinators::stored(store, config.l1.coordinator).await?;
    let (mut read, mut queued) = (ForcedPosition::default(), Deposits::default());
    while read.up_to < consumed {
        let block = reader.final_block().await?;
        coordinators = coordinators.at(&client, config.l1.consensus, &block).await?;
        let page = read.up_to..consumed.min(read.up_to + FORCED_PAGE);
        let deadline = Instant::now() + AT_ONE_BLOCK;
        let page = read_forced(&client, &coordinators, page, read.acc, &block, deadline).await?;
        queued.extend(bridge, &page);
        read.up_to += page.len() as u64;
        read.acc = page.last().map_or(read.acc, |entry| entry.acc);
        told(read.up_to, consumed);
    }
    Ok(Some(DepositCheck { queued: queued.count, agree: arrived.hash == queued.hash }))
}
