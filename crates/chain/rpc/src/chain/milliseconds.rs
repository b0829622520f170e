//! Adds the block's time in milliseconds to Ethereum's JSON objects, under the names that Base uses.
//! Several blocks can have the same `timestamp`, because it counts seconds.

use std::ops::Deref;

use alloy::{
    consensus::ReceiptEnvelope,
    rpc::types::{Block, Header, Log, Transaction, TransactionReceipt},
};
use alloy_primitives::U64;
use serde::Serialize;

use super::Sealed;

pub(crate) type TimedBlock = Block<Timed<Transaction>, TimedHeader>;
pub(crate) type TimedReceipt = Timed<TransactionReceipt<ReceiptEnvelope<Timed<Log>>>>;

/// A header with `timestampMs`.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct TimedHeader {
    #[serde(flatten)]
    header: Header,
    timestamp_ms: U64,
}

/// A transaction, receipt or log with `blockTimestampMs`. A pending transaction has none.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Timed<T> {
    #[serde(flatten)]
    inner: T,
    #[serde(skip_serializing_if = "Option::is_none")]
    block_timestamp_ms: Option<U64>,
}

impl<T> Timed<T> {
    pub(crate) const fn pending(inner: T) -> Self {
        Self { inner, block_timestamp_ms: None }
    }
}

impl<T> Deref for Timed<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.inner
    }
}

impl Sealed {
    /// Adds this block's time to one of its transactions or logs.
    pub(crate) fn timed<T>(&self, inner: T) -> Timed<T> {
        Timed { inner, block_timestamp_ms: Some(U64::from(self.timestamp_ms)) }
    }

    pub(crate) fn timed_header(&self, header: Header) -> TimedHeader {
        TimedHeader { header, timestamp_ms: U64::from(self.timestamp_ms) }
    }

    pub(crate) fn timed_block(&self, block: Block) -> TimedBlock {
        block.map_header(|header| self.timed_header(header)).map_transactions(|tx| self.timed(tx))
    }

    pub(crate) fn timed_receipt(&self, receipt: TransactionReceipt) -> TimedReceipt {
        self.timed(receipt.map_inner(|inner| inner.map_logs(|log| self.timed(log))))
    }
}
