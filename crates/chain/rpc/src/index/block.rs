//! Extracts what the index keeps of a block.

use alloy_primitives::{Address, B256};
use ande_execution::{ReadError, ReceiptView, StoredReceipts};
use ande_primitives::Block;
use fjall::Slice;

use crate::index::{error::IndexError, postings::Position, query::Term};

/// Size of a transaction's index and hash in a [`BlockSummary`].
const ENTRY_BYTES: usize = 2 + 32;

/// A block in the form in which the index holds it in memory.
#[derive(Debug)]
pub(crate) struct IndexedBlock {
    pub(crate) number: u64,
    /// The hash of the consensus header, which covers the era and the execution header.
    pub(crate) hash: B256,
    /// Sorted and without duplicates.
    pub(crate) postings: Vec<(Term, Position)>,
    pub(crate) summary: BlockSummary,
}

impl IndexedBlock {
    pub(crate) fn new(block: &Block, receipts: &StoredReceipts) -> Result<Self, IndexError> {
        let number = block.height().0;
        let (mut postings, mut with_logs) = (Vec::new(), Vec::new());
        let mut receipts = receipts.iter();
        for (index, raw) in (0..=u16::MAX).zip(&block.transactions) {
            let receipt = receipts.next().ok_or(IndexError::Mismatch(number))??;
            let mut add = |term| postings.push((term, Position::new(number, index)));
            parties(raw, receipt.sender, receipt.contract_address)
                .for_each(|address| add(Term::party(&address)));
            receipt.for_each_log(|address, topics| {
                add(Term::emitter(address));
                (0..).zip(topics).for_each(|(position, topic)| add(Term::topic(position, topic)));
            })?;
            if receipt.has_logs() {
                with_logs.push((index, block.transactions.hashes()[usize::from(index)]));
            }
        }
        if receipts.next().is_some() {
            return Err(IndexError::Mismatch(number));
        }
        postings.sort_unstable();
        postings.dedup();
        let summary = BlockSummary::new(block.header.timestamp_ms, &with_logs);
        Ok(Self { number, hash: block.hash(), postings, summary })
    }

    /// Returns the transactions that have a term.
    pub(crate) fn positions(&self, term: Term) -> impl Iterator<Item = Position> {
        let start = self.postings.partition_point(|(other, _)| *other < term);
        let postings = self.postings[start..].iter().take_while(move |(other, _)| *other == term);
        postings.map(|(_, position)| *position)
    }
}

/// The fields of a block's logs that the stored receipts lack. It spares a log query from reading the
/// whole block for a few transaction hashes.
#[derive(Clone, Debug)]
pub struct BlockSummary(pub(crate) Slice);

impl BlockSummary {
    /// Encodes the time, followed by the index and hash of each transaction with logs, ascending.
    pub(crate) fn new(timestamp_ms: u64, with_logs: &[(u16, B256)]) -> Self {
        let mut bytes = Vec::with_capacity(8 + with_logs.len() * ENTRY_BYTES);
        bytes.extend_from_slice(&timestamp_ms.to_be_bytes());
        for (index, hash) in with_logs {
            bytes.extend_from_slice(&index.to_be_bytes());
            bytes.extend_from_slice(hash.as_slice());
        }
        Self(bytes.into())
    }

    /// Returns the time of the block in milliseconds since 1970.
    #[must_use]
    pub fn timestamp_ms(&self) -> u64 {
        self.0.first_chunk().copied().map_or(0, u64::from_be_bytes)
    }

    /// Returns the hash of a transaction, or `None` if the transaction has no logs.
    #[must_use]
    pub fn transaction_hash(&self, index: u16) -> Option<B256> {
        let (entries, _) = self.0.get(8..)?.as_chunks::<ENTRY_BYTES>();
        let found = entries.binary_search_by_key(&index, |it| u16::from_be_bytes([it[0], it[1]]));
        entries[found.ok()?].last_chunk().map(B256::from)
    }
}

/// Whether an address sent or received the signed transaction `raw`, was created by it, or emitted
/// one of its logs.
///
/// # Errors
/// The stored receipt is damaged.
pub fn involves(
    address: &Address,
    raw: &[u8],
    receipt: &ReceiptView<'_>,
) -> Result<bool, ReadError> {
    let mut is_involved =
        parties(raw, receipt.sender, receipt.contract_address).any(|party| party == *address);
    receipt.for_each_log(|emitter, _| is_involved |= emitter == address)?;
    Ok(is_involved)
}

fn parties(raw: &[u8], sender: Address, created: Option<Address>) -> impl Iterator<Item = Address> {
    [Some(sender), created.or_else(|| recipient(raw))].into_iter().flatten()
}

/// Reads the field `to` of a signed transaction without decoding its other fields.
fn recipient(raw: &[u8]) -> Option<Address> {
    let (mut list, fields_before) = match raw {
        [alloy_rlp::EMPTY_LIST_CODE..=u8::MAX, ..] => (raw, 3),
        // EIP-2930 adds the chain ID, and all later types have two fee fields.
        [1, list @ ..] => (list, 4),
        [_, list @ ..] => (list, 5),
        [] => return None,
    };
    let mut fields = alloy_rlp::Header::decode_bytes(&mut list, true).ok()?;
    let mut next = || alloy_rlp::Header::decode_bytes(&mut fields, false).ok();
    for _ in 0..fields_before {
        next()?;
    }
    next()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use alloy_consensus::{
        SignableTransaction as _, Transaction as _, TxEip1559, TxEip2930, TxEip7702, TxEnvelope,
        TxLegacy,
    };
    use alloy_eips::Encodable2718 as _;
    use alloy_primitives::{Signature, TxKind};

    use super::*;

    #[test]
    fn the_recipient_of_every_transaction_type_is_found() {
        let (address, signature) = (Address::repeat_byte(7), Signature::test_signature());
        for (to, nonce) in
            [(TxKind::Call(address), 5), (address.into(), 1 << 40), (TxKind::Create, 0)]
        {
            let all: [TxEnvelope; 4] = [
                TxLegacy { to, nonce, ..Default::default() }.into_signed(signature).into(),
                TxEip2930 { to, nonce, ..Default::default() }.into_signed(signature).into(),
                TxEip1559 { to, nonce, ..Default::default() }.into_signed(signature).into(),
                TxEip7702 { to: address, ..Default::default() }.into_signed(signature).into(),
            ];
            for transaction in all {
                assert_eq!(recipient(&transaction.encoded_2718()), transaction.to());
            }
        }
    }
}
