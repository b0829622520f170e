//! Sends contract calls, prints them as `cast` commands, or writes them as a Safe batch.
//!
//! A command describes each call once, as a [`Call`].

mod call;
pub mod safe_batch;

use std::error::Error;

use alloy::{
    contract::Error as CallError,
    providers::{DynProvider, Provider as _, ProviderBuilder, SendableTx},
    rpc::types::TransactionReceipt,
    signers::local::PrivateKeySigner,
    transports::TransportError,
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
        let latest: Option<L1Block> =
            chain.client().request("eth_getBlockByNumber", ("latest", false)).await?;
        let spare = spare_gas(latest.is_some_and(|block| block.is_amsterdam));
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
    rejection(&error).map_or_else(|| Report::new(error), Report::msg)
}

/// Formats an error with its causes. A cause that holds revert data becomes the contract's sentence.
pub fn describe_error(error: &Report) -> String {
    let mut parts = Vec::new();
    for cause in error.chain() {
        if let Some(rejection) = rejection(cause) {
            parts.push(rejection);
            break;
        }
        parts.push(cause.to_string());
    }
    parts.join(": ")
}

fn rejection(error: &(dyn Error + 'static)) -> Option<String> {
    let data = match error.downcast_ref::<CallError>() {
        Some(error) => error.as_revert_data(),
        None => error.downcast_ref::<TransportError>()?.as_error_resp()?.as_revert_data(),
    };
    Some(format!("the contract rejects the call: {}", Reverted::decode(data?)))
}

#[cfg(test)]
mod tests {
    use alloy::{hex, sol_types::SolError as _};
    use ande_contracts::AndeConsensus::UnknownValidator;
    use serde_json::json;

    use super::*;

    #[test]
    fn revert_data_in_any_cause_becomes_a_sentence() {
        let reverted = || {
            let data = hex::encode_prefixed(UnknownValidator { id: 7 }.abi_encode());
            let error = json!({ "code": 3, "message": "execution reverted", "data": data });
            TransportError::ErrorResp(serde_json::from_str(&error.to_string()).unwrap())
        };
        for error in [Report::new(reverted()), Report::new(CallError::from(reverted()))] {
            assert_eq!(
                describe_error(&error.wrap_err("cannot read")),
                "cannot read: the contract rejects the call: there is no validator 7"
            );
        }
        let other = Report::msg("inner").wrap_err("outer");
        assert_eq!(describe_error(&other), format!("{other:#}"));
    }
}
