//! A block's header and receipts as the state keeps them.

use std::sync::Arc;

use alloy_consensus::{EthereumReceipt, Header, TxType};
use alloy_eips::eip7685::EMPTY_REQUESTS_HASH;
use alloy_primitives::{Address, Bytes, Log};
use alloy_rlp::{Decodable as _, RlpDecodable, RlpEncodable};
use ande_primitives::MAX_BLOCK_TRANSACTIONS;

use super::{BlockReceipts, ExecutedReceipt};
use crate::header::requests_hash;

/// Version in front of every record.
pub(super) const VERSION: u8 = 1;

/// Bytes that are no record of a block.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum RecordError {
    #[error("version {0:?} is unknown")]
    Version(Option<u8>),
    #[error("{0}")]
    Rlp(#[from] alloy_rlp::Error),
    #[error("receipt {index}: {problem}")]
    Receipt { index: usize, problem: &'static str },
    #[error("{0} of the header does not match the receipts")]
    Header(&'static str),
}

/// What is kept of an executed block besides its state changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Record {
    pub(crate) header: Arc<Header>,
    pub(crate) receipts: Arc<BlockReceipts>,
}

#[derive(RlpEncodable, RlpDecodable)]
#[rlp(trailing)]
struct Stored {
    header: Header,
    receipts: Vec<StoredReceipt>,
    /// Absent without any, as in all records from before Prague.
    requests: Option<Vec<Bytes>>,
}

/// [`ReceiptView`](super::ReceiptView) also reads these fields, in this order.
#[derive(RlpEncodable, RlpDecodable)]
pub(super) struct StoredReceipt {
    kind: u8,
    success: bool,
    cumulative_gas_used: u64,
    sender: Address,
    /// Empty, or 20 bytes.
    contract: Bytes,
    logs: Vec<Log>,
}

impl Record {
    /// The canonical bytes: a version byte and an RLP list. Bloom filters and the gas of single
    /// transactions follow from the rest and are left out.
    pub(crate) fn encode(&self) -> Bytes {
        let receipts = self.receipts.receipts.iter().map(|one| StoredReceipt {
            kind: one.receipt.tx_type as u8,
            success: one.receipt.success,
            cumulative_gas_used: one.receipt.cumulative_gas_used,
            sender: one.sender,
            contract: one
                .contract_address
                .map(|address| Bytes::copy_from_slice(address.as_slice()))
                .unwrap_or_default(),
            logs: one.receipt.logs.clone(),
        });
        let requests = Some(self.receipts.requests.clone()).filter(|it| !it.is_empty());
        let stored =
            Stored { header: (*self.header).clone(), receipts: receipts.collect(), requests };
        let mut bytes = vec![VERSION];
        alloy_rlp::Encodable::encode(&stored, &mut bytes);
        bytes.into()
    }

    /// Reads a record and checks that the header commits to the receipts.
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, RecordError> {
        let Some((&VERSION, mut rest)) = bytes.split_first() else {
            return Err(RecordError::Version(bytes.first().copied()));
        };
        let stored = Stored::decode(&mut rest)?;
        if !rest.is_empty() {
            return Err(alloy_rlp::Error::UnexpectedLength.into());
        }
        if stored.receipts.len() > MAX_BLOCK_TRANSACTIONS {
            return Err(RecordError::Header("the number of transactions"));
        }
        let mut gas_before = 0;
        let mut receipts = Vec::with_capacity(stored.receipts.len());
        for (index, one) in stored.receipts.into_iter().enumerate() {
            let gas_after = one.cumulative_gas_used;
            let receipt =
                one.read(gas_before).map_err(|problem| RecordError::Receipt { index, problem })?;
            gas_before = gas_after;
            receipts.push(receipt);
        }
        let receipts = BlockReceipts { receipts, requests: stored.requests.unwrap_or_default() };
        let header = stored.header;
        if header.gas_used != gas_before {
            return Err(RecordError::Header("gasUsed"));
        }
        let (root, bloom) = receipts.root_and_bloom();
        if header.logs_bloom != bloom {
            return Err(RecordError::Header("logsBloom"));
        }
        if header.receipts_root != root {
            return Err(RecordError::Header("receiptsRoot"));
        }
        if header.requests_hash.unwrap_or(EMPTY_REQUESTS_HASH) != requests_hash(&receipts.requests)
        {
            return Err(RecordError::Header("requestsHash"));
        }
        Ok(Self { header: Arc::new(header), receipts: Arc::new(receipts) })
    }
}

impl StoredReceipt {
    pub(super) fn read(self, gas_before: u64) -> Result<ExecutedReceipt, &'static str> {
        let gas_used = self
            .cumulative_gas_used
            .checked_sub(gas_before)
            .ok_or("the cumulative gas decreases")?;
        let contract_address = match self.contract.len() {
            0 => None,
            20 => Some(Address::from_slice(&self.contract)),
            _ => return Err("the contract's address has a wrong length"),
        };
        if self.logs.iter().any(|log| log.topics().len() > 4) {
            return Err("a log with more than 4 topics");
        }
        let tx_type = TxType::try_from(self.kind).ok().filter(|kind| !kind.is_eip4844());
        let receipt = EthereumReceipt {
            tx_type: tx_type.ok_or("a transaction type that the chain does not have")?,
            success: self.success,
            cumulative_gas_used: self.cumulative_gas_used,
            logs: self.logs,
        };
        Ok(ExecutedReceipt { sender: self.sender, receipt, gas_used, contract_address })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use proptest::prelude::*;

    use super::{super::receipts::tests::any_receipts, *};

    fn record(receipts: BlockReceipts) -> Record {
        let gas_used = receipts.receipts.iter().map(|one| one.gas_used).sum();
        let (receipts_root, logs_bloom) = receipts.root_and_bloom();
        let header = Header { gas_used, logs_bloom, receipts_root, ..Header::default() };
        Record { header: Arc::new(header), receipts: Arc::new(receipts) }
    }

    /// Of one transaction.
    fn single(success: bool, gas_used: u64, logs: usize) -> Record {
        let logs = vec![Log::default(); logs];
        let (tx_type, cumulative_gas_used) = (TxType::Legacy, gas_used);
        let receipt = EthereumReceipt { tx_type, success, cumulative_gas_used, logs };
        let one =
            ExecutedReceipt { sender: Address::ZERO, receipt, gas_used, contract_address: None };
        record(BlockReceipts { receipts: vec![one], requests: Vec::new() })
    }

    #[test]
    fn records_of_other_versions_and_without_bytes_are_refused() {
        assert_eq!(Record::decode(&[]), Err(RecordError::Version(None)));
        assert_eq!(Record::decode(&[2, 0xc0]), Err(RecordError::Version(Some(2))));
        let mut long = single(true, 21_000, 1).encode().to_vec();
        long.push(0);
        assert!(matches!(Record::decode(&long), Err(RecordError::Rlp(_))));
    }

    #[test]
    fn receipts_that_the_header_does_not_commit_to_are_refused() {
        let good = single(true, 21_000, 1);
        for (other, field) in [
            (single(false, 21_000, 1), "receiptsRoot"),
            (single(true, 30_000, 1), "gasUsed"),
            (record(BlockReceipts::default()), "gasUsed"),
            (single(true, 21_000, 0), "logsBloom"),
        ] {
            let mixed = Record { header: good.header.clone(), receipts: other.receipts };
            assert_eq!(Record::decode(&mixed.encode()), Err(RecordError::Header(field)));
        }
    }

    proptest! {
        #[test]
        fn records_survive(receipts in any_receipts()) {
            let record = record(receipts);
            let bytes = record.encode();
            prop_assert_eq!(Record::decode(&bytes).unwrap(), record);
        }

        #[test]
        fn damaged_records_are_refused_or_are_another_canonical_record(
            receipts in any_receipts(),
            at in any::<prop::sample::Index>(),
            bit in 0..8u8,
            cut in any::<prop::sample::Index>(),
        ) {
            let bytes = record(receipts).encode().to_vec();
            prop_assert!(Record::decode(&bytes[..cut.index(bytes.len())]).is_err());
            let mut changed = bytes;
            let at = at.index(changed.len());
            changed[at] ^= 1 << bit;
            if let Ok(decoded) = Record::decode(&changed) {
                prop_assert_eq!(decoded.encode().to_vec(), changed);
            }
        }
    }
}
