//! Finds and proves the L1 recipient that an account had named in the gate.

use alloy::primitives::Address;
use ande_client::send::Call;
use ande_contracts::AndeExit;
use ande_execution::GATE;
use eyre::Result;
use serde::Serialize;

use super::{
    item::Status,
    search::{Search, mapping_slot},
};

/// Storage slot of the mapping `exitRecipient` in `AndeGate`.
const RECIPIENTS_SLOT: u64 = 7;

/// The L1 account that receives a holder's balances.
#[derive(Debug, Serialize)]
pub struct Recipient {
    /// The recipient on L1.
    pub address: Address,
    /// The state of the transaction that shows the recipient to the exit contract.
    pub proof: Status,
}

impl Search<'_> {
    /// Returns the recipient that the account had named in the exit state.
    pub(super) async fn recipient(&self) -> Result<Option<Recipient>> {
        if !self.bridge.capabilities.has_admin() {
            return Ok(None);
        }
        let account = self.account;
        let slot = mapping_slot(account.into_word(), RECIPIENTS_SLOT);
        let address = Address::from_word(self.rollup.storage(GATE, slot).await?.into());
        if address.is_zero() {
            return Ok(None);
        }
        let proven = self.bridge.read(self.exit, &AndeExit::recipientOfCall { account }).await?;
        let proof = if proven == address {
            Status::PaidEarlier
        } else {
            let proof = self.rollup.slot_proof(GATE, slot).await?.into();
            let call = AndeExit::proveRecipientCall { account, proof };
            Status::due(self.bridge, Call::new(self.exit, &call))
        };
        Ok(Some(Recipient { address, proof }))
    }
}
