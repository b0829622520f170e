//! Transactions for unit tests.

use alloy::{
    consensus::{SignableTransaction as _, TxEip1559, TxEnvelope},
    eips::eip2718::Encodable2718 as _,
};
use alloy_primitives::{Address, Bytes, Signature, U256, keccak256};
use ande_txpool::{PooledTransaction, UnrecoveredTransaction};

/// Returns a transaction that is attributed to `sender`, regardless of its signature.
pub(crate) fn transaction(sender: u8, nonce: u64) -> PooledTransaction {
    with_tip(sender, nonce, 0)
}

/// Like [`transaction`], with a tip in wei.
pub(crate) fn with_tip(sender: u8, nonce: u64, tip: u128) -> PooledTransaction {
    build(sender, nonce, tip, Bytes::new())
}

/// Returns a sender's first transaction, with this many bytes of calldata.
pub(crate) fn with_data(sender: u8, bytes: usize) -> PooledTransaction {
    build(sender, 0, 0, vec![0; bytes].into())
}

fn build(sender: u8, nonce: u64, tip: u128, input: Bytes) -> PooledTransaction {
    let signature = Signature::new(U256::from(sender) + U256::ONE, U256::ONE, false);
    let tx = TxEip1559 {
        chain_id: 1,
        nonce,
        gas_limit: 60_000 + 10 * input.len() as u64,
        input,
        max_fee_per_gas: tip,
        max_priority_fee_per_gas: tip,
        to: Address::ZERO.into(),
        ..Default::default()
    };
    let raw: Bytes = TxEnvelope::from(tx.into_signed(signature)).encoded_2718().into();
    let hash = keccak256(&raw);
    let unrecovered = UnrecoveredTransaction::decode(raw, hash, 1).unwrap();
    unrecovered.with_sender(Some(Address::with_last_byte(sender))).unwrap()
}
