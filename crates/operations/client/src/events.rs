//! Searches contract events, newest first.

use alloy::{
    rpc::types::{Filter, Log},
    sol_types::SolEvent as _,
};
use ande_contracts::AndeConsensus::OwnershipTransferred;
use ande_l1::LogSpan;
use eyre::Result;

use crate::{deployment::Deployment, text::note};

/// Limits of an event search.
#[derive(Clone, Copy, Debug)]
pub struct EventSearch {
    /// Maximum number of results.
    pub last: u64,
    /// Oldest L1 block to search.
    pub from_block: u64,
}

impl EventSearch {
    /// Returns whether `found` is less than the requested number.
    pub const fn wants_more(self, found: usize) -> bool {
        (found as u64) < self.last
    }

    /// Returns a search for all results from an L1 block on.
    pub const fn since(from_block: u64) -> Self {
        Self { last: u32::MAX as u64, from_block }
    }

    /// Returns the same search without a limit on the number of results.
    pub const fn all(self) -> Self {
        Self::since(self.from_block)
    }

    /// Maps the logs that match `filter` with `take`, searching back no further than the
    /// deployment.
    pub async fn find<T>(
        self,
        deployment: &Deployment,
        mut filter: Filter,
        mut take: impl FnMut(&Log) -> Result<Option<T>>,
    ) -> Result<Vec<T>> {
        let client = deployment.client.clone();
        // The first `OwnershipTransferred` event marks the deployment.
        filter.address.insert(*deployment.consensus.address());
        filter.topics[0].insert(OwnershipTransferred::SIGNATURE_HASH);
        let (last, mut found) = (usize::try_from(self.last)?, Vec::new());
        let (mut end, mut span) =
            (Some(client.latest_number().await?), LogSpan::down_to(self.from_block));
        while found.len() < last
            && let Some(logs) = span.back_while_kept(&client, &filter, &mut end).await?
        {
            for log in logs.iter().rev() {
                match OwnershipTransferred::decode_log(&log.inner) {
                    Ok(event) if event.previousOwner.is_zero() => end = None,
                    Ok(_) => {}
                    Err(_) => found.extend(take(log)?),
                }
            }
        }
        if let Some(block) = end.filter(|block| found.len() < last && *block >= self.from_block) {
            note(&format!(
                "the endpoint has pruned the logs up to block {block}: older events are not shown"
            ));
        }
        found.truncate(last);
        Ok(found)
    }
}
