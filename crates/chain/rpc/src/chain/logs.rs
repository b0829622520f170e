//! Logs of a block in Ethereum's JSON form.

use std::ops::Deref;

use alloy::rpc::types::{Filter, Log};
use alloy_primitives::B256;
use ande_execution::ExecutedReceipt;

use super::{Sealed, Timed};
use crate::index::Query;

/// Addresses and topics of a filter that count as one more filter.
const ALTERNATIVES_PER_WEIGHT: usize = 32;
/// Size of a log in JSON without its topics and data, with the longest numbers of a real chain.
pub(crate) const LOG_JSON_BYTES: usize = 410;
/// Size of a topic in JSON.
const TOPIC_JSON_BYTES: usize = 69;

/// Returns the approximate size of a log in JSON.
pub(crate) fn json_size(log: &Log) -> usize {
    LOG_JSON_BYTES + TOPIC_JSON_BYTES * log.topics().len() + 2 * log.data().data.len()
}

/// What a client looks for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct LogFilter {
    pub(crate) filter: Filter,
    /// Least number of topics: a position that takes any topic still asks for one.
    pub(crate) positions: usize,
}

impl Deref for LogFilter {
    type Target = Filter;

    fn deref(&self) -> &Filter {
        &self.filter
    }
}

impl LogFilter {
    /// How many filters or subscriptions it counts as, by its memory.
    pub(crate) fn weight(&self) -> usize {
        let topics: usize = self.topics.iter().map(|topic| topic.len()).sum();
        1 + (self.address.len() + topics) / ALTERNATIVES_PER_WEIGHT
    }

    /// Returns the query for the transactions that may have matching logs.
    pub(crate) fn query(&self) -> Query {
        Query::logs(self.address.iter(), self.topics.iter().map(|topic| topic.iter()))
    }

    pub(super) fn matches(&self, log: &alloy_primitives::Log) -> bool {
        log.topics().len() >= self.positions
            && self.matches_address(log.address)
            && self.matches_topics(log.topics())
    }
}

impl Sealed {
    /// Returns a log of this block in Ethereum's form, given the index and hash of its transaction.
    pub(crate) fn log(
        &self,
        (index, hash): (u64, B256),
        log_index: u64,
        inner: alloy_primitives::Log,
    ) -> Log {
        Log {
            inner,
            block_hash: Some(self.hash),
            block_number: Some(self.header.number),
            block_timestamp: Some(self.header.timestamp),
            transaction_hash: Some(hash),
            transaction_index: Some(index),
            log_index: Some(log_index),
            removed: false,
        }
    }
}

/// Returns the matching logs of the transaction with this index and hash. `first_log` is the number
/// of logs in the block before the transaction.
pub(crate) fn logs_of(
    filter: &LogFilter,
    sealed: &Sealed,
    transaction: (u64, B256),
    executed: &ExecutedReceipt,
    first_log: u64,
) -> impl Iterator<Item = Timed<Log>> + Send {
    let logs = executed.receipt.logs.iter().zip(first_log..);
    logs.filter(|(log, _)| filter.matches(log))
        .map(move |(log, index)| sealed.timed(sealed.log(transaction, index, log.clone())))
}

#[cfg(test)]
mod tests {
    use alloy::consensus::Header;
    use alloy_primitives::Address;

    use super::*;

    #[test]
    fn the_estimate_of_a_log_is_slightly_above_its_json() {
        let header = Header { number: 1 << 31, timestamp: 1 << 31, ..Header::default() };
        let sealed = Sealed { hash: B256::ZERO, header, timestamp_ms: 1 << 41 };
        for (topics, data) in [(0, 0), (4, 1_000)] {
            let (topics, data) = (vec![B256::ZERO; topics], vec![0; data].into());
            let inner = alloy_primitives::Log::new_unchecked(Address::ZERO, topics, data);
            let log = sealed.timed(sealed.log((65_535, B256::ZERO), 150_000, inner));
            let json = serde_json::to_vec(&log).unwrap().len();
            assert!((json + 1..json + 20).contains(&json_size(&log)), "{json}");
        }
    }
}
