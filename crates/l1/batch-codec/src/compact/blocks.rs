//! Outlines in columns. Of a header only that stands there which is not as expected.

use alloy_primitives::{Address, B256, Bytes};
use ande_primitives::{EpochSet, Header, MAX_BATCH_BLOCKS, MAX_BATCH_TRANSACTIONS, Skip};

use super::{
    MAX_BLOCKS_BYTES,
    columns::{
        Column::{Blocks, Counts, Pauses},
        Reader, Writer, take,
    },
    input::Functions,
    transaction,
};
use crate::{BatchTip, CodecError, Outline};

/// Flags: the proposer is not that of the schedule; somebody else gets the tips; the forced queue
/// has moved.
const UNSCHEDULED: u8 = 1;
const RECIPIENT: u8 = 2;
const FORCED: u8 = 4;

/// Outlines in columns, to which more can be added.
#[derive(Clone)]
pub(super) struct Written {
    out: Writer,
    functions: Functions,
    pub(super) count: usize,
    /// Of the last block.
    time: u64,
    forced: (u64, B256),
}

impl Written {
    pub(super) fn after(previous: &BatchTip) -> Self {
        let mut out = Writer::default();
        // The first column, for the count.
        out.bytes(Blocks, &[]);
        let forced = (previous.forced_up_to, previous.forced_acc);
        Self { out, functions: Functions::default(), count: 0, time: 0, forced }
    }

    pub(super) fn pack(&self) -> Result<Vec<u8>, CodecError> {
        self.out.pack(self.count as u64)
    }

    pub(super) fn push(&mut self, outline: &Outline, set: &EpochSet) {
        let Outline { header, fee_recipient, outcomes, transactions } = outline;
        let Self { out, functions, time, forced, .. } = self;
        let is_unscheduled = header.proposer != set.proposer_address(header.height, header.skip);
        let has_recipient = *fee_recipient != header.proposer;
        let has_forced =
            *forced != (header.forced_up_to, header.forced_acc) || !outcomes.is_empty();
        let flag = |is_set: bool, flag: u8| if is_set { flag } else { 0 };
        out.bytes(
            Blocks,
            &[flag(is_unscheduled, UNSCHEDULED)
                | flag(has_recipient, RECIPIENT)
                | flag(has_forced, FORCED)],
        );
        out.count(Blocks, header.skip.0.into());
        if is_unscheduled {
            out.address(Blocks, header.proposer);
        }
        if has_recipient {
            out.address(Blocks, *fee_recipient);
        }
        if has_forced {
            out.count(Blocks, header.forced_up_to.wrapping_sub(forced.0));
            out.random.extend(header.forced_acc);
            out.string(Blocks, outcomes);
        }
        out.count(Pauses, header.timestamp_ms.wrapping_sub(*time));
        out.count(Counts, transactions.len() as u64);
        for raw in transactions.iter() {
            transaction::write(out, functions, raw, header.l2_chain_id);
        }
        (*time, *forced) = (header.timestamp_ms, (header.forced_up_to, header.forced_acc));
        self.count += 1;
    }
}

pub(super) fn read(
    from: &mut Reader<'_>,
    l2_chain_id: u64,
    previous: &BatchTip,
    set: &EpochSet,
) -> Result<Vec<Outline>, CodecError> {
    let mut header = Header {
        l2_chain_id,
        era: set.era,
        epoch: set.epoch,
        height: previous.end_height,
        skip: Skip(0),
        parent_hash: B256::ZERO,
        proposer: Address::ZERO,
        timestamp_ms: 0,
        forced_up_to: previous.forced_up_to,
        forced_acc: previous.forced_acc,
        execution_hash: B256::ZERO,
    };
    let (mut blocks, mut count, mut bytes) =
        (MAX_BATCH_BLOCKS, MAX_BATCH_TRANSACTIONS, MAX_BLOCKS_BYTES);
    let (mut functions, mut outlines) = (Functions::default(), Vec::new());
    for _ in 0..spend(&mut blocks, from.count(Blocks)?)? {
        let (fee_recipient, outcomes) = advance(from, &mut header, set)?;
        let mut transactions = Vec::new();
        for _ in 0..spend(&mut count, from.count(Counts)?)? {
            let raw = transaction::read(from, &mut functions, l2_chain_id)?;
            spend(&mut bytes, raw.len())?;
            transactions.push(raw);
        }
        outlines.push(Outline {
            header: header.clone(),
            fee_recipient,
            outcomes,
            transactions: transactions.into(),
        });
    }
    Ok(outlines)
}

/// Makes a header that of the next block; returns its fee recipient and outcomes.
fn advance(
    from: &mut Reader<'_>,
    header: &mut Header,
    set: &EpochSet,
) -> Result<(Address, Bytes), CodecError> {
    let flags = from.bytes(Blocks, 1)?[0];
    header.height = header.height.next();
    header.skip = Skip(from.count(Blocks)?);
    header.proposer = match flags & UNSCHEDULED {
        0 => set.proposer_address(header.height, header.skip),
        _ => from.address(Blocks)?,
    };
    let fee_recipient =
        if flags & RECIPIENT == 0 { header.proposer } else { from.address(Blocks)? };
    let mut outcomes = Bytes::new();
    if flags & FORCED != 0 {
        header.forced_up_to = header.forced_up_to.wrapping_add(from.count(Blocks)?);
        header.forced_acc = B256::from_slice(take(&mut from.random, 32)?);
        outcomes = Bytes::copy_from_slice(from.string(Blocks)?);
    }
    header.timestamp_ms = header.timestamp_ms.wrapping_add(from.count(Pauses)?);
    Ok((fee_recipient, outcomes))
}

fn spend(left: &mut usize, amount: usize) -> Result<usize, CodecError> {
    *left = left
        .checked_sub(amount)
        .ok_or(CodecError::Columns("a count exceeds the limit of a batch"))?;
    Ok(amount)
}
