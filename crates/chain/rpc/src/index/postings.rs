//! Sorted lists of transactions: their encoding on disk, and their intersection.

use crate::index::error::IndexError;

/// Maximum number of blocks in a group. It is part of the format.
pub(crate) const GROUP_BLOCKS: u64 = 64;

/// A transaction, as its block number times 2^16 plus its index in the block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Position(u64);

const _: () = assert!(ande_primitives::MAX_BLOCK_TRANSACTIONS <= 1 << u16::BITS);

impl Position {
    pub(crate) fn new(block: u64, transaction: u16) -> Self {
        Self(block << u16::BITS | u64::from(transaction))
    }

    pub(crate) const fn block(self) -> u64 {
        self.0 >> u16::BITS
    }

    pub(crate) const fn transaction(self) -> u16 {
        self.0 as u16
    }

    /// The lowest position that the group with this last block can have.
    fn base(group: u64) -> Self {
        Self::new(group.saturating_sub(GROUP_BLOCKS - 1), 0)
    }
}

/// Appends ascending positions of a group to `out`, each as the varint of its distance from the
/// previous position.
pub(crate) fn encode(group: u64, positions: impl Iterator<Item = Position>, out: &mut Vec<u8>) {
    let (mut previous, mut buffer) = (Position::base(group), unsigned_varint::encode::u64_buffer());
    for position in positions {
        out.extend_from_slice(unsigned_varint::encode::u64(position.0 - previous.0, &mut buffer));
        previous = position;
    }
}

/// Appends the positions that [`encode`] wrote to `out`.
pub(crate) fn decode(
    group: u64,
    mut bytes: &[u8],
    out: &mut Vec<Position>,
) -> Result<(), IndexError> {
    let mut position = Position::base(group);
    while !bytes.is_empty() {
        let (distance, rest) = unsigned_varint::decode::u32(bytes)
            .map_err(|_| IndexError::Damaged("postings cannot be decoded"))?;
        position.0 += u64::from(distance);
        out.push(position);
        bytes = rest;
    }
    Ok(())
}

/// Returns the positions that are in every list, ascending. A list may be unsorted. No further list
/// is computed once the result is empty.
pub(crate) fn intersect<E>(
    lists: impl Iterator<Item = Result<Vec<Position>, E>>,
) -> Result<Vec<Position>, E> {
    let mut common: Option<Vec<Position>> = None;
    for list in lists {
        let mut list = list?;
        // A list consists of one sorted run for each term, which the stable sort only merges.
        list.sort();
        match &mut common {
            Some(common) => common.retain(|position| list.binary_search(position).is_ok()),
            None => {
                list.dedup();
                common = Some(list);
            }
        }
        if common.as_ref().is_some_and(Vec::is_empty) {
            break;
        }
    }
    Ok(common.unwrap_or_default())
}
