//! The parent state and the rules of a block on the head, before the block runs.

use alloy_consensus::Header;
use ande_primitives::{Transactions, fees::FUND};

use super::{
    ReadError,
    block::{Environment, Outcome, next_header},
    bridge_deposits::DepositSigner,
    chain::{Chain, Tip},
    fees::BlockFees,
    senders::RecoveredTx,
    spec::Spec,
};
use crate::Attributes;

/// A block on the head before its execution.
pub(super) struct NewBlock {
    pub(super) parent: Tip,
    pub(super) spec: Spec,
    pub(super) deposit_signer: Option<DepositSigner>,
    pub(super) fees: Option<BlockFees>,
    /// The header, with everything that is known before execution.
    pub(super) header: Header,
}

impl NewBlock {
    /// Prepares a block with the rules of `spec` on `parent`.
    pub(super) fn on(
        chain: &Chain,
        parent: Tip,
        spec: Spec,
        attributes: &Attributes,
    ) -> Result<Self, ReadError> {
        let root = chain.message_root(&parent.database)?;
        let mut header = next_header(spec, &parent.header, root, attributes);
        let deposit_signer = chain.deposit_signer(&parent)?;
        let fees = chain.next_fees(&parent, header.timestamp)?.zip(deposit_signer);
        let fees = fees.map(|(fees, signer)| BlockFees::new(&fees, signer, header.beneficiary));
        if fees.is_some() {
            header.beneficiary = FUND;
        }
        Ok(Self { parent, spec, deposit_signer, fees, header })
    }

    pub(super) const fn environment(&self) -> Environment<'_> {
        let Self { parent, spec, fees, header, .. } = self;
        Environment { database: &parent.database, spec: *spec, header, fees: fees.as_ref() }
    }

    /// Takes over the proposer's choices from the closing call of a finished block. Returns the
    /// number of transactions before that call.
    pub(super) fn follow_closing(&mut self, transactions: &Transactions) -> Result<usize, String> {
        let Some(fees) = self.fees.take() else { return Ok(transactions.len()) };
        let (fees, before) = fees.of_block(&self.header, transactions)?;
        self.fees = Some(fees);
        Ok(before)
    }

    /// Checks the transactions of the bridge system account after execution. `closing` holds the
    /// block's closing call, if it has one, and `all` the transactions before it.
    pub(super) fn check_system_calls(
        &self,
        (all, closing): (&[&RecoveredTx], &[&RecoveredTx]),
        forced: usize,
        outcome: &Outcome,
    ) -> Result<(), String> {
        if closing.first().map(|it| it.hash) != outcome.closing.as_ref().map(|it| it.hash) {
            return Err("the closing call does not follow from the block's transactions".into());
        }
        self.deposit_signer.map_or(Ok(()), |signer| {
            signer.check(all, forced, &outcome.changes, outcome.closing.is_some())
        })
    }
}
