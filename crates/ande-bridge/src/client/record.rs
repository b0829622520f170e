//! `ande bridge record`.

use alloy::{providers::Provider as _, sol_types::SolCall as _};
use ande_client::send::Call;
use ande_contracts::AndeBridge;
use ande_forks::date;
use ande_l1::{RootRecord, collect_attestations};
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use serde::Serialize;

use super::{client::BridgeClient, l1_bridge::L1Bridge, sending::SendArgs};
use crate::{
    output::Output,
    sender::{Sender, Step, describe},
};

#[derive(Debug, Args)]
#[command(
    after_help = "Collects the attesters' signatures and records the batch's roots on L1 at \
    your own cost. Validators normally do this. Every attester is also a node for --node.\n\n\
    Examples:\n  \
    ande bridge record --key my.key --node https://attester.example\n  \
    ande bridge record 1200 --dry-run"
)]
pub(super) struct RecordArgs {
    /// Index of the batch [default: the newest settled batch]
    batch: Option<u64>,
    #[command(flatten)]
    send: SendArgs,
}

#[derive(Debug, Serialize)]
struct Recorded {
    batch: u64,
    block: u64,
    /// The time from which the record pays; `None` in a dry run, or if a later batch covers it.
    ready_at: Option<u64>,
    steps: Vec<Step>,
}

impl RecordArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let (client, sender) = self.send.open().await?;
        let found = client.root_record(self.batch).await?;
        let (batch, block) = (found.batch_index, found.height);
        self.send.record(&client, &sender, found).await?;
        let steps = sender.finish().await?;
        let ready_at = client.bridge.records(batch).call().await?.first().map(|it| it.readyAt);
        output.show(&Recorded { batch, block, ready_at, steps }, |it| {
            let result = match it.ready_at {
                Some(time) => {
                    format!("batch {batch} (block {block}) is recorded, ready at {}\n", date(time))
                }
                None if it.steps.is_empty() => format!("a batch after {batch} is recorded\n"),
                None => String::new(),
            };
            describe(&it.steps) + &result
        })
    }
}

impl BridgeClient {
    /// Requests the `record` call for a batch, by default for the newest settled one.
    pub(super) async fn root_record(&self, batch: Option<u64>) -> Result<RootRecord> {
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
}

impl SendArgs {
    /// Collects the attestations of a batch, and sends `attest` and `record` as far as needed.
    pub(super) async fn record(
        &self,
        client: &BridgeClient,
        sender: &Sender,
        found: RootRecord,
    ) -> Result<()> {
        let bridge =
            L1Bridge::connect(self.endpoints.l1_rpc.clone(), *client.bridge.address()).await?;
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
}
