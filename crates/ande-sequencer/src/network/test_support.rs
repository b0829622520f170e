//! Transactions for unit tests.

use alloy::{
    consensus::{SignableTransaction as _, TxEip1559, TxEnvelope},
    eips::eip2718::Encodable2718 as _,
};
use alloy_primitives::{Address, Bytes, Signature, U256, keccak256};
use ande_txpool::{PooledTransaction, UnrecoveredTransaction};

/// Of this sender as far as the pool is told, whoever the signature belongs to.
pub(crate) fn transaction(sender: u8, nonce: u64) -> PooledTransaction {
    with_input(sender, nonce, 0)
}

/// The same with so many bytes of input.
pub(crate) fn with_input(sender: u8, nonce: u64, bytes: usize) -> PooledTransaction {
    let (gas_limit, input) = (60_000 + 4 * bytes as u64, vec![0; bytes].into());
    let signature = Signature::new(U256::from(sender) + U256::ONE, U256::ONE, false);
    let tx = TxEip1559 {
        chain_id: 1,
        nonce,
        gas_limit,
        to: Address::ZERO.into(),
        input,
        ..Default::default()
    };
    let raw: Bytes = TxEnvelope::from(tx.into_signed(signature)).encoded_2718().into();
    let hash = keccak256(&raw);
    let unrecovered = UnrecoveredTransaction::decode(raw, hash, 1).unwrap();
    unrecovered.by_sender(Some(Address::with_last_byte(sender))).unwrap()
}
