//! The guardian's strike, which stops records and deposits until the guardian lifts it.

use alloy::primitives::Address;
use ande_client::{send::Call, sender::Sender, text::note};
use ande_contracts::{AndeBridge, AndeConsensus};
use ande_primitives::forks::date;
use eyre::{Result, ensure};
use serde::Serialize;

use super::l1_bridge::L1Bridge;

/// A record whose delay has not passed.
#[derive(Debug, Serialize)]
pub struct UnreadyRecord {
    /// The index of the record's batch.
    pub batch: u64,
    /// The last rollup block of that batch.
    pub block: u64,
    /// The Unix time from which the record pays, and no strike removes it.
    pub ready_at: u64,
}

/// The guardian's calls to a bridge. They need only L1.
#[derive(Debug)]
pub struct Guardian<'a> {
    bridge: &'a L1Bridge,
    sender: &'a Sender,
}

impl<'a> Guardian<'a> {
    /// Checks that the bridge has a strike that holds, and that the sender is its guardian.
    pub async fn new(bridge: &'a L1Bridge, sender: &'a Sender) -> Result<Self> {
        ensure!(
            bridge.capabilities.has_admin(),
            "the bridge at {} has a pause instead of a strike that holds; follow its section in \
             docs/chain-owners/bridge-incident.md",
            bridge.address
        );
        let consensus = bridge.ask(&AndeBridge::stateCall {}).await?.consensus;
        let guardian: Address = bridge.read(consensus, &AndeConsensus::guardianCall {}).await?;
        ensure!(!guardian.is_zero(), "the chain has no guardian; its owner must name one");
        ensure!(
            sender.address().is_none_or(|account| account == guardian),
            "only the guardian {guardian} may do this: pass its --key, or for a Safe --from \
             {guardian} --safe-batch FILE"
        );
        Ok(Self { bridge, sender })
    }

    /// Returns the Unix time of the strike that holds.
    pub async fn struck_at(&self) -> Result<Option<u64>> {
        Ok(Some(self.bridge.ask(&AndeBridge::struckAtCall {}).await?).filter(|time| *time != 0))
    }

    /// Strikes the records from a batch on. Returns the newest 256 of those that were not ready just
    /// before the strike, oldest first.
    pub async fn strike(&self, from_batch: u64) -> Result<Vec<UnreadyRecord>> {
        let Self { bridge, sender } = self;
        let newest = bridge.ask(&AndeBridge::stateCall {}).await?.lastRecorded;
        let records = bridge.ask(&AndeBridge::recordsCall { batchIndex: newest }).await?;
        let now = bridge.client.latest_block().await?.timestamp;
        let mut removed = Vec::new();
        for record in records.into_iter().rev() {
            let (batch, ready_at) = (record.batchIndex.to(), record.readyAt);
            if batch >= from_batch && ready_at > now {
                removed.push(UnreadyRecord { batch, block: record.height, ready_at });
            } else if batch >= from_batch && from_batch != 0 {
                note(&format!(
                    "the record of batch {batch} has been ready since {}, so it stays and pays",
                    date(ready_at)
                ));
            }
        }
        let call = Call::new(bridge.address, &AndeBridge::strikeCall { batchIndex: from_batch });
        sender.send(&bridge.url, call).await?;
        Ok(removed)
    }

    /// Lifts the strike, if one holds.
    pub async fn lift(&self) -> Result<()> {
        if self.struck_at().await?.is_some() {
            let call = Call::new(self.bridge.address, &AndeBridge::liftCall {});
            self.sender.send(&self.bridge.url, call).await?;
        }
        Ok(())
    }
}
