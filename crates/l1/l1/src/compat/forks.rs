//! The `AndeForks` of earlier releases schedules only hard forks.

use alloy::{
    eips::BlockId,
    primitives::{Address, B256, U256},
};
use ande_contracts::AndeForks::{parameterChangesCall, parameterChangesReturn};

use crate::{L1Client, L1Error};

/// Reads a page of the changes of parameters at a block. A contract without the function has none.
pub(crate) async fn parameter_changes(
    client: &L1Client,
    contract: Address,
    from: usize,
    block: B256,
) -> Result<parameterChangesReturn, L1Error> {
    let call = parameterChangesCall { from: U256::from(from) };
    match client.call(contract, &call, BlockId::hash(block)).await {
        Err(L1Error::Reverted(_)) if from == 0 => Ok(parameterChangesReturn {
            count: U256::ZERO,
            page: Vec::new(),
            announced: Vec::new(),
        }),
        read => read,
    }
}

/// Returns whether the `AndeForks` at this address can schedule changes of parameters.
///
/// # Errors
/// L1 cannot be read.
pub async fn has_parameters(client: &L1Client, contract: Address) -> Result<bool, L1Error> {
    let call = parameterChangesCall { from: U256::MAX };
    match client.call(contract, &call, BlockId::latest()).await {
        Err(L1Error::Reverted(_)) => Ok(false),
        read => read.map(|_| true),
    }
}
