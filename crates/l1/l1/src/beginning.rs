//! Where contracts begin that were made for a chain that ran before.

use alloy::{eips::BlockId, primitives::Address, sol_types::SolCall as _};
use ande_contracts::{
    IMPLEMENTATION_SLOT,
    RunningChainCoordinator::{firstEraCall, firstHeightCall},
};
use ande_primitives::{Era, Height};

use crate::{L1Client, L1Error};

/// The first height whose validators these contracts name, and its era; none where they name those of all
/// heights.
///
/// # Errors
/// When the chain cannot be asked.
pub async fn read_beginning(
    client: &L1Client,
    coordinator: Address,
    at: BlockId,
) -> Result<Option<(Height, Era)>, L1Error> {
    // An ordinary coordinator does not know the functions, and each client says that in other words.
    let behind_proxy = client.storage_at(coordinator, IMPLEMENTATION_SLOT, at).await?;
    let holder =
        if behind_proxy.is_zero() { coordinator } else { Address::from_word(behind_proxy.into()) };
    let code = client.code_at(holder, at).await?;
    if !code.windows(4).any(|bytes| bytes == firstHeightCall::SELECTOR) {
        return Ok(None);
    }
    let first = client.call(coordinator, &firstHeightCall {}, at).await?;
    Ok(Some((Height(first), Era(client.call(coordinator, &firstEraCall {}, at).await?))))
}
