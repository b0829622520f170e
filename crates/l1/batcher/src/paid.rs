//! Reads from a block what it paid the fee fund.

use alloy::{consensus::Header, rlp::decode_exact};
use alloy_primitives::Address;
use ande_primitives::{
    Block,
    fees::{Closing, ClosingCall, FUND, FeeParams},
};
use ande_util::clock::Scheduled;

/// The fee parameters by time, or `None` while fees are off.
pub type Fees = Scheduled<Option<FeeParams>>;

/// The fee rules that applied to a block, and their result.
#[derive(Clone, Debug)]
pub(crate) struct Paid {
    pub(crate) params: FeeParams,
    /// `None` for a block without transactions.
    pub(crate) closing: Option<Closing>,
}

impl Paid {
    /// Returns `None` for a block with fees off.
    pub(crate) fn from_block(fees: &Fees, block: &Block) -> Option<Self> {
        let params = fees.at_ms(block.header.timestamp_ms)?;
        let header = execution_header(block).filter(|header| header.beneficiary == FUND)?;
        let closing = ClosingCall::of_block(&header, &block.transactions).map(|call| call.closing);
        Some(Self { params, closing })
    }
}

/// Returns the account that receives the fees of a batch's forced transactions (rule R58): the one
/// that gets the tips of the last block's proposer. It is part of the batch's content, so it must
/// not depend on who posts.
pub(crate) fn fee_recipient<'a>(
    fees: &Fees,
    blocks: impl DoubleEndedIterator<Item = &'a Block>,
) -> Address {
    let mut newest_first = blocks.rev().peekable();
    let Some(&last) = newest_first.peek() else { return Address::ZERO };
    let proposer = last.header.proposer;
    if Paid::from_block(fees, last).is_none() {
        return execution_header(last).map_or(proposer, |header| header.beneficiary);
    }
    // The beneficiary is the fund, and only closing calls name the proposer's recipient.
    let own = newest_first.filter(|block| block.header.proposer == proposer);
    own.filter_map(|block| Paid::from_block(fees, block)?.closing)
        .map(|it| it.recipient)
        .next()
        .unwrap_or(proposer)
}

fn execution_header(block: &Block) -> Option<Header> {
    decode_exact(&block.execution).ok()
}
