//! Holds pruning back at the exit state: the state after the block of the bridge's last ready record.
//! If the bridge ends, holders prove their funds against that state.
//!
//! The exit state only moves forward, and every record that is not ready yet lies after it, so one
//! height protects them all. That height is stored, because a node must protect it from its first
//! block on, even while L1 is unreachable.

use std::time::Duration;

use alloy::eips::BlockId;
use alloy_primitives::Address;
use ande_config::NodeConfig;
use ande_contracts::AndeBridge::exitStateCall;
use ande_execution::EvmReader;
use ande_l1::{BridgeCapabilities, L1Config, L1Error, L1Reader, LimitedBridge::hasMovedCall};
use ande_primitives::{Height, with_causes};
use ande_store::{Store, StoreError};
use tokio::time::Instant;
use tracing::warn;

use crate::{error::BridgeError, withdrawals::store_before};

/// Key of the height from which states are kept. All messages of earlier blocks are stored.
const KEPT_HEIGHT: &str = "exit_height";
/// Key of the number of the first message that is not stored.
const NEXT_MESSAGE: &str = "next_withdrawal";
/// The exit height of a bridge that has no exit.
const NO_EXIT: u64 = u64::MAX;
/// Interval between two reads of the exit state on L1.
const READ_INTERVAL: Duration = Duration::from_secs(60);

/// Decides which states and blocks may be pruned, and releases them.
#[derive(Debug)]
pub struct ExitRetention {
    store: Store,
    evm: EvmReader,
    /// `None` while the chain does not settle.
    l1: Option<L1Config>,
    /// The exit height at the last successful read of L1.
    exit: Option<u64>,
    read_at: Option<Instant>,
}

impl ExitRetention {
    /// Prepares the retention for a node's open databases.
    #[must_use]
    pub fn new(config: &NodeConfig, store: Store, evm: EvmReader) -> Self {
        let l1 = config.settles().then(|| config.l1.clone());
        Self { store, evm, l1, exit: None, read_at: None }
    }

    /// Releases the states and receipts before both the block `settled` and the exit state. Returns
    /// the first block that must be kept. While L1 cannot be read, the last known exit state stays.
    ///
    /// # Errors
    /// A database cannot be used. Nothing is released then.
    pub async fn advance(&mut self, settled: Height) -> Result<Height, BridgeError> {
        self.read_if_due().await;
        let mut kept = exit_height_to_keep(&self.store, &self.evm, self.l1.is_some()).await?;
        let below = self.exit.unwrap_or(kept.0).min(settled.0).min(self.evm.head().number);
        // A withdrawal can be claimed without an exit too, and its proof needs the message.
        if self.evm.bridge().is_some() {
            self.store_messages(below).await?;
        }
        if let Some(exit) = self.exit {
            let height = if exit == NO_EXIT { NO_EXIT } else { below };
            if height != kept.0 {
                self.store.put_meta(KEPT_HEIGHT, &height.to_be_bytes()).await?;
                kept = Height(height);
            }
        }
        let kept = kept.min(settled);
        self.evm.keep_from(kept.0);
        Ok(kept)
    }

    /// Stores the messages of the blocks before `below`.
    async fn store_messages(&self, below: u64) -> Result<(), BridgeError> {
        let first = stored_number(&self.store, NEXT_MESSAGE).await?.unwrap_or(0);
        let next = store_before(&self.store, &self.evm, first, below).await?;
        if next != first {
            self.store.put_meta(NEXT_MESSAGE, &next.to_be_bytes()).await?;
        }
        Ok(())
    }

    async fn read_if_due(&mut self) {
        let (Some(l1), Some(link)) = (&self.l1, self.evm.bridge()) else { return };
        if self.exit == Some(NO_EXIT) || self.read_at.is_some_and(|at| at.elapsed() < READ_INTERVAL)
        {
            return;
        }
        match read_exit_height(l1, link.bridge).await {
            Ok(height) => self.exit = Some(height),
            Err(error) => warn!(
                error = with_causes(&error),
                "cannot read the bridge's exit state; pruning waits at the last known one"
            ),
        }
        self.read_at = Some(Instant::now());
    }
}

/// Returns the stored height from which a node keeps its states for exits. A node that has never
/// read the bridge keeps everything, unless its chain does not settle.
///
/// # Errors
/// The database cannot be read.
pub async fn exit_height_to_keep(
    store: &Store,
    evm: &EvmReader,
    settles: bool,
) -> Result<Height, StoreError> {
    if evm.bridge().is_none() {
        return Ok(Height(NO_EXIT));
    }
    let unread = if settles { 0 } else { NO_EXIT };
    Ok(Height(stored_number(store, KEPT_HEIGHT).await?.unwrap_or(unread)))
}

async fn stored_number(store: &Store, key: &str) -> Result<Option<u64>, StoreError> {
    Ok(store.meta(key).await?.and_then(|bytes| bytes.try_into().ok()).map(u64::from_be_bytes))
}

/// Reads the exit height at the final L1 block, so that no reorg can move it back.
async fn read_exit_height(l1: &L1Config, bridge: Address) -> Result<u64, L1Error> {
    let reader = L1Reader::connect(l1.clone())?;
    let at = BlockId::hash(reader.final_block().await?.hash);
    let client = reader.client().by_majority();
    let capabilities = BridgeCapabilities::read(&client, bridge, at).await?;
    if !capabilities.has_exit()
        || (!capabilities.has_admin() && client.call(bridge, &hasMovedCall {}, at).await?)
    {
        return Ok(NO_EXIT);
    }
    Ok(client.call(bridge, &exitStateCall {}, at).await?.height)
}
