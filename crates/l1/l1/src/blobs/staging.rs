//! Groups of blobs that are sent ahead of their batch, as the coordinator knows them.

use alloy::{
    eips::BlockId,
    primitives::{Address, B256},
    rpc::types::Filter,
    sol_types::SolEvent as _,
};
use ande_contracts::{
    AndeConsensus::coordinatorCall,
    AndeSequencerCoordinator::{BlobsStaged, stagedUntilCall},
};
use ande_primitives::blob_commitment;

use crate::{Coordinators, L1Client, L1Error, LogSpan};

/// Last time at which a batch may name the blobs with these versioned hashes; zero when they were never staged.
///
/// # Errors
/// When the chain cannot be asked, or the coordinator stages nothing.
pub async fn staged_until(
    client: &L1Client,
    coordinator: Address,
    group: &[B256],
) -> Result<u64, L1Error> {
    let call = stagedUntilCall { commitment: blob_commitment(group) };
    client.call(coordinator, &call, BlockId::latest()).await
}

/// Whether the present coordinator of a chain stages blobs.
///
/// # Errors
/// When the chain cannot be asked.
pub async fn can_stage(client: &L1Client, consensus: Address) -> Result<bool, L1Error> {
    let coordinator = client.call(consensus, &coordinatorCall {}, BlockId::latest()).await?;
    match staged_until(client, coordinator, &[]).await {
        Ok(_) => Ok(true),
        Err(L1Error::Reverted(_)) => Ok(false),
        Err(error) => Err(error),
    }
}

impl Coordinators {
    /// Returns the filter for the events of the transactions that staged these blobs.
    #[must_use]
    pub fn stagings_of(&self, group: &[B256]) -> Filter {
        Filter::new()
            .address(self.all())
            .event_signature(BlobsStaged::SIGNATURE_HASH)
            .topic1(blob_commitment(group))
    }
}

/// The last transaction up to a block that staged these blobs, and its block.
///
/// # Errors
/// When the chain cannot be asked.
pub async fn find_staging(
    client: &L1Client,
    coordinators: &Coordinators,
    group: &[B256],
    block: u64,
) -> Result<Option<(B256, u64)>, L1Error> {
    let filter = coordinators.stagings_of(group);
    let (mut span, mut end) = (LogSpan::default(), Some(block));
    while let Some(logs) = span.back_while_kept(client, &filter, &mut end).await? {
        if let Some(log) = logs.last() {
            return Ok(log.transaction_hash.zip(log.block_number));
        }
    }
    Ok(None)
}
