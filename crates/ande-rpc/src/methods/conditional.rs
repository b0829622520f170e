//! `eth_sendRawTransactionConditional` (ERC-7796).
//!
//! This node checks the conditions once, before it accepts the transaction. They do not travel with
//! the transaction, so the validator that proposes it does not check them again.

use std::sync::Arc;

use alloy::rpc::types::erc4337::{AccountStorage, TransactionConditional};
use alloy_primitives::{B256, Bytes};
use ande_clock::now_ms;
use ande_execution::EvmReader;

use super::{
    args::{Args, missing},
    submit,
};
use crate::{RpcError, context::Context};

/// Maximum number of accounts, slots and ranges in the conditions, as in the OP Stack.
const MAX_COST: u64 = 1_000;

pub(crate) async fn send(context: Arc<Context>, args: Args) -> Result<B256, RpcError> {
    let raw: Bytes = args.required(0)?;
    let conditions: TransactionConditional = args.object(1)?.ok_or_else(|| missing(1))?;
    drop(args);
    let cost = conditions.cost();
    if cost > MAX_COST {
        return Err(RpcError::TooLarge(format!("conditions cost {cost}, limit {MAX_COST}")));
    }
    context.read_heavy(move |evm| check(evm, &conditions)).await?;
    submit::take(&context, raw).await
}

/// Checks the state after the head, and the number and earliest time of the next block.
fn check(evm: &EvmReader, conditions: &TransactionConditional) -> Result<(), RpcError> {
    let head = evm.head();
    let (number, time) = (head.number + 1, (now_ms() / 1_000).max(head.timestamp));
    let TransactionConditional {
        known_accounts,
        block_number_min,
        block_number_max,
        timestamp_min,
        timestamp_max,
    } = conditions;
    for (name, value, min, max) in [
        ("block number", number, block_number_min, block_number_max),
        ("timestamp", time, timestamp_min, timestamp_max),
    ] {
        if !(min.unwrap_or(0)..=max.unwrap_or(u64::MAX)).contains(&value) {
            return Err(RpcError::ConditionFailed(format!("{name} {value} is out of range")));
        }
    }
    for (address, known) in known_accounts {
        let mut is_as_known = true;
        match known {
            AccountStorage::RootHash(root) => {
                is_as_known = evm.proof(head.number, *address, &[])?.storage_hash == *root;
            }
            AccountStorage::Slots(slots) => {
                for (slot, value) in slots {
                    is_as_known &= evm.storage(head.number, *address, *slot)? == *value;
                }
            }
        }
        if !is_as_known {
            return Err(RpcError::ConditionFailed(format!("the storage of {address} differs")));
        }
    }
    Ok(())
}
