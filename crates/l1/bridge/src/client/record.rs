//! Records a settled batch's roots on L1.

use alloy::{providers::Provider as _, sol_types::SolCall as _};
use ande_client::{send::Call, sender::Sender};
use ande_contracts::AndeBridge;
use ande_l1::RootRecord;
use eyre::{Context as _, ContextCompat as _, Result, ensure};

use super::{connection::BridgeClient, l1_bridge::L1Bridge};
use crate::collect_attestations;

impl BridgeClient {
    /// Requests the `record` call for a batch, by default for the newest settled one.
    pub async fn root_record(&self, batch: Option<u64>) -> Result<RootRecord> {
        let node = self.gate.provider().client();
        let found = node.request("ande_getBridgeRecord", Vec::from_iter(batch)).await;
        let found: Option<RootRecord> = found.wrap_err("the node cannot prepare the record")?;
        let found = found.wrap_err("the node has no such settled batch; try again later")?;
        ensure!(
            found.record.starts_with(&AndeBridge::recordCall::SELECTOR),
            "the node returned another call than `record`; use a different --node"
        );
        Ok(found)
    }

    /// Collects the attestations of a batch, and sends `attest` and `record` as far as needed.
    pub async fn record(&self, sender: &Sender, found: RootRecord) -> Result<()> {
        let bridge = L1Bridge::connect(self.l1_rpc.clone(), *self.bridge.address()).await?;
        let batch = found.batch_index;
        if bridge.ask(&AndeBridge::stateCall {}).await?.lastRecorded >= batch {
            return Ok(());
        }
        let attest = collect_attestations(&bridge.client, bridge.address, &found).await;
        let attest = attest.wrap_err_with(|| format!("batch {batch} is not attested"))?;
        let attest = attest.map(|it| Call::raw(it.verifier, it.input));
        for call in attest.into_iter().chain([Call::raw(bridge.address, found.record)]) {
            sender.send(&bridge.url, call).await?;
        }
        Ok(())
    }

    /// Returns the Unix time from which the record of a batch pays, if the batch has a record.
    pub async fn record_ready_at(&self, batch: u64) -> Result<Option<u64>> {
        Ok(self.bridge.records(batch).call().await?.first().map(|it| it.readyAt))
    }
}
