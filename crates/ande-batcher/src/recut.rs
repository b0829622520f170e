//! What becomes of waiting batches when an operator changes where batches end.
//!
//! Validators get new settings one after the other. If each kept the batches that it had cut before, there might never be
//! a quorum for any.

use ande_consensus::ConsensusSigner;
use ande_store::{BatchState, Store};
use tracing::info;

use crate::{BatcherError, CutRules};

/// Key of the rules by which the waiting batches were cut. The first release did not store them.
const RULES: &str = "batcher/cut_rules";

/// At a start with other rules than the last, drops the waiting batches after the last that this node has signed. They
/// are cut again.
///
/// # Errors
/// When store or sign guard fail.
pub async fn follow_cut_rules(
    store: &Store,
    rules: &CutRules,
    signer: &dyn ConsensusSigner,
) -> Result<(), BatcherError> {
    let CutRules { interval_ms, idle_interval_ms, max_data_bytes } = *rules;
    let present = [interval_ms, idle_interval_ms, max_data_bytes as u64].map(u64::to_be_bytes);
    if store.meta(RULES).await?.is_none_or(|last| last != present.as_flattened()) {
        drop_unsigned(store, signer).await?;
        store.put_meta(RULES, present.as_flattened()).await?;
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
        info!(batch, "waiting batches are cut again, by the present settings");
        store.drop_batches(batch).await?;
    }
    Ok(())
}
