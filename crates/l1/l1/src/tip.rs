//! The last batch that the contract accepted.

use alloy::{
    eips::BlockId,
    primitives::{Address, B256},
};
use ande_contracts::AndeSequencerCoordinator as Coordinator;
use ande_primitives::{Height, Term};
use serde::{Deserialize, Serialize};

use crate::{L1Client, L1Error};

/// The last batch that the contract accepted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BatchTip {
    /// Its number; 0 before the first batch.
    pub index: u64,
    /// Its last height.
    pub end_height: Height,
    /// Its term.
    pub term: Term,
    /// Settlement time of its acceptance, Unix seconds.
    pub accepted_at: u64,
    /// Its content hash; the genesis hash for index 0.
    pub hash: B256,
}

impl BatchTip {
    fn new(tip: &Coordinator::BatchTip, hash: B256) -> Self {
        Self {
            index: tip.batchIndex,
            end_height: Height(tip.endHeight),
            term: Term(tip.term),
            accepted_at: tip.acceptedAt,
            hash,
        }
    }
}

/// The last batch accepted up to a block.
///
/// # Errors
/// When the chain cannot be asked.
pub async fn read_tip(
    client: &L1Client,
    coordinator: Address,
    block: B256,
) -> Result<BatchTip, L1Error> {
    let at = BlockId::hash(block);
    let tip = client.call(coordinator, &Coordinator::tipCall {}, at).await?;
    let call = Coordinator::batchHashCall { batchIndex: tip.batchIndex };
    Ok(BatchTip::new(&tip, client.call(coordinator, &call, at).await?))
}
