//! Cuts pending batches again after an operator changes the cut rules.
//!
//! Validators get new settings one after the other. If each kept the batches that it had cut
//! before, no batch might ever reach a quorum.

use ande_consensus_api::{ConsensusSigner, SignError};
use ande_store::{BatchState, Store};
use tracing::{info, warn};

use crate::{BatcherError, CutRules};

/// Metadata key of the rules by which the pending batches were cut. v0.1.0 did not store them.
const RULES: &str = "batcher/cut_rules";

/// If the cut rules changed since the last start, drops the pending batches after the last one that
/// this node signed, so that they are cut again.
///
/// # Errors
/// The store or slashing protection fails.
pub async fn follow_cut_rules(
    store: &Store,
    rules: &CutRules,
    signer: &dyn ConsensusSigner,
) -> Result<(), BatcherError> {
    let CutRules { interval_ms, idle_interval_ms, max_data_bytes } = *rules;
    let present = [interval_ms, idle_interval_ms, max_data_bytes as u64].map(u64::to_be_bytes);
    if store.meta(RULES).await?.is_none_or(|last| last != present.as_flattened()) {
        match drop_unsigned(store, signer).await {
            Ok(()) => store.put_meta(RULES, present.as_flattened()).await?,
            // A node must start without its remote signer.
            Err(BatcherError::Sign(error @ SignError::Unavailable(_))) => warn!(
                %error,
                "the pending batches keep their old settings; restart the node when its signer is up"
            ),
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

async fn drop_unsigned(store: &Store, signer: &dyn ConsensusSigner) -> Result<(), BatcherError> {
    let (mut last, mut first_dropped) = (store.last_batch().await?, None);
    while let Some(row) = last
        && row.state == BatchState::Created
        && signer.signed_checkpoints(&row.header).await?.is_empty()
    {
        first_dropped = Some(row.header.batch_index);
        last = store.batch_summary(row.header.batch_index.saturating_sub(1)).await?;
    }
    if let Some(batch) = first_dropped {
        info!(batch, "cutting the pending batches again with the current settings");
        store.drop_batches(batch).await?;
    }
    Ok(())
}
