//! Compares the data that was posted with a final batch with the node's own blocks.
//!
//! The data is always fetched. The stored batch may be this node's own encoding, and the posted one
//! cannot be computed, because it contains the certificate that the poster happened to hold.

use std::{collections::BTreeMap, sync::Arc};

use ande_batch_codec::{BatchError, BatchTip, Claim, compact::OutlinedBatch, verify};
use ande_consensus_api::DataLayer;
use ande_l1::{BlobSource, Coordinators, L1Client, L1View};
use ande_primitives::{Block, DaKind, DaPointer, Domain, EpochSet};
use ande_store::{BatchRow, BatchState};

use super::wrong;
use crate::{
    BatcherError, Ledger,
    accepted::{Acceptance, Accepted, AcceptedBatch},
    background,
    ledger::{blocks_of, claim_of, is_escape},
};

/// Applies the checks of [`L1Derivation`](super::L1Derivation) to batches whose blocks a running
/// node already has.
#[derive(Debug)]
pub struct PostedData {
    ledger: Ledger,
    accepted: Accepted,
    domain: Domain,
    /// The acceptances that the last search found.
    known: BTreeMap<u64, Acceptance>,
}

impl PostedData {
    /// Creates a reader that accepts only what a majority of the client's endpoints returns.
    #[must_use]
    pub fn new(
        ledger: Ledger,
        client: &L1Client,
        blobs: BlobSource,
        layer: Option<Arc<dyn DataLayer>>,
        domain: Domain,
    ) -> Self {
        let (client, coordinators) = (client.by_majority(), Coordinators::default());
        let accepted = Accepted { client, coordinators, blobs, layer };
        Self { ledger, accepted, domain, known: BTreeMap::new() }
    }

    /// Checks a batch that is not after the last final one. Returns `false` while the node's chain
    /// does not contain the batch's last block. An escape batch passes, because it has no data, and
    /// so does a batch from before the node's stored history.
    ///
    /// # Errors
    /// [`BatcherError::Wrong`] if a quorum has certified data that does not encode the node's
    /// blocks. Every other error means that the check was not possible.
    pub async fn check(&mut self, index: u64, view: &L1View) -> Result<bool, BatcherError> {
        let store = self.ledger.store().clone();
        let batch = store.batch_summary(index).await?;
        let previous = self.ledger.tip_at(index.saturating_sub(1)).await?;
        let (Some(batch), Some(previous)) = (batch, previous) else { return Ok(true) };
        if is_escape(&batch.header) || batch.header.start_height < store.oldest().await? {
            return Ok(true);
        }
        let blocks = blocks_of(&store, &batch.header).await?.unwrap_or_default();
        // Another last block is from an ended era, or is a divergence that the tracker reports.
        let last = blocks.last().filter(|last| last.hash() == batch.header.last_block_hash);
        let Some(last) = last.filter(|_| batch.state == BatchState::Finalized) else {
            return Ok(false);
        };
        let (era, epoch) = (last.header.era, last.header.epoch);
        let set = store.set_in(era, epoch).await?.ok_or(BatcherError::MissingSet(epoch))?;
        let row = self.read(index, batch.l1_block, view).await?;
        // Anybody can put other arguments into a trace, so only certified data counts as evidence.
        let is_bound = row.da.kind != DaKind::Calldata || row.da == DaPointer::calldata(&row.data);
        let Some(certificate) = row.qc.as_ref().filter(|_| is_bound && row.header == batch.header)
        else {
            let reason = "l1.rpc_urls returned another batch; check these endpoints".into();
            return Err(BatcherError::Unreadable { index, reason });
        };
        let domain = self.domain.clone();
        certificate
            .verify(domain.checkpoint_digest(&row.checkpoint()), &set.committee, set.quorum)
            .map_err(|source| BatcherError::Certificate { index, source })?;
        let work = move || {
            compare(&claim_of(&row), &previous, &set, &domain, blocks)
                .map_err(|source| wrong(&row, source))
        };
        let compared = background::finish(|| (), work).await;
        compared.map_err(|source| BatcherError::Thread { index, source })?.map(|()| true)
    }

    /// Reads a batch with its data. `l1_block` is the block that accepted it, if that is known.
    async fn read(
        &mut self,
        index: u64,
        l1_block: Option<u64>,
        view: &L1View,
    ) -> Result<BatchRow, BatcherError> {
        self.accepted.coordinators = view.coordinators.clone();
        for blocks in l1_block.map(|it| it..=it).into_iter().chain(Some(0..=view.final_block)) {
            if !self.known.contains_key(&index) {
                self.known = self.accepted.since(index, blocks).await?;
            }
        }
        let unreadable = |reason| BatcherError::Unreadable { index, reason };
        let acceptance = self.known.remove(&index).ok_or_else(|| {
            unreadable("its event was not found; a majority of l1.rpc_urls must keep it".into())
        })?;
        match self.accepted.read(index, &acceptance).await? {
            AcceptedBatch { row, missing: None } => Ok(row),
            AcceptedBatch { missing: Some(reason), .. } => Err(unreadable(format!(
                "its data is missing ({reason}); add a beacon node or a blob archive to \
                 l1.beacon_urls, or check [celestia] if the batch is on Celestia"
            ))),
        }
    }
}

/// Checks that a claim encodes `blocks`, the last of which its header names.
fn compare(
    claim: &Claim<'_>,
    previous: &BatchTip,
    set: &EpochSet,
    domain: &Domain,
    blocks: Vec<Block>,
) -> Result<(), BatchError> {
    match OutlinedBatch::read(claim, previous, set, domain)? {
        Some(outlined) => outlined.check(claim, blocks),
        // Whole blocks are tied to the header's last block by their hashes.
        None => verify(claim, previous, set, domain).map(drop),
    }
}

#[cfg(test)]
mod tests {
    use ande_batch_codec::{BatchLimits, build};
    use ande_membership::test_support::{chain, domain, genesis, set};

    use super::*;

    #[test]
    fn only_the_data_of_the_batchs_own_blocks_passes() {
        let (commits, set, domain) = (chain(3), set(), domain());
        let previous = BatchTip::genesis(domain.l2_chain_id(), genesis().hash());
        let [shorter, own] = [2, 3].map(|count| {
            let recipient = commits[0].block.header.proposer;
            build(&previous, &commits[..count], &set, recipient, &BatchLimits::default()).unwrap()
        });
        let check = |data: &[u8]| {
            let da = DaPointer::calldata(data);
            let claim = Claim { header: &own.header, da: &da, skips: &own.skips, data };
            let blocks = commits.iter().map(|commit| commit.block.clone()).collect();
            compare(&claim, &previous, &set, &domain, blocks)
        };
        check(&own.data).unwrap();
        for other in [&shorter.data[..], &own.data[..own.data.len() / 2], b"data", b""] {
            assert!(check(other).is_err(), "{other:?}");
        }
    }
}
