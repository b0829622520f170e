//! A transaction in gossip, which may have the [`Hint`] of its signature in front.

use alloy_primitives::Bytes;
use ande_ecdsa::Hint;
use ande_primitives::MAX_TRANSACTION_BYTES;
use ande_txpool::PooledTransaction;

/// Stands before a hint. No transaction begins with it (EIP-2718).
const MARK: u8 = 0x80;
const PREFIX: usize = 1 + Hint::BYTES;

/// With its hint, if this node has made one and both fit into a list.
pub(crate) fn join(transaction: &PooledTransaction) -> Bytes {
    let raw = transaction.raw();
    match transaction.hint() {
        Some(Hint(hint)) if PREFIX + raw.len() <= MAX_TRANSACTION_BYTES => {
            [&[MARK], &hint[..], raw].concat().into()
        }
        _ => raw.clone(),
    }
}

/// The transaction and the hint. Neither is checked.
pub(crate) fn split(entry: Bytes) -> (Bytes, Option<Hint>) {
    match entry.first_chunk::<PREFIX>() {
        Some([MARK, hint @ ..]) => (entry.slice(PREFIX..), Some(Hint(*hint))),
        _ => (entry, None),
    }
}

/// What a peer gets of a list: hints only if it takes them, and enough to be worth their bytes.
pub(super) fn for_peer(list: Vec<Bytes>, takes_hints: bool) -> Vec<Bytes> {
    let hints = list.iter().filter(|entry| entry.first() == Some(&MARK)).count();
    if takes_hints && hints >= Hint::FEWEST {
        return list;
    }
    list.into_iter().map(|entry| split(entry).0).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::network::test_support::{transaction, with_input};

    const HINT: Option<Hint> = Some(Hint([7; Hint::BYTES]));

    #[test]
    fn hints_go_only_in_long_lists_to_who_takes_them() {
        let one = transaction(1, 0).with_hint(HINT);
        let hint_in = |length, takes_hints| {
            let (raw, hint) = split(for_peer(vec![join(&one); length], takes_hints).remove(0));
            assert_eq!(raw, *one.raw());
            hint
        };
        assert_eq!(hint_in(Hint::FEWEST, true), HINT);
        assert_eq!(hint_in(Hint::FEWEST, false), None);
        assert_eq!(hint_in(Hint::FEWEST - 1, true), None);
    }

    /// The peer would refuse the whole list.
    #[test]
    fn no_hint_makes_an_entry_too_long() {
        let large = with_input(1, 0, MAX_TRANSACTION_BYTES - PREFIX).with_hint(HINT);
        assert_eq!(join(&large), *large.raw());
    }

    #[test]
    fn a_piece_of_a_hint_is_left_to_be_refused_as_a_transaction() {
        let piece = Bytes::from(vec![MARK; PREFIX - 1]);
        assert_eq!(split(piece.clone()), (piece, None));
    }
}
