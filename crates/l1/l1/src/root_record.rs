//! The roots of a batch, and the call that records them in the bridge.

use alloy::{
    consensus::Header,
    primitives::{Address, B256, Bytes},
    rlp::Decodable as _,
    sol_types::{SolCall as _, SolStruct as _, SolValue as _, eip712_domain},
};
use ande_contracts::{AndeAttesters, AndeBridge::recordCall, batch_header_to_sol};
use ande_primitives::{BatchHeader, Block, Canonical as _, Height};
use ande_store::{BatchState, Store, StoreError};
use serde::{Deserialize, Serialize};

/// The claim that executing the rollup up to the end of a batch gives these roots.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RootClaim {
    /// Content hash of the batch.
    pub batch_hash: B256,
    /// State root after the batch's last block.
    pub state_root: B256,
    /// Root of the messages that the rollup sent before that block: its `mixHash`.
    pub message_root: B256,
}

impl RootClaim {
    /// The EIP-712 digest that the members of the committee at `verifier` sign.
    #[must_use]
    pub fn digest(&self, l1_chain_id: u64, verifier: Address) -> B256 {
        self.to_sol().eip712_signing_hash(&eip712_domain! {
            name: "AndeAttesters",
            version: "1",
            chain_id: l1_chain_id,
            verifying_contract: verifier,
        })
    }

    /// Converts the claim to its contract binding.
    #[must_use]
    pub const fn to_sol(self) -> AndeAttesters::RootClaim {
        AndeAttesters::RootClaim {
            batchHash: self.batch_hash,
            stateRoot: self.state_root,
            messageRoot: self.message_root,
        }
    }
}

/// The inputs for recording a batch in the bridge, and the result of `ande_getBridgeRecord`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RootRecord {
    /// Index of the batch.
    pub batch_index: u64,
    /// Height of its last block.
    pub height: u64,
    /// The roots that the verifier must accept first.
    pub claim: RootClaim,
    /// Calldata of `AndeBridge.record`.
    pub record: Bytes,
}

impl RootRecord {
    /// Returns `None` unless `block` is the last block of `batch`. An escape batch has no blocks.
    #[must_use]
    pub fn new(batch: &BatchHeader, block: &Block) -> Option<Self> {
        let is_last = batch.start_height <= batch.end_height
            && (batch.era, batch.end_height, batch.last_block_hash)
                == (block.header.era, block.height(), block.hash());
        let executed = Header::decode(&mut &block.execution[..]).ok().filter(|_| is_last)?;
        // Encoded by hand, because each binding has its own copy of the batch header struct.
        let header = Bytes::from(block.header.to_canonical());
        let arguments = (batch_header_to_sol(batch), header, block.execution.clone());
        Some(Self {
            batch_index: batch.batch_index,
            height: batch.end_height.0,
            claim: RootClaim {
                batch_hash: batch.content_hash(),
                state_root: executed.state_root,
                message_root: executed.mix_hash,
            },
            record: [&recordCall::SELECTOR[..], &arguments.abi_encode_params()].concat().into(),
        })
    }

    /// The record of a stored batch. Returns `None` if the store lacks the batch or its last block.
    ///
    /// # Errors
    /// The store fails.
    pub async fn load(store: &Store, batch_index: u64) -> Result<Option<Self>, StoreError> {
        let Some(batch) = store.batch_summary(batch_index).await? else { return Ok(None) };
        let last = store.commit_at(batch.header.end_height).await?;
        Ok(last.and_then(|last| Self::new(&batch.header, &last.block)))
    }

    /// The record of the [newest settled batch](newest_settled_batch).
    ///
    /// # Errors
    /// The store fails.
    pub async fn newest_settled(store: &Store) -> Result<Option<Self>, StoreError> {
        let Some(index) = newest_settled_batch(store).await? else { return Ok(None) };
        Self::load(store, index).await
    }
}

/// Index of the newest batch that is final on L1, has blocks, and ends at a height that the store
/// has reached.
///
/// # Errors
/// The store fails.
pub async fn newest_settled_batch(store: &Store) -> Result<Option<u64>, StoreError> {
    let Some(last) = store.last_batch_in_state(BatchState::Finalized).await? else {
        return Ok(None);
    };
    let height = last.header.end_height.min(store.latest());
    let mut batch = store.batch_of_height(height).await?;
    if let Some(open) = batch.take_if(|batch| batch.header.end_height > height) {
        batch = store.batch_of_height(Height(open.header.start_height.0.saturating_sub(1))).await?;
    }
    Ok(batch.map(|batch| batch.header.batch_index))
}
