//! Audits bridge deposits: compares the messages in the forced queue on L1 with those that arrived
//! at the gate contract on L2. This module does not deliver deposits.
//!
//! Both sides compute the same hash chain over the messages, so a single forged deposit makes the
//! hashes differ permanently.

use std::time::{Duration, Instant};

use alloy_primitives::{Address, B256, keccak256};
use ande_contracts::AndeGate;
use ande_execution::EvmReader;
use ande_l1::{Coordinators, FORCED_PAGE, L1Config, L1Reader, read_forced};
use ande_primitives::{ForcedPosition, ForcedTransaction};
use ande_store::Store;
use serde::Serialize;

use crate::error::BridgeError;

/// Time after which the audit moves on to a newer L1 block, because endpoints keep the state of a
/// block for only a few minutes.
const PAGE_TIMEOUT: Duration = Duration::from_secs(10);

/// A digest of the first messages of the bridge.
#[derive(Clone, Copy, Debug, Default)]
pub struct Deposits {
    /// The number of messages.
    pub count: u64,
    /// The gate's `arrivedHash` after these messages.
    pub hash: B256,
}

impl Deposits {
    /// Adds the bridge's messages among the next entries of the forced queue.
    pub(crate) fn extend(&mut self, bridge: Address, entries: &[ForcedTransaction]) {
        for entry in entries.iter().filter(|entry| entry.sender == bridge) {
            self.hash = keccak256([self.hash, keccak256(&entry.raw)].concat());
            self.count += 1;
        }
    }

    /// Reads from the gate contract which messages have arrived up to a block.
    ///
    /// # Errors
    /// The state cannot be read.
    pub fn arrived(evm: &EvmReader, height: u64) -> Result<Self, BridgeError> {
        let count = evm.ask_gate(height, &AndeGate::arrivedCall {})?;
        Ok(Self { count, hash: evm.ask_gate(height, &AndeGate::arrivedHashCall {})? })
    }
}

/// The result of a deposit audit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct DepositCheck {
    /// The number of bridge messages among the queue entries that the blocks consumed.
    pub queued: u64,
    /// Whether exactly these messages have arrived on the rollup.
    pub agree: bool,
}

/// Compares the deposits that `arrived` up to the last stored block with the forced queue on L1.
/// `on_progress` receives the number of entries read and their total.
///
/// # Errors
/// L1 or the database cannot be read.
pub async fn audit_deposits(
    config: &L1Config,
    reader: &L1Reader,
    store: &Store,
    bridge: Address,
    arrived: Deposits,
    mut on_progress: impl FnMut(u64, u64),
) -> Result<DepositCheck, BridgeError> {
    let consumed = store.tip().await?.map_or(0, |last| last.block.header.forced_up_to);
    let client = reader.client().by_majority();
    let mut coordinators = Coordinators::stored(store, config.coordinator).await?;
    let (mut read, mut queued) = (ForcedPosition::default(), Deposits::default());
    while read.up_to < consumed {
        let block = reader.final_block().await?;
        coordinators = coordinators.at(&client, config.consensus, &block).await?;
        let page = read.up_to..consumed.min(read.up_to + FORCED_PAGE);
        let deadline = Instant::now() + PAGE_TIMEOUT;
        let page = read_forced(&client, &coordinators, page, read.acc, &block, deadline).await?;
        queued.extend(bridge, &page);
        read.up_to += page.len() as u64;
        read.acc = page.last().map_or(read.acc, |entry| entry.acc);
        on_progress(read.up_to, consumed);
    }
    Ok(DepositCheck { queued: queued.count, agree: arrived.hash == queued.hash })
}
