//! Sends contract transactions and waits for them, or prints them as `cast` commands.

use alloy::{
    contract::{CallBuilder, CallDecoder, Error as CallError},
    eips::BlockId,
    primitives::{Address, B256},
    providers::{Provider, ProviderBuilder, SendableTx},
    rpc::types::TransactionReceipt,
    signers::local::PrivateKeySigner,
};
use ande_contracts::Reverted;
use ande_l1::{L1Block, spare_gas};
use eyre::{Report, Result, bail, ensure};
use serde::Serialize;

use crate::pending_transaction::PendingTransaction;

/// Maximum number of nonces tried. A node that posts batches with the same key may take a nonce
/// first.
const MAX_NONCE_ATTEMPTS: usize = 10;

/// A sent or planned transaction.
#[derive(Debug, Serialize)]
pub(crate) struct Step {
    /// The equivalent `cast` command, without the key.
    pub(crate) cast: String,
    /// Hash, once it is in a block.
    pub(crate) transaction: Option<B256>,
    /// Gas used.
    pub(crate) gas: Option<u64>,
}

impl Step {
    /// Describes an included transaction. The command is only a record, so API keys are removed.
    pub(crate) fn done(cast: &str, receipt: &TransactionReceipt) -> Self {
        let cast = ande_keys::without_secrets(cast);
        Self { cast, transaction: Some(receipt.transaction_hash), gas: Some(receipt.gas_used) }
    }

    /// Describes a transaction that was not sent.
    pub(crate) const fn planned(cast: String) -> Self {
        Self { cast, transaction: None, gas: None }
    }
}

/// Formats the `cast send` command for a call.
pub(crate) fn cast_line(to: Address, signature: &str, words: &[String], url: &url::Url) -> String {
    let words: Vec<String> = words.iter().map(|word| quoted(word)).collect();
    format!("cast send {to} '{signature}' {} --rpc-url {}", words.join(" "), quoted(url.as_str()))
}

/// Quotes a word for a POSIX shell.
pub(crate) fn quoted(word: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./:@%+=,".contains(c);
    match !word.is_empty() && word.chars().all(plain) {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', "'\\''")),
    }
}

/// Sends a transaction and waits for its inclusion.
///
/// # Errors
/// The simulation reverts, in which case nothing was sent, or sending fails.
pub(crate) async fn send<P: Provider, D: CallDecoder>(
    call: CallBuilder<P, D>,
    payer: &PrivateKeySigner,
    cast: String,
) -> Result<Step> {
    Ok(Step::done(&cast, &send_for_receipt(call, payer).await?))
}

/// Like [`send`], but returns the receipt.
pub(crate) async fn send_for_receipt<P: Provider, D: CallDecoder>(
    call: CallBuilder<P, D>,
    payer: &PrivateKeySigner,
) -> Result<TransactionReceipt> {
    let call = call.from(payer.address());
    // Simulate first, so that a revert costs nothing and comes with its reason.
    call.call_raw().await.map_err(refused)?;
    let mut request = call.as_ref().clone();
    let chain = call.provider.root();
    if request.gas.is_none() {
        let latest = chain.get_block(BlockId::latest()).await?;
        let spare = spare_gas(latest.is_some_and(|block| L1Block::from(block).is_amsterdam));
        request.gas = Some(call.estimate_gas().await.map_err(refused)?.saturating_add(spare));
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
pub(crate) fn refused(error: CallError) -> Report {
    match error.as_revert_data() {
        Some(data) => {
            Report::msg(format!("the contract rejects the call: {}", Reverted::decode(data)))
        }
        None => Report::new(error),
    }
}

/// The steps as text.
pub(crate) fn describe(steps: &[Step]) -> String {
    let line = |step: &Step| match (step.transaction, step.gas) {
        (Some(hash), Some(gas)) => format!("{hash}  {gas} gas\n"),
        _ => format!("{}\n", step.cast),
    };
    steps.iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_quoted_for_the_shell() {
        assert_eq!(quoted("https://a.example:8545"), "https://a.example:8545");
        assert_eq!(quoted("it's $HOME"), "'it'\\''s $HOME'");
        assert_eq!(quoted(""), "''");
    }
}
