//! The fee rules in block execution: the floor, the closing call and the order of reports. See
//! `docs/spec/fees.md`.

use alloy_consensus::Header;
use alloy_primitives::{Address, Bytes};
use ande_primitives::{
    fees::{
        ClosingCall, ClosingSpace, Cursor, FUND, FeeSchedule, FundState, MAX_REFUNDS, Pricing,
        Report, Settlement, Tally,
    },
    forks::Fork,
};
use revm::DatabaseRef as _;

use super::{
    EvmReader, ReadError,
    bridge_deposits::{DepositSigner, unreadable},
    chain::{Chain, Tip},
    senders::RecoveredTx,
};
use crate::{BlockTerms, ExecutionError, FeeReport};

/// The fee rules of the block after the head.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NextFees {
    /// The prices of the block.
    pub pricing: Pricing,
    /// The fund's state after the head, with the cursor at which the next report must begin.
    pub fund: FundState,
}

/// Everything that decides the closing call of one block, except for its transactions.
#[derive(Clone, Debug)]
pub(crate) struct BlockFees {
    pub(super) pricing: Pricing,
    cursor: Cursor,
    signer: DepositSigner,
    recipient: Address,
    settlement: Option<Settlement>,
}

impl BlockFees {
    pub(super) const fn new(next: &NextFees, signer: DepositSigner, recipient: Address) -> Self {
        Self {
            pricing: next.pricing,
            cursor: next.fund.cursor,
            signer,
            recipient,
            settlement: None,
        }
    }

    /// Adds a report, if it is the next one (rule F6).
    pub(super) fn with_report(
        self,
        FeeReport { report, payee, pay_to }: FeeReport,
    ) -> Result<Self, String> {
        let Report { firstBlock: first, nextBlock: next, .. } = report;
        let expected = self.cursor.next_block;
        if expected != 0 && first != expected {
            return Err(format!("the report begins at L1 block {first}, not at {expected}"));
        }
        if next <= first || report.refunds.len() > MAX_REFUNDS {
            return Err("the report has no L1 blocks, or too many refunds".into());
        }
        let params = &self.pricing.params;
        let (notice, reserve) = (params.notice as u32, params.reserve);
        // After a gap, the surplus must wait until the late reports have brought their refunds.
        let surplus_to = if report.batchCost.is_zero() { Address::ZERO } else { params.surplus_to };
        let settlement =
            Settlement { report, notice, reserve, surplusTo: surplus_to, payee, payTo: pay_to };
        Ok(Self { settlement: Some(settlement), ..self })
    }

    /// Takes over the proposer's choices from a block's closing call. Returns the number of
    /// transactions before that call. Execution then shows whether the call is the right one.
    pub(super) fn of_block(
        mut self,
        header: &Header,
        transactions: &[Bytes],
    ) -> Result<(Self, usize), String> {
        let Some(before) = transactions.len().checked_sub(1) else { return Ok((self, 0)) };
        let call = ClosingCall::of_block(header, transactions)
            .ok_or("the block does not end with a closing call")?;
        self.recipient = call.closing.recipient;
        match call.settlement {
            Some(Settlement { report, payee, payTo: pay_to, .. }) => {
                Ok((self.with_report(FeeReport { report, payee, pay_to })?, before))
            }
            None => Ok((self, before)),
        }
    }

    pub(super) const fn space(&self) -> ClosingSpace {
        ClosingSpace::from_settlement(self.settlement.as_ref())
    }

    /// Whether a block needs a closing call even without other transactions.
    pub(super) const fn has_report(&self) -> bool {
        self.settlement.is_some()
    }

    /// Signs the closing call of a block with this many deposit transactions.
    pub(super) fn close(
        &self,
        tally: &Tally,
        deposits: u64,
    ) -> Result<RecoveredTx, ExecutionError> {
        let closing = tally.closing(self.recipient);
        let input = ClosingCall { closing, settlement: self.settlement.clone() }.encode();
        self.signer.after(deposits).sign_call(FUND, self.space().gas, input)
    }
}

impl Chain {
    /// Returns the fee rules of a block after `tip`. Scheduled fees wait for Osaka and for the
    /// fund's code, so that a late deployment does not stop the chain (rule F13).
    pub(super) fn next_fees(
        &self,
        tip: &Tip,
        timestamp: u64,
    ) -> Result<Option<NextFees>, ReadError> {
        let Some(params) = self.fees.lock().at(timestamp).copied() else { return Ok(None) };
        // Does not compile with a new fork, whose gas costs may exceed the limits of `ClosingSpace`.
        let fork @ (Fork::Cancun | Fork::Prague | Fork::Osaka) = self.spec(timestamp).fork;
        let account = tip.database.basic_ref(FUND).map_err(unreadable)?;
        if fork < Fork::Osaka || account.is_none_or(|it| it.is_empty_code_hash()) {
            return Ok(None);
        }
        let fund =
            FundState::read(|slot| tip.database.storage_ref(FUND, slot)).map_err(unreadable)?;
        let pricing = Pricing::new(params, &fund, timestamp);
        Ok(Some(NextFees { pricing, fund: fund.under(&params) }))
    }
}

impl EvmReader {
    /// Returns the fees and gas limits that are scheduled so far.
    #[must_use]
    pub fn fee_schedule(&self) -> FeeSchedule {
        self.chain.fees.lock().clone()
    }

    /// Returns the fee rules of a block on the head with this timestamp, or `None` if fees are off.
    ///
    /// # Errors
    /// The state cannot be read.
    pub fn next_fees(&self, timestamp: u64) -> Result<Option<NextFees>, ReadError> {
        if self.fee_schedule().at(timestamp).is_none() {
            return Ok(None);
        }
        self.chain.next_fees(&self.chain.at_head()?, timestamp)
    }

    /// Returns the gas and the floor of a block on the head with this timestamp.
    ///
    /// # Errors
    /// The state cannot be read.
    pub fn terms(&self, timestamp: u64) -> Result<BlockTerms, ReadError> {
        let floor = self.next_fees(timestamp)?.map(|fees| fees.pricing.floor);
        let reserved = floor.map_or(0, |_| ClosingSpace::PLAIN.gas);
        Ok(BlockTerms { gas: self.gas_limit(timestamp).saturating_sub(reserved), floor })
    }
}
