//! Reads single receipts and logs of a stored [`record`](super::record) without decoding the rest.

use alloy_consensus::Header;
use alloy_primitives::{Address, B256, Bytes, keccak256};
use alloy_rlp::Decodable as _;

use super::{
    EvmReader, ExecutedReceipt, ReadError,
    chain::{Chain, read_error},
    record::{RecordError, StoredReceipt, VERSION},
};

/// The header and receipts of a block in their stored form.
///
/// The state database has verified their checksum. Unlike [`EvmReader::receipts`], reading them
/// does not recompute the receipts root.
#[derive(Clone, Debug, Default)]
pub struct StoredReceipts {
    number: u64,
    /// The RLP of the header.
    header: Bytes,
    /// The RLP of each receipt, concatenated.
    receipts: Bytes,
}

impl EvmReader {
    /// Returns the stored receipts of a block after the genesis.
    ///
    /// # Errors
    /// The block is unknown, or its record is pruned or damaged.
    pub fn stored_receipts(&self, number: u64) -> Result<StoredReceipts, ReadError> {
        self.chain.stored_receipts(number)
    }
}

impl Chain {
    pub(super) fn stored_receipts(&self, number: u64) -> Result<StoredReceipts, ReadError> {
        self.check_known(number)?;
        let record = self.store.receipts(number).map_err(|error| read_error(number, error))?;
        let missing = || ReadError::State(format!("the record of block {number} is missing"));
        StoredReceipts::new(number, &record.ok_or_else(missing)?).map_err(damaged(number))
    }
}

impl StoredReceipts {
    pub(super) fn new(number: u64, record: &Bytes) -> Result<Self, RecordError> {
        let Some((&VERSION, mut rest)) = record.split_first() else {
            return Err(RecordError::Version(record.first().copied()));
        };
        let mut fields = list(&mut rest)?;
        let header = record.slice_ref(whole_list(&mut fields)?.0);
        Ok(Self { number, header, receipts: record.slice_ref(list(&mut fields)?) })
    }

    /// Returns the block's hash and header.
    ///
    /// # Errors
    /// The record is damaged.
    pub fn header(&self) -> Result<(B256, Header), ReadError> {
        let header = Header::decode(&mut self.header.as_ref()).map_err(damaged(self.number))?;
        Ok((keccak256(&self.header), header))
    }

    /// Iterates over the receipts in the order of the transactions. An error ends the iteration.
    pub fn iter(&self) -> impl Iterator<Item = Result<ReceiptView<'_>, ReadError>> {
        let (mut rest, mut before) = (self.receipts.as_ref(), Totals::default());
        std::iter::from_fn(move || {
            if rest.is_empty() {
                return None;
            }
            let view = ReceiptView::read(self.number, &mut rest, &mut before);
            if view.is_err() {
                rest = &[];
            }
            Some(view.map_err(damaged(self.number)))
        })
    }

    /// Iterates over the receipts of these transactions, whose indexes must ascend.
    pub fn select(
        &self,
        indexes: impl IntoIterator<Item = u16>,
    ) -> impl Iterator<Item = Result<(u16, ReceiptView<'_>), ReadError>> {
        let mut all = self.iter().zip(0..=u16::MAX);
        indexes.into_iter().map(move |index| {
            match all.find(|(view, at)| view.is_err() || *at == index) {
                Some((view, _)) => Ok((index, view?)),
                None => {
                    let (index, problem) = (index.into(), "it is missing");
                    Err(damaged(self.number)(RecordError::Receipt { index, problem }))
                }
            }
        })
    }
}

/// [`StoredReceipts`] with the position of each receipt, so that reading one takes a time that
/// depends only on its own size.
#[derive(Debug, Default)]
pub struct IndexedReceipts {
    stored: StoredReceipts,
    /// The offset of each receipt in the stored bytes, with the sums over the earlier ones.
    positions: Vec<(usize, Totals)>,
    log_count: u64,
}

impl IndexedReceipts {
    /// Finds the position of each receipt.
    ///
    /// # Errors
    /// The record is damaged.
    pub fn new(stored: StoredReceipts) -> Result<Self, ReadError> {
        let (mut positions, mut totals) = (Vec::new(), Totals::default());
        let mut rest = stored.receipts.as_ref();
        while !rest.is_empty() {
            positions.push((stored.receipts.len() - rest.len(), totals));
            ReceiptView::read(stored.number, &mut rest, &mut totals)
                .map_err(damaged(stored.number))?;
        }
        Ok(Self { stored, positions, log_count: totals.logs })
    }

    /// Returns the number of logs in the block.
    #[must_use]
    pub const fn log_count(&self) -> u64 {
        self.log_count
    }

    /// Returns the receipt of the transaction with this index.
    ///
    /// # Errors
    /// The record is damaged, or lacks the receipt.
    pub fn get(&self, index: usize) -> Result<ReceiptView<'_>, ReadError> {
        let number = self.stored.number;
        let missing = || damaged(number)(RecordError::Receipt { index, problem: "it is missing" });
        let &(offset, mut totals) = self.positions.get(index).ok_or_else(missing)?;
        ReceiptView::read(number, &mut &self.stored.receipts[offset..], &mut totals)
            .map_err(damaged(number))
    }

    /// See [`StoredReceipts::iter`].
    pub fn iter(&self) -> impl Iterator<Item = Result<ReceiptView<'_>, ReadError>> {
        self.stored.iter()
    }

    /// Returns the memory that the receipts take, in bytes.
    #[must_use]
    pub fn size(&self) -> usize {
        let positions = self.positions.capacity() * size_of::<(usize, Totals)>();
        self.stored.header.len() + self.stored.receipts.len() + positions
    }
}

/// The sums over the earlier receipts of a block.
#[derive(Clone, Copy, Debug, Default)]
struct Totals {
    receipts: usize,
    logs: u64,
    gas: u64,
}

/// One receipt of [`StoredReceipts`], whose logs are not decoded yet.
#[derive(Clone, Copy, Debug)]
pub struct ReceiptView<'a> {
    /// The signer of the transaction.
    pub sender: Address,
    /// See [`ExecutedReceipt::contract_address`].
    pub contract_address: Option<Address>,
    /// The gas that this transaction used.
    pub gas_used: u64,
    number: u64,
    before: Totals,
    /// The RLP of the whole receipt.
    encoded: &'a [u8],
    /// The RLP of each log, concatenated.
    logs: &'a [u8],
}

impl<'a> ReceiptView<'a> {
    /// Reads the fields of a [`StoredReceipt`], and adds the receipt to `totals`.
    fn read(number: u64, rest: &mut &'a [u8], totals: &mut Totals) -> alloy_rlp::Result<Self> {
        let before = *totals;
        let (encoded, mut fields) = whole_list(rest)?;
        let (_kind, _success) = (string(&mut fields)?, string(&mut fields)?);
        totals.gas = u64::decode(&mut fields)?;
        let sender = Address::decode(&mut fields)?;
        let contract_address = string(&mut fields)?.try_into().ok();
        let logs = list(&mut fields)?;
        let mut uncounted = logs;
        while !uncounted.is_empty() {
            list(&mut uncounted)?;
            totals.logs += 1;
        }
        totals.receipts += 1;
        let gas_used = totals.gas.saturating_sub(before.gas);
        Ok(Self { sender, contract_address, gas_used, number, before, encoded, logs })
    }

    /// Returns the size of the stored receipt, in bytes.
    #[must_use]
    pub const fn size(&self) -> usize {
        self.encoded.len()
    }

    /// Whether the transaction has emitted a log.
    #[must_use]
    pub const fn has_logs(&self) -> bool {
        !self.logs.is_empty()
    }

    /// Returns the index in the block of the receipt's first log.
    #[must_use]
    pub const fn first_log(&self) -> u64 {
        self.before.logs
    }

    /// Calls `visit` with the address and topics of each log, without allocating.
    ///
    /// # Errors
    /// The record is damaged.
    pub fn for_each_log(&self, mut visit: impl FnMut(&Address, &[B256])) -> Result<(), ReadError> {
        let mut logs = self.logs;
        let mut visit_all = || {
            while !logs.is_empty() {
                let mut fields = list(&mut logs)?;
                let (address, mut encoded) = (Address::decode(&mut fields)?, list(&mut fields)?);
                let (mut topics, mut count) = ([B256::ZERO; 4], 0);
                while !encoded.is_empty() && count < topics.len() {
                    topics[count] = B256::decode(&mut encoded)?;
                    count += 1;
                }
                visit(&address, &topics[..count]);
            }
            Ok::<_, alloy_rlp::Error>(())
        };
        visit_all().map_err(damaged(self.number))
    }

    /// Decodes the whole receipt.
    ///
    /// # Errors
    /// The record is damaged.
    pub fn decode(&self) -> Result<ExecutedReceipt, ReadError> {
        let stored = StoredReceipt::decode(&mut { self.encoded }).map_err(damaged(self.number))?;
        let index = self.before.receipts;
        let receipt = stored.read(self.before.gas);
        receipt.map_err(|problem| damaged(self.number)(RecordError::Receipt { index, problem }))
    }
}

/// Takes an RLP string and returns its payload.
fn string<'a>(rest: &mut &'a [u8]) -> alloy_rlp::Result<&'a [u8]> {
    alloy_rlp::Header::decode_bytes(rest, false)
}

/// Takes an RLP list and returns its payload.
fn list<'a>(rest: &mut &'a [u8]) -> alloy_rlp::Result<&'a [u8]> {
    alloy_rlp::Header::decode_bytes(rest, true)
}

/// Takes an RLP list, and returns its whole encoding and its payload.
fn whole_list<'a>(rest: &mut &'a [u8]) -> alloy_rlp::Result<(&'a [u8], &'a [u8])> {
    let start = *rest;
    let payload = list(rest)?;
    Ok((&start[..start.len() - rest.len()], payload))
}

fn damaged<E: Into<RecordError>>(number: u64) -> impl Fn(E) -> ReadError {
    move |error| {
        ReadError::State(format!("the record of block {number} is damaged: {}", error.into()))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use proptest::prelude::*;

    use super::{
        super::{receipts::tests::any_receipts, record::Record},
        *,
    };

    proptest! {
        #[test]
        fn views_show_what_was_encoded(mut block in any_receipts(), has_requests: bool) {
            block.requests.extend(has_requests.then_some(Bytes::from_static(&[1, 2])));
            let header = Header { number: 7, ..Header::default() };
            let record = Record { header: Arc::new(header.clone()), receipts: Arc::new(block) };
            let stored = StoredReceipts::new(7, &record.encode()).unwrap();
            prop_assert_eq!(stored.header().unwrap(), (header.hash_slow(), header));
            prop_assert_eq!(stored.iter().count(), record.receipts.receipts.len());
            let mut first_log = 0;
            let indexed = IndexedReceipts::new(stored.clone()).unwrap();
            prop_assert!(indexed.get(record.receipts.receipts.len()).is_err());
            for (index, expected) in record.receipts.receipts.iter().enumerate() {
                let (view, mut logs) = (indexed.get(index).unwrap(), Vec::new());
                prop_assert_eq!(view.gas_used, expected.gas_used);
                prop_assert_eq!(&view.decode().unwrap(), expected);
                prop_assert_eq!(view.sender, expected.sender);
                prop_assert_eq!(view.contract_address, expected.contract_address);
                prop_assert_eq!(view.first_log(), first_log);
                view.for_each_log(|address, topics| logs.push((*address, topics.to_vec()))).unwrap();
                let all = expected.receipt.logs.iter().map(|log| (log.address, log.topics().to_vec()));
                prop_assert_eq!(&logs, &all.collect::<Vec<_>>());
                prop_assert_eq!(view.has_logs(), !logs.is_empty());
                first_log += logs.len() as u64;
            }
            prop_assert_eq!(indexed.log_count(), first_log);
            for (selected, index) in stored.select([1, 4]).zip([1, 4]) {
                let found = selected.and_then(|(_, view)| view.decode()).ok();
                prop_assert_eq!(found.as_ref(), record.receipts.receipts.get(index));
            }
        }
    }
}
