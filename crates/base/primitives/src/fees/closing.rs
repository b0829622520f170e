//! The call with which a block ends (rule F4).

use alloy_consensus::{Header, Transaction as _, TxEnvelope};
use alloy_eips::eip2718::Decodable2718 as _;
use alloy_primitives::{B256, Bytes, keccak256};
use alloy_sol_types::{SolCall as _, SolValue as _};

use crate::fees::{
    AndeFees::{closeCall, settleCall},
    Closing, FUND, Report, Settlement,
};

/// Maximum number of refunds in one report.
pub const MAX_REFUNDS: usize = 64;

/// The block space that a closing call needs at most.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClosingSpace {
    /// The gas limit of the transaction.
    pub gas: u64,
    /// The size of the transaction in a block.
    pub bytes: usize,
}

impl ClosingSpace {
    /// The space of a closing call without a report.
    pub const PLAIN: Self = Self { gas: 300_000, bytes: 320 };
    /// The space of a closing call with the largest report.
    pub const WITH_REPORT: Self = Self { gas: 8_000_000, bytes: 864 + 64 * MAX_REFUNDS };

    /// Returns the space of a closing call with or without a report.
    #[must_use]
    pub const fn from_settlement(settlement: Option<&Settlement>) -> Self {
        if settlement.is_some() { Self::WITH_REPORT } else { Self::PLAIN }
    }
}

/// The arguments of a closing call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClosingCall {
    /// The sums of the block.
    pub closing: Closing,
    /// The report, if the block brings one.
    pub settlement: Option<Settlement>,
}

impl ClosingCall {
    /// Returns the input of the transaction.
    #[must_use]
    pub fn encode(self) -> Bytes {
        let Self { closing, settlement } = self;
        match settlement {
            Some(settlement) => settleCall { closing, settlement }.abi_encode().into(),
            None => closeCall { closing }.abi_encode().into(),
        }
    }

    /// Returns the closing call of a block. The sender is not recovered, so the result can be
    /// trusted only for a valid block of a time at which fees are on.
    #[must_use]
    pub fn of_block(header: &Header, transactions: &[Bytes]) -> Option<Self> {
        let last = transactions.last().filter(|_| header.beneficiary == FUND)?;
        let last = TxEnvelope::decode_2718_exact(last).ok().filter(|tx| tx.to() == Some(FUND))?;
        match settleCall::abi_decode(last.input()) {
            Ok(settleCall { closing, settlement }) => {
                Some(Self { closing, settlement: Some(settlement) })
            }
            Err(_) => {
                let closing = closeCall::abi_decode(last.input()).ok()?.closing;
                Some(Self { closing, settlement: None })
            }
        }
    }
}

/// Returns the hash by which validators compare a report.
#[must_use]
pub fn report_hash(report: &Report) -> B256 {
    keccak256(report.abi_encode())
}
