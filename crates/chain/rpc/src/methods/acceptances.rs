//! `ande_getAcceptances`: the validators' signed receipts for a pending transaction.

use std::sync::Arc;

use ande_primitives::SignedAcceptance;

use super::args::Args;
use crate::{RpcError, context::Context, delay::AcceptanceError};

pub(crate) async fn get_acceptances(
    context: Arc<Context>,
    args: Args,
) -> Result<Vec<SignedAcceptance>, RpcError> {
    let (tx_hash, is_own_only) = (args.required(0)?, args.optional(1)?.unwrap_or(false));
    let collector = &context.services.acceptances;
    let acceptances = if is_own_only {
        collector.own(tx_hash).await.map(Vec::from_iter)
    } else {
        collector.all(tx_hash).await
    };
    acceptances.map_err(|error| match error {
        AcceptanceError::RateLimited => RpcError::TooLarge(error.to_string()),
        _ => RpcError::Unavailable(error.to_string()),
    })
}
