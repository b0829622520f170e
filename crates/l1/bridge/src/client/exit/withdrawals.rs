//! Finds the unclaimed withdrawals from or to an account.

use alloy::primitives::B256;
use ande_client::send::Call;
use ande_contracts::{AndeBridge, AndeExit, AndeGate};
use ande_execution::GATE;
use eyre::{Result, ensure};
use futures::{StreamExt as _, stream};
use tokio::sync::OnceCell;

use super::{
    assets::Transfer,
    item::{Item, Kind, Status},
    report::{Progress, Report},
    rollup::{FROM_L1, Rollup, SlotProof},
    search::Search,
};
use crate::client::withdrawal_status::Message;

/// Storage slot of the message root in `AndeGate`.
const ROOT_SLOT: B256 = B256::with_last_byte(1);
/// Number of messages that are requested at the same time.
const CONCURRENT_REQUESTS: usize = 4;

impl Search<'_> {
    /// Reads every message of the exit state, because a token withdrawal names its accounts only in
    /// the payload.
    pub(super) async fn withdrawals(&self, report: &mut Report) -> Result<()> {
        if matches!(self.rollup, Rollup::Empty) {
            return Ok(());
        }
        let sent = self.rollup.ask_gate(&AndeGate::sentCall {}).await?;
        let mut messages = stream::iter(0..sent)
            .map(async |number| (number, self.rollup.withdrawal(number).await))
            .buffered(CONCURRENT_REQUESTS);
        let (root_proof, mut progress, mut unknown) = (OnceCell::new(), Progress::new(), 0);
        while let Some((number, message)) = messages.next().await {
            progress.note(|| format!("withdrawal {number} of {sent}"));
            match message? {
                Some(message) => {
                    let found = self.withdrawal(message, &root_proof).await;
                    report.add(&format!("withdrawal {number}"), found);
                }
                None => {
                    unknown +=
                        u64::from(!self.bridge.ask(&AndeBridge::claimedCall { number }).await?);
                }
            }
        }
        ensure!(
            unknown == 0,
            "the node lacks the receipts of {unknown} unclaimed withdrawals. If one may be yours, \
             use another node, or {FROM_L1}"
        );
        Ok(())
    }

    async fn withdrawal(
        &self,
        message: Message,
        root_proof: &OnceCell<SlotProof>,
    ) -> Result<Option<Item>> {
        let transfer = Transfer::decode(&message, self.assets);
        let Some(Transfer { asset, to, amount, .. }) =
            transfer.filter(|it| [it.from, it.to].contains(&self.account))
        else {
            return Ok(None);
        };
        if self.bridge.ask(&AndeBridge::claimedLeafCall { leaf: message.leaf() }).await? {
            return Ok(None);
        }
        let number = message.number;
        let call = AndeExit::exitMessageCall {
            message: message.into(),
            // In the exit state this height covers all messages, including those of the last block.
            proof: self.rollup.ask_gate(&AndeGate::proveCall { number, height: u64::MAX }).await?,
            rootProof: root_proof
                .get_or_try_init(|| self.rollup.slot_proof(GATE, ROOT_SLOT))
                .await?
                .clone()
                .into(),
        };
        let status = Status::due(self.bridge, Call::new(self.exit, &call));
        Ok(Some(Item { kind: Kind::Withdrawal(number), asset: asset.clone(), to, amount, status }))
    }
}
