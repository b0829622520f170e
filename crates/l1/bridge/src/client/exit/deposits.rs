//! Finds an account's deposits that never arrived, or that their recipient rejected.

use std::collections::BTreeMap;

use alloy::{
    primitives::{Address, B256, Bytes, U256},
    rpc::types::{Filter, Log},
    sol_types::SolEvent as _,
};
use ande_client::send::Call;
use ande_contracts::{
    AndeBridge::{self, MessageSent, Sent},
    AndeExit,
};
use ande_execution::GATE;
use ande_l1::{LogSpan, decoder_limits};
use eyre::{Result, ensure};
use tokio::sync::OnceCell;

use super::{
    assets::Transfer,
    item::{Item, Kind, Status},
    report::{Progress, Report},
    rollup::SlotProof,
    search::{Payer, Search, mapping_slot},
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
        let transfer = Transfer::decode(&message, self.assets);
        let transfer = transfer.filter(|it| [it.from, it.to].contains(&self.account));
        let Some(Transfer { asset, from, to, amount }) = transfer else { return Ok(None) };
        let number = message.number;
        let waiting = mapping_slot(U256::from(number).into(), WAITING_SLOT);
        let has_arrived = number < arrived;
        if has_arrived && self.rollup.storage(GATE, waiting).await?.is_zero() {
            return Ok(None);
        }
        let is_restricted = self.bridge.capabilities.has_admin()
            && !self.bridge.client.code(from).await?.is_empty();
        if from != self.account && !is_restricted {
            return Ok(None);
        }
        let payee = if is_restricted { restricted_payee(from, to, self.payer) } else { Some(from) };
        let status = if self.bridge.read(self.exit, &AndeExit::returnedCall { number }).await? {
            Status::PaidEarlier
        } else if payee.is_none() {
            Status::Failed {
                error: format!(
                    "its sender {from} has code on L1, and may be unable to pass funds on. Exit as \
                     that sender, with its --key or with --from and --safe-batch, or with the \
                     --key of the recipient {to}"
                ),
            }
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
            to: payee.unwrap_or(from),
            amount,
            status,
        }))
    }
}

/// Returns who gets a deposit whose sender has code on L1, or `None` if the payer cannot ask for it
/// (R151).
fn restricted_payee(sender: Address, recipient: Address, payer: Payer) -> Option<Address> {
    if payer.is(sender) {
        Some(sender)
    } else {
        (payer == Payer::Key(recipient)).then_some(recipient)
    }
}

/// Rebuilds the messages of a range of blocks. `Sent` lacks the payload, which the `MessageSent`
/// event of the same transaction has, under the message's number plus one.
fn messages(logs: &[Log]) -> impl Iterator<Item = Message> {
    let mut payloads: BTreeMap<U256, Bytes> = logs
        .iter()
        .filter_map(|log| {
            MessageSent::decode_log_with_config(&log.inner, decoder_limits(&log.data().data)).ok()
        })
        .map(|event| (event.data.sendId.into(), event.data.payload))
        .collect();
    logs.iter().filter_map(|log| Sent::decode_log(&log.inner).ok()).map(move |event| {
        let Sent { number, from, to, amount, .. } = event.data;
        let payload = payloads.remove(&(U256::from(number) + U256::ONE)).unwrap_or_default();
        Message { number, from, to, amount, payload }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// R151.
    #[test]
    fn a_deposit_of_a_contract_goes_to_that_contract_or_to_the_key_of_its_recipient() {
        let [sender, recipient, other] = [1, 2, 3].map(Address::repeat_byte);
        for (payer, payee) in [
            (Payer::Contract(sender), Some(sender)),
            (Payer::Key(sender), Some(sender)),
            (Payer::Key(recipient), Some(recipient)),
            (Payer::Contract(recipient), None),
            (Payer::Key(other), None),
            (Payer::Unknown, None),
        ] {
            assert_eq!(restricted_payee(sender, recipient, payer), payee, "{payer:?}");
        }
    }
}
