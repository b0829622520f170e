//! A copied state becomes that of a chain.

use alloy_consensus::{Header, Transaction as _};
use alloy_primitives::Bytes;
use ande_primitives::Transactions;

use super::{EvmGenesis, NoSenders, chain::fault, record::Record, senders::candidates};
use crate::{
    ExecutionError,
    state::{BlockMeta, StateImport},
};

/// Completes a state that was copied from another node. `headers` are those of the newest blocks, in
/// order; the state is that after the last one, which has these transactions, and `record` has its receipts.
///
/// # Errors
/// [`ExecutionError::State`] when the copy is not the state of that block, or the record not its own.
pub fn finish_import(
    genesis: &EvmGenesis,
    import: StateImport,
    headers: &[Header],
    transactions: &Transactions,
    record: Bytes,
) -> Result<(), ExecutionError> {
    let wrong = |reason: String| ExecutionError::State(format!("the copied state: {reason}"));
    let receipts = Record::decode(&record).map_err(|error| wrong(error.to_string()))?;
    if headers.last() != Some(&*receipts.header) {
        return Err(wrong("its receipts are those of another block".to_owned()));
    }
    // The header covers neither senders nor addresses of new contracts.
    let signed = candidates(transactions, &NoSenders);
    let is_true = signed.len() == receipts.receipts.receipts.len()
        && signed.iter().zip(&receipts.receipts.receipts).all(|(signed, receipt)| {
            signed.as_ref().is_ok_and(|signed| {
                let sender = signed.tx.signer();
                let created = signed.tx.is_create().then(|| sender.create(signed.tx.nonce()));
                receipt.sender == sender && receipt.contract_address == created
            })
        });
    if !is_true {
        return Err(wrong("its receipts name other senders".to_owned()));
    }
    let blocks: Vec<_> = headers.iter().map(BlockMeta::of).collect();
    import.finish(genesis.meta(), &blocks, record).map_err(fault)
}
