//! Sends contract calls, prints them as `cast` commands, or writes them as a Safe batch.
//!
//! A command describes each call once, as a [`Call`].

mod call;
pub mod safe_batch;

use std::error::Error;

use alloy::{
    contract::Error as CallError, eips::BlockId, primitives::U256, rpc::types::TransactionReceipt,
    signers::local::PrivateKeySigner, transports::TransportError,
};
use ande_contracts::Reverted;
use ande_l1::{L1Client, L1Error, Terms, TxError, TxKey, TxManager, TxRequest};
use ande_primitives::ValidatorKey;
use eyre::{Report, Result, ensure, eyre};
use url::Url;

pub use self::call::{Call, quoted};
use crate::{
    amount::format_units,
    provider::{client, connect},
    text::note,
};

const REJECTS: &str = "the contract rejects the call";

/// Sends a call to the chain at `url`, and waits until it is confirmed.
///
/// # Errors
/// The simulation reverts, in which case nothing was sent, or sending fails.
pub async fn send(url: &Url, call: &Call, payer: &PrivateKeySigner) -> Result<TransactionReceipt> {
    let manager = match call.chain_id {
        Some(chain_id) => rollup_manager(client(url, chain_id)?, local_key(payer)?),
        None => l1_manager(connect(url).await?, payer).await?,
    };
    send_by(&manager, call).await
}

/// Like [`send`], with a given transaction manager.
pub async fn send_by(manager: &TxManager, call: &Call) -> Result<TransactionReceipt> {
    let request = TxRequest::call(call.to, call.input.clone());
    let request = TxRequest { value: call.value, gas_limit: call.gas, ..request };
    // Simulate first, so that a revert costs nothing and comes with its reason.
    let simulated = call.request(manager.address());
    let gas = match call.gas {
        Some(gas) => match manager.client().simulate(&simulated, BlockId::latest()).await {
            Ok(()) => Ok(gas),
            Err(L1Error::Reverted(reverted)) => Err(TxError::WouldRevert(reverted)),
            Err(error) => Err(error.into()),
        },
        None => manager.gas(&request).await.map(|gas| gas.saturating_add(call.extra_gas)),
    };
    let gas_limit = match gas {
        Ok(gas) => Some(gas),
        Err(error) => return Err(explain(manager, error).await),
    };
    submit(manager, &TxRequest { gas_limit, ..request }, Terms::default()).await
}

/// Sends a transaction that must succeed, and waits until it is confirmed.
pub async fn submit(
    manager: &TxManager,
    request: &TxRequest,
    terms: Terms,
) -> Result<TransactionReceipt> {
    let receipt = match Box::pin(manager.send_once(request, terms)).await {
        Ok(receipt) => receipt,
        Err(error) => return Err(explain(manager, error).await),
    };
    let hash = receipt.transaction_hash;
    ensure!(
        receipt.status(),
        "transaction {hash} reverted because the state changed after its simulation; try again"
    );
    // A later step of the command may fail, and the user must then know of this one.
    note(&format!("{hash} is in block {}", receipt.block_number.unwrap_or_default()));
    Ok(receipt)
}

/// Creates a command's transaction manager for L1.
pub async fn l1_manager(l1: L1Client, key: &PrivateKeySigner) -> Result<TxManager> {
    let confirmations = l1.confirmations().await;
    Ok(TxManager::for_command(l1, local_key(key)?, confirmations, Box::new(|_, _| Ok(()))))
}

/// Creates a command's transaction manager for the rollup, whose blocks are certified at once.
pub fn rollup_manager(rollup: L1Client, key: TxKey) -> TxManager {
    TxManager::for_command(rollup, key, 1, Box::new(|_, _| Ok(())))
}

/// Converts an account's key for a transaction manager.
pub fn local_key(key: &PrivateKeySigner) -> Result<TxKey> {
    Ok(TxKey::Local(ValidatorKey::from_bytes(&key.to_bytes().0)?))
}

/// Words an error of the transaction manager for the user of a command.
pub async fn explain(manager: &TxManager, error: TxError) -> Report {
    match error {
        TxError::WouldRevert(reverted) => eyre!("{REJECTS}: {reverted}"),
        TxError::InsufficientFunds { address, message } => {
            let needed = *manager.unaffordable().borrow();
            let balance = manager.client().balance(address).await.ok();
            match needed.zip(balance).filter(|(needed, balance)| needed > balance) {
                Some((needed, balance)) => eyre!(
                    "{address} has too little ether: send it at least {} ether, and run this \
                     command again",
                    ether(needed - balance)
                ),
                None => eyre!("{address} has too little ether: {message}"),
            }
        }
        TxError::ForeignTransaction { address, nonce } => {
            eyre!("another transaction from {address} took the nonce {nonce}; try again")
        }
        error => error.into(),
    }
}

/// Formats wei as ether, rounded up to six decimals.
pub fn ether(wei: U256) -> String {
    format_units(wei.div_ceil(U256::from(10u64.pow(12))), 6)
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
    Some(format!("{REJECTS}: {}", Reverted::decode(data?)))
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
