//! The receipts of a block, and the header fields that commit to them.
//!
//! Receipts are kept without their Bloom filters, which would take most of their memory.

use alloy_consensus::{
    Eip2718EncodableReceipt as _, EthereumReceipt, ReceiptEnvelope, TxEnvelope, TxType,
};
use alloy_evm::{
    Evm,
    eth::receipt_builder::{ReceiptBuilder, ReceiptBuilderCtx},
};
use alloy_primitives::{Address, B256, Bloom, Bytes, logs_bloom};
use alloy_trie::root::ordered_trie_root_with_encoder;

/// The receipt of a transaction with what the receipt itself does not say.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExecutedReceipt {
    /// Who signed the transaction.
    pub sender: Address,
    /// Type, status, gas so far and logs.
    pub receipt: EthereumReceipt,
    /// Gas used by this transaction alone.
    pub gas_used: u64,
    /// Address of the contract that a create transaction made. Set for failed ones too, as geth
    /// does.
    pub contract_address: Option<Address>,
}

impl ExecutedReceipt {
    /// The receipt with its bloom filter, as the receipts root commits to it.
    #[must_use]
    pub fn envelope(&self) -> ReceiptEnvelope {
        self.receipt.clone().into()
    }
}

/// Receipts of a block in the order of its transactions.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct BlockReceipts {
    /// One for each transaction.
    pub receipts: Vec<ExecutedReceipt>,
    /// What system contracts gave after the transactions (EIP-7685). Nothing acts on it; execution clients
    /// ask for it.
    pub requests: Vec<Bytes>,
}

impl BlockReceipts {
    /// See [`log_bytes`].
    pub(super) fn log_bytes(&self) -> usize {
        self.receipts.iter().map(|one| log_bytes(&one.receipt)).sum()
    }

    /// See [`root_and_bloom`].
    pub(crate) fn root_and_bloom(&self) -> (B256, Bloom) {
        root_and_bloom(self.receipts.iter().map(|one| &one.receipt))
    }
}

/// About the memory that the logs of a receipt take. Part of consensus, as their size in rule F3.
pub(super) fn log_bytes(receipt: &EthereumReceipt) -> usize {
    const EMPTY_LOG: usize = 80;
    receipt.logs.iter().map(|log| EMPTY_LOG + 32 * log.topics().len() + log.data.data.len()).sum()
}

/// Returns the `receiptsRoot` and `logsBloom` of a block with these receipts.
pub(super) fn root_and_bloom<'a>(
    receipts: impl Iterator<Item = &'a EthereumReceipt>,
) -> (B256, Bloom) {
    let receipts: Vec<_> = receipts.collect();
    let mut block_bloom = Bloom::ZERO;
    let root = ordered_trie_root_with_encoder(&receipts, |receipt, out| {
        let bloom = logs_bloom(&receipt.logs);
        block_bloom |= bloom;
        receipt.eip2718_encode_with_bloom(&bloom, out);
    });
    (root, block_bloom)
}

/// Builds receipts without Bloom filters. alloy's builder would hash all logs between one
/// transaction and the next, on the thread that executes the block.
#[derive(Clone, Copy, Debug)]
pub(super) struct WithoutBloom;

impl ReceiptBuilder for WithoutBloom {
    type Transaction = TxEnvelope;
    type Receipt = EthereumReceipt;

    fn build_receipt<E: Evm>(&self, done: ReceiptBuilderCtx<'_, TxType, E>) -> EthereumReceipt {
        EthereumReceipt {
            tx_type: done.tx_type,
            success: done.result.is_success(),
            cumulative_gas_used: done.cumulative_gas_used,
            logs: done.result.into_logs(),
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use alloy_consensus::proofs::calculate_receipt_root;
    use alloy_primitives::{Log, LogData};
    use proptest::{collection::vec, prelude::*, sample::select};

    use super::*;

    /// Receipts of every type, with and without logs.
    pub(in crate::evm) fn any_receipts() -> impl Strategy<Value = BlockReceipts> {
        let log = (any::<u8>(), vec(any::<u8>(), 0..=4), vec(any::<u8>(), 0..4));
        let log = log.prop_map(|(address, topics, data)| Log {
            address: Address::repeat_byte(address),
            data: LogData::new_unchecked(
                topics.into_iter().map(B256::repeat_byte).collect(),
                data.into(),
            ),
        });
        let types = vec![TxType::Legacy, TxType::Eip2930, TxType::Eip1559, TxType::Eip7702];
        let one = (select(types), any::<[bool; 2]>(), 0..1_000_000_u64, vec(log, 0..4));
        vec(one, 0..20).prop_map(|all| {
            let mut cumulative_gas_used = 0;
            let receipts = all.into_iter().map(|(tx_type, [success, creates], gas_used, logs)| {
                cumulative_gas_used += gas_used;
                ExecutedReceipt {
                    sender: Address::repeat_byte(1),
                    receipt: EthereumReceipt { tx_type, success, cumulative_gas_used, logs },
                    gas_used,
                    contract_address: creates.then_some(Address::repeat_byte(9)),
                }
            });
            BlockReceipts { receipts: receipts.collect(), requests: Vec::new() }
        })
    }

    proptest! {
        #[test]
        fn root_and_bloom_are_alloys(block in any_receipts()) {
            let whole: Vec<_> = block.receipts.iter().map(ExecutedReceipt::envelope).collect();
            let bloom = whole.iter().fold(Bloom::ZERO, |bloom, one| bloom | *one.logs_bloom());
            prop_assert_eq!(block.root_and_bloom(), (calculate_receipt_root(&whole), bloom));
        }
    }
}
