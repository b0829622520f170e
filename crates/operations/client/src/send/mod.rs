//! Sends contract calls, prints them as `cast` commands, or writes them as a Safe batch.
//!
//! A command describes each call once, as a [`Call`].

mod call;
pub mod safe_batch;

use alloy::{
    contract::Error as CallError,
    eips::BlockId,
    providers::{DynProvider, Provider as _, ProviderBuilder, SendableTx},
    rpc::types::TransactionReceipt,
    signers::local::PrivateKeySigner,
};
use ande_contracts::Reverted;
use ande_l1::{L1Block, spare_gas};
use eyre::{Report, Result, bail, ensure};

pub use self::call::{Call, quoted};
use crate::pending_transaction::PendingTransaction;

/// Maximum number of nonces tried. A node that posts batches with the same key may take a nonce
/// first.
const MAX_NONCE_ATTEMPTS: usize = 10;

/// Sends a transaction and waits for its inclusion.
///
/// # Errors
/// The simulation reverts, in which case nothing was sent, or sending fails.
pub async fn send(
    chain: &DynProvider,
    call: &Call,
    payer: &PrivateKeySigner,
) -> Result<TransactionReceipt> {
    let (chain, mut request) = (chain.root(), call.request(payer.address()));
    // Simulate first, so that a revert costs nothing and comes with its reason.
    chain.call(request.clone()).await.map_err(|error| refused(error.into()))?;
    if request.gas.is_none() {
        let latest = chain.get_block(BlockId::latest()).await?;
        let spare = spare_gas(latest.is_some_and(|block| L1Block::from(block).is_amsterdam));
        let estimate = chain.estimate_gas(request.clone()).await;
        let estimate = estimate.map_err(|error| refused(error.into()))?;
        request.gas = Some(estimate.saturating_add(spare).saturating_add(call.extra_gas));
    }
    let wallet = ProviderBuilder::default()
        .with_gas_estimation()
        .with_simple_nonce_management()
        .fetch_chain_id()
        .wallet(payer.clone())
        .connect_provider(chain.clone());
    for _ in 0..MAX_NONCE_ATTEMPTS {
        let filled = wallet.fill(request.clone()).await;
        let SendableTx::Envelope(transaction) = filled.map_err(|error| refused(error.into()))?
        else {
            bail!("the transaction cannot be signed");
        };
        let pending = PendingTransaction { chain, from: payer.address(), transaction };
        let Some(receipt) = pending.send().await? else { continue };
        let hash = receipt.transaction_hash;
        ensure!(
            receipt.status(),
            "transaction {hash} reverted because the state changed after its simulation; try again"
        );
        return Ok(receipt);
    }
    bail!("other transactions from this key took the nonce {MAX_NONCE_ATTEMPTS} times; try again")
}

/// Decodes the revert reason of a failed call.
pub fn refused(error: CallError) -> Report {
    match error.as_revert_data() {
        Some(data) => {
            Report::msg(format!("the contract rejects the call: {}", Reverted::decode(data)))
        }
        None => Report::new(error),
    }
}
