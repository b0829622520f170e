//! Finds the L1 transactions that may earn a refund, and recognizes their calls.
//!
//! The fund refunds the gas that a transaction used, so only a direct call in its shortest encoding
//! earns anything. A sender cannot raise the gas of such a call, and no table of gas figures has to
//! follow L1's forks.

use std::collections::BTreeMap;

use alloy::{
    rpc::types::Filter,
    sol_types::{SolCall, SolEvent as _},
};
use ande_contracts::{AndeAttesters, AndeBridge, AndeConsensus, AndeSequencerCoordinator};
use ande_l1::{L1Error, LogSpan};

use super::{Reading, spending::Spending};
use crate::submission::Submission;

/// A call that the fund refunds.
pub(super) enum Call {
    Batch(Box<Submission>),
    /// `freezeEpoch` or `settleDowntime`, each of which succeeds once per epoch.
    OfEpoch,
    Attest,
    Record,
}

impl Reading<'_> {
    /// Returns the transactions of a block range that emitted an event of a refunded call, in order.
    pub(super) async fn transactions(
        &self,
        first: u64,
        last: u64,
    ) -> Result<Vec<Spending>, L1Error> {
        let mut contracts = self.coordinators.all();
        contracts.extend([self.consensus, self.bridge.address]);
        contracts.extend(self.bridge.committee().map(|(verifier, _)| verifier));
        let filter = Filter::new().address(contracts).event_signature(vec![
            AndeSequencerCoordinator::BatchAccepted::SIGNATURE_HASH,
            AndeConsensus::EpochFrozen::SIGNATURE_HASH,
            AndeConsensus::DowntimeSettled::SIGNATURE_HASH,
            AndeAttesters::Attested::SIGNATURE_HASH,
            AndeBridge::Recorded::SIGNATURE_HASH,
        ]);
        self.emitters(&filter, first, last).await
    }

    /// Returns the transactions of a block range that emitted an event of `filter`, in order.
    pub(super) async fn emitters(
        &self,
        filter: &Filter,
        first: u64,
        last: u64,
    ) -> Result<Vec<Spending>, L1Error> {
        let (mut span, mut end, mut found) = (LogSpan::down_to(first), Some(last), BTreeMap::new());
        while let Some(logs) = span.back(self.client, filter, &mut end).await? {
            found.extend(logs.iter().filter_map(|log| {
                Some(((log.block_number?, log.transaction_index), log.transaction_hash?))
            }));
        }
        let mut transactions = Vec::with_capacity(found.len());
        for ((block, _), hash) in found {
            transactions.push(Spending::read(self.client, hash, block).await?);
        }
        Ok(transactions)
    }

    /// Returns the call of a transaction, if it is one that the fund refunds.
    pub(super) fn call_of(&self, transaction: &Spending) -> Option<Call> {
        let (to, input) = (transaction.to.filter(|_| !transaction.has_lists)?, &transaction.input);
        if self.coordinators.all().contains(&to) {
            let submission =
                Submission::decode(input).filter(|it| it.clone().encode() == input[..]);
            submission.map(|it| Call::Batch(Box::new(it)))
        } else if to == self.consensus {
            let is_known = is_exactly::<AndeConsensus::freezeEpochCall>(input)
                || is_exactly::<AndeConsensus::settleDowntimeCall>(input);
            is_known.then_some(Call::OfEpoch)
        } else if to == self.bridge.address {
            is_exactly::<AndeBridge::recordCall>(input).then_some(Call::Record)
        } else {
            let is_verifier = self.bridge.committee().is_some_and(|(verifier, _)| to == verifier);
            (is_verifier && is_exactly::<AndeAttesters::attestCall>(input)).then_some(Call::Attest)
        }
    }
}

/// Whether `input` is this call, without padding.
pub(super) fn is_exactly<C: SolCall>(input: &[u8]) -> bool {
    C::abi_decode(input).is_ok_and(|call| call.abi_encode() == input)
}
