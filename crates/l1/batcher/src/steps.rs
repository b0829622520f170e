//! The transactions that post a batch: one that stages each surplus group of blobs, then the submission.

use std::sync::Arc;

use alloy::{primitives::Address, sol_types::SolCall as _};
use ande_batch_codec::TRANSACTION_BLOBS;
use ande_contracts::AndeSequencerCoordinator::stageBlobsCall;
use ande_l1::{BlobBundle, L1Client, L1Error, RefundTag, TxRequest, staged_until};
use ande_primitives::blob_commitment;
use ande_store::BatchRow;

use crate::submission::Submission;

/// Seconds that a staged group must have left; otherwise it is staged again.
const STAGED_FOR: u64 = 3_600;

/// What a transaction does for its batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Stages,
    Submits,
}

/// A transaction of a batch.
#[derive(Debug)]
pub(crate) struct Step {
    pub(crate) role: Role,
    /// In the journal: what has the same purpose is never sent twice.
    pub(crate) purpose: String,
    pub(crate) request: TxRequest,
}

/// What is left to send of a batch with these blobs, in order; nothing without a certificate.
pub(crate) async fn steps(
    client: &L1Client,
    coordinator: Address,
    tag: &RefundTag,
    row: &BatchRow,
    bundle: Option<&Arc<BlobBundle>>,
) -> Result<Vec<Step>, L1Error> {
    let hashes = bundle.map(|bundle| bundle.versioned_hashes());
    let Some(submission) = Submission::new(row, hashes) else { return Ok(Vec::new()) };
    let request = |call: &[u8], blobs| TxRequest {
        blobs,
        ..TxRequest::call(coordinator, tag.append_to(call))
    };
    let mut groups = bundle.map(|bundle| bundle.split(TRANSACTION_BLOBS)).unwrap_or_default();
    let (last, index, mut steps) = (groups.pop(), row.header.batch_index, Vec::new());
    for group in groups {
        let hashes = group.versioned_hashes();
        let until = staged_until(client, coordinator, &hashes).await?;
        if until < client.latest_block().await?.timestamp + STAGED_FOR {
            steps.push(Step {
                role: Role::Stages,
                // With the time, so that the journal does not take it for the staging that has run out.
                purpose: format!("blobs:{index}:{}:{until}", blob_commitment(&hashes)),
                request: request(
                    &stageBlobsCall { versionedHashes: hashes }.abi_encode(),
                    Some(group),
                ),
            });
        }
    }
    steps.push(Step {
        role: Role::Submits,
        purpose: format!("batch:{index}:{}:{}", row.header.content_hash(), row.attempt),
        request: request(&submission.encode(), last),
    });
    Ok(steps)
}
