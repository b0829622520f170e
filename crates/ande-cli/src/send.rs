//! Transactions to the contracts: sent and waited for, or shown as `cast` would send them.

use alloy::{
    contract::{CallBuilder, CallDecoder, Error as CallError},
    primitives::{Address, B256},
    providers::{Provider, ProviderBuilder, SendableTx},
    rpc::types::TransactionReceipt,
    signers::local::PrivateKeySigner,
};
use ande_contracts::Reverted;
use ande_l1::SPARE_GAS;
use eyre::{Report, Result, bail, ensure};
use serde::Serialize;

use crate::signed::Signed;

/// How many nonces are tried. A node that posts batches with the same key takes one now and then.
const NONCES: usize = 10;

/// A transaction, as a command.
#[derive(Debug, Serialize)]
pub(crate) struct Step {
    /// The same with `cast`, the key left out.
    pub(crate) cast: String,
    /// Hash, once it is in a block.
    pub(crate) transaction: Option<B256>,
    /// Gas it took.
    pub(crate) gas: Option<u64>,
}

impl Step {
    /// A step that is in a block. Nobody runs its line any more, so that has no key of an endpoint.
    pub(crate) fn done(cast: &str, receipt: &TransactionReceipt) -> Self {
        let cast = ande_node::without_secrets(cast);
        Self { cast, transaction: Some(receipt.transaction_hash), gas: Some(receipt.gas_used) }
    }

    /// A step that was not done.
    pub(crate) const fn planned(cast: String) -> Self {
        Self { cast, transaction: None, gas: None }
    }
}

/// The command line that does the same.
pub(crate) fn cast_line(to: Address, signature: &str, words: &[String], url: &url::Url) -> String {
    let words: Vec<String> = words.iter().map(|word| quoted(word)).collect();
    format!("cast send {to} '{signature}' {} --rpc-url {}", words.join(" "), quoted(url.as_str()))
}

/// A word as a POSIX shell reads it back.
pub(crate) fn quoted(word: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "-_./:@%+=,".contains(c);
    match !word.is_empty() && word.chars().all(plain) {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', "'\\''")),
    }
}

/// Sends a transaction and waits until it is in a block.
///
/// # Errors
/// What the contract says against it; then nothing was sent.
pub(crate) async fn send<P: Provider, D: CallDecoder>(
    call: CallBuilder<P, D>,
    payer: &PrivateKeySigner,
    cast: String,
) -> Result<Step> {
    Ok(Step::done(&cast, &send_for_receipt(call, payer).await?))
}

/// As [`send`], for who needs the events.
pub(crate) async fn send_for_receipt<P: Provider, D: CallDecoder>(
    call: CallBuilder<P, D>,
    payer: &PrivateKeySigner,
) -> Result<TransactionReceipt> {
    let call = call.from(payer.address());
    // Simulated first, so that a refusal costs nothing and has its reason.
    call.call_raw().await.map_err(refused)?;
    let mut request = call.as_ref().clone();
    if request.gas.is_none() {
        request.gas = Some(call.estimate_gas().await.map_err(refused)? + SPARE_GAS);
    }
    let chain = call.provider.root();
    let wallet = ProviderBuilder::default()
        .with_gas_estimation()
        .with_simple_nonce_management()
        .fetch_chain_id()
        .wallet(payer.clone())
        .connect_provider(chain.clone());
    for _ in 0..NONCES {
        let filled = wallet.fill(request.clone()).await;
        let SendableTx::Envelope(transaction) = filled.map_err(|error| refused(error.into()))?
        else {
            bail!("the transaction cannot be signed");
        };
        let signed = Signed { chain, from: payer.address(), transaction };
        let Some(receipt) = signed.send().await? else { continue };
        let hash = receipt.transaction_hash;
        ensure!(receipt.status(), "transaction {hash} was reverted: others were faster; try again");
        return Ok(receipt);
    }
    bail!("other transactions of this key took the nonce {NONCES} times; try again")
}

/// What the contract says, in words.
pub(crate) fn refused(error: CallError) -> Report {
    match error.as_revert_data() {
        Some(data) => Report::msg(format!("the contract refuses: {}", Reverted::decode(data))),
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
