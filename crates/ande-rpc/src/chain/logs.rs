//! Logs of a block in Ethereum's JSON form.

use std::ops::Deref;

use alloy::rpc::types::{Filter, Log};
use alloy_primitives::B256;
use ande_execution::BlockReceipts;

use super::{Sealed, Timed};

/// Addresses and topics of a filter that count as one more filter.
const ALTERNATIVES_PER_WEIGHT: usize = 32;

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

    fn matches(&self, log: &alloy_primitives::Log) -> bool {
        log.topics().len() >= self.positions
            && self.matches_address(log.address)
            && self.matches_topics(log.topics())
    }
}

/// The logs of one block that match addresses and topics. Each is copied only when it is taken.
pub(crate) fn matching_logs(
    filter: &LogFilter,
    sealed: &Sealed,
    hashes: &[B256],
    receipts: &BlockReceipts,
) -> impl Iterator<Item = Timed<Log>> + Send {
    let transactions = receipts.receipts.iter().zip(hashes).zip(0..);
    let logs = transactions.flat_map(|((executed, hash), index)| {
        executed.receipt.logs.iter().map(move |log| (log, *hash, index))
    });
    logs.zip(0..).filter(|((log, ..), _)| filter.matches(log)).map(
        |((log, hash, index), log_index)| {
            sealed.timed(Log {
                inner: log.clone(),
                block_hash: Some(sealed.hash),
                block_number: Some(sealed.header.number),
                block_timestamp: Some(sealed.header.timestamp),
                transaction_hash: Some(hash),
                transaction_index: Some(index),
                log_index: Some(log_index),
                removed: false,
            })
        },
    )
}
