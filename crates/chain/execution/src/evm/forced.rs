//! Prepares the forced transactions of a block for the EVM, and records their outcomes.

use alloy_primitives::Bytes;
use ande_primitives::ForcedOutcome;

use super::{
    SenderSource,
    bridge_deposits::{COURIER, DepositSigner},
    senders::{RecoveredTx, decode_and_recover},
};
use crate::{ExecutionError, ForcedInput};

/// The forced transactions of a block: those to execute, and the reasons for skipping the others.
#[derive(Debug)]
pub(crate) struct Forced {
    /// For each item of the queue, the reason for skipping it; `None` if it is in `transactions`.
    skipped: Vec<Option<ForcedOutcome>>,
    pub(crate) transactions: Vec<RecoveredTx>,
}

impl Forced {
    pub(super) fn new(
        inputs: Vec<ForcedInput>,
        senders: &dyn SenderSource,
        mut deposit_signer: Option<DepositSigner>,
    ) -> Result<Self, ExecutionError> {
        let mut skipped = Vec::with_capacity(inputs.len());
        let mut opened = Vec::with_capacity(inputs.len());
        for input in inputs {
            let tx = match (input, &mut deposit_signer) {
                (ForcedInput::Skipped(outcome), _) => Err(outcome),
                (ForcedInput::Message(input), Some(deposit_signer)) => {
                    Ok(deposit_signer.sign(input)?)
                }
                (ForcedInput::Message(_), None) => Err(ForcedOutcome::Malformed),
                (ForcedInput::Transaction(raw), deposit_signer) => {
                    match decode_and_recover(&vec![raw].into(), senders).iter().next() {
                        Some(Ok(it)) if deposit_signer.is_some() && it.tx.signer() == COURIER => {
                            Err(ForcedOutcome::Refused)
                        }
                        Some(Ok(it)) => Ok(it.clone()),
                        _ => Err(ForcedOutcome::Malformed),
                    }
                }
            };
            skipped.push(tx.map(|tx| opened.push(tx)).err());
        }
        Ok(Self { skipped, transactions: opened })
    }

    /// Encodes the outcome of each forced transaction, given the outcomes of those that were
    /// executed.
    pub(crate) fn extra_data(&self, executed: &[ForcedOutcome]) -> Bytes {
        let mut executed = executed.iter();
        self.skipped
            .iter()
            .filter_map(|skipped| skipped.or_else(|| executed.next().copied()))
            .map(|outcome| outcome as u8)
            .collect()
    }

    /// Returns the transactions with which a block must begin, according to its extra data.
    pub(crate) fn claimed(&self, extra_data: &[u8]) -> Vec<&Bytes> {
        let mut transactions = self.transactions.iter();
        let mut claimed = Vec::new();
        for (skipped, outcome) in self.skipped.iter().zip(extra_data) {
            let tx = if skipped.is_none() { transactions.next() } else { None };
            if *outcome == ForcedOutcome::Included as u8 {
                claimed.extend(tx.map(|tx| &tx.raw));
            }
        }
        claimed
    }
}
