//! Reads of accounts.

use std::{collections::BTreeMap, sync::Arc};

use alloy::{rpc::types::EIP1186AccountProofResponse, serde::JsonStorageKey};
use alloy_primitives::{Address, B256, Bytes, U64, U256};
use ande_execution::EvmReader;
use serde_json::Value;

use super::args::{Args, missing, storage_key};
use crate::{RpcError, chain::StateAt, context::Context};

/// Maximum number of storage keys in one request, as in geth.
const MAX_KEYS: usize = 1024;

pub(crate) async fn get_balance(context: Arc<Context>, args: Args) -> Result<U256, RpcError> {
    let address: Address = args.required(0)?;
    let at = context.state_at(args.block(1)?).await?;
    Ok(context.account(at.number, address).await?.balance)
}

pub(crate) async fn get_transaction_count(
    context: Arc<Context>,
    args: Args,
) -> Result<U64, RpcError> {
    let address: Address = args.required(0)?;
    let at = context.state_at(args.block(1)?).await?;
    nonce(&context, address, at).await.map(U64::from)
}

/// With `pending`, returns the nonce after the sender's consecutive transactions in the mempool.
pub(super) async fn nonce(
    context: &Context,
    address: Address,
    at: StateAt,
) -> Result<u64, RpcError> {
    if !at.pending {
        return Ok(context.account(at.number, address).await?.nonce);
    }
    let ingress = context.services.ingress.clone();
    // In one read: the nonce of a busy sender would rise during each wait for another.
    let nonce = context.read(move |evm| {
        let mut nonce = evm.account(at.number, address)?.nonce;
        loop {
            let next = ingress.next_nonce(address, nonce);
            // A block may have taken transactions out of the pool since the state was read.
            let now = evm.account(evm.head().number, address)?.nonce;
            if now <= nonce {
                return Ok(next);
            }
            nonce = now;
        }
    });
    nonce.await
}

pub(crate) async fn get_code(context: Arc<Context>, args: Args) -> Result<Bytes, RpcError> {
    let address: Address = args.required(0)?;
    let at = context.state_at(args.block(1)?).await?;
    context.read(move |evm| Ok(evm.code(at.number, address)?)).await
}

pub(crate) async fn get_storage_at(context: Arc<Context>, args: Args) -> Result<B256, RpcError> {
    let address: Address = args.required(0)?;
    let slot = storage_key(args.get(1).ok_or_else(|| missing(1))?, 1)?;
    let at = context.state_at(args.block(2)?).await?;
    let slot = U256::from_be_bytes(slot.as_b256().0);
    context.read(move |evm| Ok(evm.storage(at.number, address, slot)?)).await
}

pub(crate) async fn get_storage_values(
    context: Arc<Context>,
    args: Args,
) -> Result<BTreeMap<Address, Vec<B256>>, RpcError> {
    let wanted: BTreeMap<Address, Vec<Value>> = args.object(0)?.ok_or_else(|| missing(0))?;
    match wanted.values().map(Vec::len).sum() {
        0 => return Err(RpcError::InvalidParams("empty request".into())),
        1..=MAX_KEYS => {}
        _ => return Err(RpcError::TooLarge(format!("too many slots (max {MAX_KEYS})"))),
    }
    let at = context.state_at(args.block(1)?).await?;
    let read = move |evm: &EvmReader| {
        let mut values = BTreeMap::new();
        for (address, keys) in wanted {
            let value =
                |key| Ok(evm.storage(at.number, address, storage_key(key, 0)?.as_b256().into())?);
            values.insert(address, keys.iter().map(value).collect::<Result<_, RpcError>>()?);
        }
        Ok(values)
    };
    context.read_heavy(read).await
}

pub(crate) async fn get_proof(
    context: Arc<Context>,
    args: Args,
) -> Result<EIP1186AccountProofResponse, RpcError> {
    let address: Address = args.required(0)?;
    let keys: Vec<Value> = args.optional(1)?.unwrap_or_default();
    if keys.len() > MAX_KEYS {
        return Err(RpcError::InvalidParams(format!(
            "too many keys: {}, limit {MAX_KEYS}",
            keys.len()
        )));
    }
    let keys = keys.iter().map(|key| storage_key(key, 1)).collect::<Result<Vec<_>, _>>()?;
    let at = context.state_at(args.block(2)?).await?;
    context
        .read_trie(at.number, move |evm| {
            let slots: Vec<B256> = keys.iter().map(JsonStorageKey::as_b256).collect();
            let mut proof = evm.proof(at.number, address, &slots)?;
            // Keys come back as the client wrote them.
            for (entry, key) in proof.storage_proof.iter_mut().zip(keys) {
                entry.key = key;
            }
            Ok(proof)
        })
        .await
}
