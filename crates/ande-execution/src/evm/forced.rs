//! The forced entries of a block, opened for the EVM.

use alloy_primitives::Bytes;
use ande_primitives::ForcedOutcome;

use super::{
    SenderSource,
    gate::{COURIER, Courier},
    senders::Candidate,
    senders::candidates,
};
use crate::{ExecutionError, ForcedInput};

/// Forced entries: those to execute, and what is known of the others.
#[derive(Debug)]
pub(crate) struct Forced {
    /// For each entry why it is not executed; none for a candidate.
    judged: Vec<Option<ForcedOutcome>>,
    pub(crate) candidates: Vec<Candidate>,
}

impl Forced {
    pub(super) fn new(
        inputs: Vec<ForcedInput>,
        senders: &dyn SenderSource,
        mut courier: Option<Courier>,
    ) -> Result<Self, ExecutionError> {
        let mut judged = Vec::with_capacity(inputs.len());
        let mut opened = Vec::with_capacity(inputs.len());
        for input in inputs {
            let candidate = match (input, &mut courier) {
                (ForcedInput::Skipped(outcome), _) => Err(outcome),
                (ForcedInput::Message(input), Some(courier)) => Ok(courier.sign(input)?),
                (ForcedInput::Message(_), None) => Err(ForcedOutcome::Malformed),
                (ForcedInput::Transaction(raw), courier) => {
                    match candidates(&vec![raw].into(), senders).iter().next() {
                        Some(Ok(it)) if courier.is_some() && it.tx.signer() == COURIER => {
                            Err(ForcedOutcome::Refused)
                        }
                        Some(Ok(it)) => Ok(it.clone()),
                        _ => Err(ForcedOutcome::Malformed),
                    }
                }
            };
            judged.push(candidate.map(|candidate| opened.push(candidate)).err());
        }
        Ok(Self { judged, candidates: opened })
    }

    /// What became of each entry, when `executed` became of the candidates.
    pub(crate) fn extra_data(&self, executed: &[ForcedOutcome]) -> Bytes {
        let mut executed = executed.iter();
        self.judged
            .iter()
            .filter_map(|judged| judged.or_else(|| executed.next().copied()))
            .map(|outcome| outcome as u8)
            .collect()
    }

    /// The transactions that a block with this extra data begins with.
    pub(crate) fn claimed(&self, extra_data: &[u8]) -> Vec<&Bytes> {
        let mut candidates = self.candidates.iter();
        let mut claimed = Vec::new();
        for (judged, outcome) in self.judged.iter().zip(extra_data) {
            let candidate = if judged.is_none() { candidates.next() } else { None };
            if *outcome == ForcedOutcome::Included as u8 {
                claimed.extend(candidate.map(|candidate| &candidate.raw));
            }
        }
        claimed
    }
}
