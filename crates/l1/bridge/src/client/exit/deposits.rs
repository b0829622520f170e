//! Finds an account's deposits that never arrived, or that their recipient rejected.

use std::collections::BTreeMap;

use alloy::{
    primitives::{B256, Bytes, U256},
    rpc::types::{Filter, Log},
    sol_types::SolEvent as _,
};
use ande_client::send::Call;
use ande_contracts::{
    AndeBridge::{self, MessageSent, Sent},
    AndeExit,
};
use ande_execution::GATE;
use ande_l1::LogSpan;
use eyre::{Result, ensure};
use tokio::sync::OnceCell;

use super::{
    assets::Transfer,
    item::{Item, Kind, Status},
    report::{Progress, Report},
    rollup::SlotProof,
    search::{Search, mapping_slot},
};
use crate::client::withdrawal_status::Message;

/// Storage slot of `AndeGate` with `arrived` in its lowest 64 bits and `undelivered` in the next.
const COUNTERS_SLOT: B256 = B256::with_last_byte(3);
/// Storage slot of the mapping `waiting` in `AndeGate`.
const WAITING_SLOT: u64 = 4;

impl Search<'_> {
    /// Searches the bridge's logs backwards, no further than L1 block `floor`.
    pub(super) async fn deposits(&self, floor: u64, report: &mut Report) -> Result<()> {
        let [arrived, undelivered, ..] =
            self.rollup.storage(GATE, COUNTERS_SLOT).await?.into_limbs();
        // Any earlier deposit may be among those that wait at the gate.
        let first = if undelivered == 0 { arrived } else { 0 };
        let wanted = first..self.bridge.ask(&AndeBridge::sentCall {}).await?;
        let mut missing = wanted.end.saturating_sub(first);
        let client = &self.bridge.client;
        let filter = Filter::new()
            .address(self.bridge.address)
            .event_signature(vec![Sent::SIGNATURE_HASH, MessageSent::SIGNATURE_HASH]);
        let (mut span, mut end) = (LogSpan::down_to(floor), Some(client.latest_number().await?));
        let (arrived_proof, mut progress) = (OnceCell::new(), Progress::new());
        while missing > 0
            && let Some(logs) = span.back_while_kept(client, &filter, &mut end).await?
        {
            progress.note(|| format!("deposits at L1 block {}", end.unwrap_or(0)));
            for message in messages(&logs).filter(|message| wanted.contains(&message.number)) {
                missing = missing.saturating_sub(1);
                let what = format!("deposit {}", message.number);
                report.add(&what, self.deposit(message, arrived, &arrived_proof).await);
            }
        }
        ensure!(
            missing == 0,
            "the logs of {missing} deposits were not found: lower --from-block, or pass an \
             --l1-rpc that keeps old logs"
        );
        Ok(())
    }

    async fn deposit(
        &self,
        message: Message,
        arrived: u64,
        arrived_proof: &OnceCell<SlotProof>,
    ) -> Result<Option<Item>> {
        let transfer = Transfer::decode(&message, self.assets).filter(|it| it.from == self.account);
        let Some(Transfer { asset, amount, .. }) = transfer else { return Ok(None) };
        let number = message.number;
        let waiting = mapping_slot(U256::from(number).into(), WAITING_SLOT);
        let has_arrived = number < arrived;
        if has_arrived && self.rollup.storage(GATE, waiting).await?.is_zero() {
            return Ok(None);
        }
        let status = if self.bridge.read(self.exit, &AndeExit::returnedCall { number }).await? {
            Status::PaidEarlier
        } else {
            let counters = || self.rollup.slot_proof(GATE, COUNTERS_SLOT);
            let call = AndeExit::exitDepositCall {
                message: message.into(),
                arrivedProof: arrived_proof.get_or_try_init(counters).await?.clone().into(),
                waitingProof: match has_arrived {
                    true => self.rollup.slot_proof(GATE, waiting).await?.into(),
                    false => SlotProof::default().into(),
                },
            };
            Status::due(self.bridge, Call::new(self.exit, &call))
        };
        Ok(Some(Item {
            kind: Kind::Deposit(number),
            asset: asset.clone(),
            to: self.account,
            amount,
            status,
        }))
    }
}

/// Rebuilds the messages of a range of blocks. `Sent` lacks the payload, which the `MessageSent`
/// event of the same transaction has, under the message's number plus one.
fn messages(logs: &[Log]) -> impl Iterator<Item = Message> {
    let mut payloads: BTreeMap<U256, Bytes> = logs
        .iter()
        .filter_map(|log| MessageSent::decode_log(&log.inner).ok())
        .map(|event| (event.data.sendId.into(), event.data.payload))
        .collect();
    logs.iter().filter_map(|log| Sent::decode_log(&log.inner).ok()).map(move |event| {
        let Sent { number, from, to, amount, .. } = event.data;
        let payload = payloads.remove(&(U256::from(number) + U256::ONE)).unwrap_or_default();
        Message { number, from, to, amount, payload }
    })
}
