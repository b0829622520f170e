//! The `AndeForks` of earlier releases schedules only hard forks.

use alloy::{
    eips::BlockId,
    primitives::{Address, U256},
    sol_types::SolCall as _,
};
use ande_contracts::AndeForks::{parameterChangesCall, parameterChangesReturn};

use crate::{L1Client, L1Error};

/// Reads a page of the changes of parameters. Returns `None` if the contract lacks the function.
pub(crate) async fn parameter_changes(
    client: &L1Client,
    contract: Address,
    from: usize,
    block: BlockId,
) -> Result<Option<parameterChangesReturn>, L1Error> {
    let read = client.call(contract, &parameterChangesCall { from: U256::from(from) }, block).await;
    // An endpoint's false report of a revert must not hide changes, so the code decides.
    if let Err(L1Error::Reverted(_)) = read
        && !client.code_at(contract, block).await?.array_windows().any(is_selector)
    {
        return Ok(None);
    }
    read.map(Some)
}

fn is_selector(bytes: &[u8; 4]) -> bool {
    *bytes == parameterChangesCall::SELECTOR
}
