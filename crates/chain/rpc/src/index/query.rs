//! Terms, and the queries that combine them.

use std::ops::Range;

use alloy_primitives::{Address, B256};

/// The hash of something that a transaction can be searched by. A collision only adds transactions
/// that the caller then rejects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Term(pub(crate) u64);

impl Term {
    /// The transaction has a log with this topic at this position, from 0 to 3.
    pub(crate) fn topic(position: u64, topic: &B256) -> Self {
        Self::new(position, topic.as_slice())
    }

    /// The transaction has a log of this contract.
    pub(crate) fn emitter(address: &Address) -> Self {
        Self::new(4, address.as_slice())
    }

    /// The address is the transaction's sender or recipient, or the contract that it creates.
    pub(crate) fn party(address: &Address) -> Self {
        Self::new(5, address.as_slice())
    }

    /// Terms are stored, so they need a hash that is equal in every process and version.
    fn new(kind: u64, value: &[u8]) -> Self {
        Self(seahash::hash(value) ^ kind)
    }
}

/// Selects the transactions that have at least one term of every clause.
#[derive(Clone, Debug)]
pub struct Query {
    pub(crate) clauses: Vec<Vec<Term>>,
}

impl Query {
    /// Selects the transactions that may have a log with one of the `addresses` and, for each
    /// position, one of the `topics`. An empty list allows any value.
    pub fn logs<'a>(
        addresses: impl IntoIterator<Item = &'a Address>,
        topics: impl IntoIterator<Item = impl IntoIterator<Item = &'a B256>>,
    ) -> Self {
        let mut clauses: Vec<Vec<_>> = vec![addresses.into_iter().map(Term::emitter).collect()];
        for (position, topics) in (0..).zip(topics) {
            clauses.push(topics.into_iter().map(|topic| Term::topic(position, topic)).collect());
        }
        clauses.retain(|clause| !clause.is_empty());
        // The later topics tend to be the rarest terms, which end an intersection soonest.
        clauses.reverse();
        Self { clauses }
    }

    /// Selects the transactions that [involve](crate::index::involves) an address.
    #[must_use]
    pub fn address(address: &Address) -> Self {
        Self { clauses: vec![vec![Term::party(address), Term::emitter(address)]] }
    }
}

/// The order in which a search visits blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// The oldest block first.
    Ascending,
    /// The newest block first.
    Descending,
}

impl Order {
    /// Takes the item that comes first in this order.
    pub fn next<T>(self, items: &mut impl DoubleEndedIterator<Item = T>) -> Option<T> {
        match self {
            Self::Ascending => items.next(),
            Self::Descending => items.next_back(),
        }
    }

    /// Removes the numbers that come before `number` in this order.
    pub(crate) fn skip_to(self, numbers: &mut Range<u64>, number: u64) {
        match self {
            Self::Ascending => numbers.start = number,
            Self::Descending => numbers.end = number + 1,
        }
    }

    /// Removes `number` and the numbers that come before it in this order.
    pub(crate) fn skip_past(self, numbers: &mut Range<u64>, number: u64) {
        match self {
            Self::Ascending => numbers.start = number + 1,
            Self::Descending => numbers.end = number,
        }
    }
}
