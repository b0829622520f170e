//! Raises a base fee of zero, which a chain keeps from the time when its gas was free.
//!
//! Tools such as Hardhat Ignition take a base fee of zero for free gas, and offer no tip. Under
//! EIP-1559 only a block that is more than half full raises it, and it never returns to zero.

use std::time::Duration;

use alloy::{
    consensus::{SignableTransaction as _, TxEip1559},
    eips::{BlockId, Encodable2718 as _, eip7825::MAX_TX_GAS_LIMIT_OSAKA},
    primitives::{Bytes, TxKind, U256},
    providers::{DynProvider, Provider as _},
    rpc::types::Header,
    signers::{SignerSync as _, local::PrivateKeySigner},
};
use eyre::{ContextCompat as _, Result, ensure};

use crate::{amount::format_tokens, text::note, wait::wait_until};

/// The opcode `INVALID`, which uses all gas without any work.
const USE_ALL_GAS: [u8; 1] = [0xfe];
const RECEIPT_TIMEOUT: Duration = Duration::from_mins(2);

async fn latest_header(rollup: &DynProvider) -> Result<Header> {
    let block = rollup.get_block(BlockId::latest()).await?;
    Ok(block.wrap_err("the node has no latest block")?.header)
}

/// Returns whether the base fee of the next block is zero.
pub(crate) async fn is_zero(rollup: &DynProvider) -> Result<bool> {
    let history = rollup.get_fee_history(1, alloy::eips::BlockNumberOrTag::Latest, &[]).await?;
    Ok(history.next_block_base_fee().unwrap_or_default() == 0)
}

/// Fills more than half of one block with transactions of `key` that do nothing.
///
/// # Errors
/// The account cannot pay for that gas, or the transactions did not end up in one block.
pub(crate) async fn raise(
    rollup: &DynProvider,
    chain_id: u64,
    key: &PrivateKeySigner,
) -> Result<()> {
    let gas = latest_header(rollup).await?.gas_limit / 2 + 1;
    let count = gas.div_ceil(MAX_TX_GAS_LIMIT_OSAKA);
    let gas_limit = gas.div_ceil(count);
    let tip = rollup.get_max_priority_fee_per_gas().await?;
    let cost = U256::from(tip + 1) * U256::from(gas_limit * count);
    let (address, ether) = (key.address(), format_tokens(cost));
    ensure!(
        rollup.get_balance(address).await? >= cost,
        "half a block of gas costs {ether} ether; deposit that much to {address} first"
    );
    note(&format!("using {gas} gas in {count} transactions, for {ether} ether"));

    let first = rollup.get_transaction_count(address).pending().await?;
    // The lowest nonce goes last, so that all transactions become executable at once.
    for nonce in (first..first + count).rev() {
        let transaction = TxEip1559 {
            chain_id,
            nonce,
            gas_limit,
            max_fee_per_gas: tip + 1,
            max_priority_fee_per_gas: tip,
            to: TxKind::Create,
            input: Bytes::from_static(&USE_ALL_GAS),
            ..TxEip1559::default()
        };
        let signature = key.sign_hash_sync(&transaction.signature_hash())?;
        let raw = transaction.into_signed(signature).encoded_2718();
        drop(rollup.send_raw_transaction(&raw).await?);
    }
    wait_until("a block includes the transactions", RECEIPT_TIMEOUT, async || {
        Ok((rollup.get_transaction_count(address).await? >= first + count).then_some(()))
    })
    .await?;
    ensure!(
        !is_zero(rollup).await?,
        "the base fee is still zero, because the proposers spread the transactions over several \
         blocks; run this command again"
    );
    Ok(())
}
