//! A copied state becomes that of a chain.

use alloy_consensus::{Header, Transaction as _};
use alloy_primitives::Bytes;
use ande_primitives::Transactions;

use super::{EvmGenesis, ExecutedReceipt, NoSenders, record::Record, senders::decode_and_recover};
use crate::state::{BlockMeta, StateError, StateImport};

/// Why a copy did not become a state.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    /// It is not the state of the block, or the record not its own.
    #[error("{0}")]
    Wrong(String),
    /// The copy is not to blame, and can be finished later.
    #[error(transparent)]
    State(StateError),
}

impl From<StateError> for ImportError {
    fn from(error: StateError) -> Self {
        match error {
            StateError::Damaged(damage) => Self::Wrong(damage.to_string()),
            other => Self::State(other),
        }
    }
}

/// Completes a state that was copied from another node. `headers` are those of the newest blocks, in
/// order; the state is that after the last one, which has these transactions, and `record` has its receipts.
///
/// # Errors
/// See [`ImportError`].
pub fn finish_import(
    genesis: &EvmGenesis,
    import: StateImport,
    headers: &[Header],
    transactions: &Transactions,
    record: Bytes,
) -> Result<(), ImportError> {
    let wrong = ImportError::Wrong;
    let receipts = Record::decode(&record).map_err(|error| wrong(error.to_string()))?;
    if headers.last() != Some(&*receipts.header) {
        return Err(wrong("its receipts belong to another block".to_owned()));
    }
    if !name_true_accounts(&receipts.receipts.receipts, transactions) {
        return Err(wrong("its receipts name other senders".to_owned()));
    }
    let blocks: Vec<_> = headers.iter().map(BlockMeta::from_header).collect();
    Ok(import.finish(genesis.meta(), &blocks, record)?)
}

/// The header covers neither senders nor addresses of new contracts.
fn name_true_accounts(receipts: &[ExecutedReceipt], transactions: &Transactions) -> bool {
    let signed = decode_and_recover(transactions, &NoSenders);
    signed.count() == receipts.len()
        && signed.iter().zip(receipts).all(|(signed, receipt)| {
            signed.as_ref().is_ok_and(|signed| {
                let sender = signed.tx.signer();
                let created = signed.tx.is_create().then(|| sender.create(signed.tx.nonce()));
                receipt.sender == sender && receipt.contract_address == created
            })
        })
}

#[cfg(test)]
mod tests {
    use alloy_consensus::{EthereumReceipt, SignableTransaction as _, TxLegacy};
    use alloy_eips::eip2718::Encodable2718 as _;
    use alloy_primitives::{Address, Signature, TxKind};

    use super::*;

    #[test]
    fn a_receipt_names_the_signer_and_the_contract_that_it_made() {
        let other = Address::repeat_byte(7);
        for to in [TxKind::Create, TxKind::Call(other)] {
            let signed =
                TxLegacy { to, ..TxLegacy::default() }.into_signed(Signature::test_signature());
            let block = Transactions::from(vec![Bytes::from(signed.encoded_2718())]);
            let is_true = |sender, contract_address| {
                let receipt = EthereumReceipt::default();
                let receipt = ExecutedReceipt { sender, receipt, gas_used: 0, contract_address };
                name_true_accounts(&[receipt], &block)
            };
            let signer = signed.recover_signer().unwrap();
            assert_eq!(is_true(signer, Some(signer.create(0))), to.is_create());
            assert_eq!(is_true(signer, None), to.is_call());
            assert!(!is_true(signer, Some(other)) && !is_true(other, None));
            assert!(!name_true_accounts(&[], &block));
        }
    }
}
