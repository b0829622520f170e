//! Logs of a block in Ethereum's JSON form.

use std::ops::Deref;

use alloy::rpc::types::{Filter, Log};
use alloy_primitives::B256;
use ande_execution::BlockReceipts;

use super::Sealed;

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
    fn matches(&self, log: &alloy_primitives::Log) -> bool {
        log.topics().len() >= self.positions
            && self.matches_address(log.address)
            && self.matches_topics(log.topics())
    }
}

/// The logs of one block that match addresses and topics.
pub(crate) fn matching_logs(
    filter: &LogFilter,
    sealed: &Sealed,
    hashes: &[B256],
    receipts: &BlockReceipts,
) -> Vec<Log> {
    let mut logs = Vec::new();
    let mut log_index = 0;
    for (index, (executed, hash)) in receipts.receipts.iter().zip(hashes).enumerate() {
        for log in &executed.receipt.logs {
            if filter.matches(log) {
                logs.push(Log {
                    inner: log.clone(),
                    block_hash: Some(sealed.hash),
                    block_number: Some(sealed.header.number),
                    block_timestamp: Some(sealed.header.timestamp),
                    transaction_hash: Some(*hash),
                    transaction_index: Some(index as u64),
                    log_index: Some(log_index),
                    removed: false,
                });
            }
            log_index += 1;
        }
    }
    logs
}
