//! The withdrawal roots in `AndeBridge`, the L1 side of the bridge, against which withdrawals are
//! claimed. This module reads the recorded roots and encodes the call that records the next one.

use alloy::{
    consensus::Header,
    eips::BlockId,
    primitives::{Address, B256, Bytes},
    rlp::Decodable as _,
    sol_types::{SolCall as _, SolValue as _},
};
use ande_contracts::{
    AndeBridge::{Record, recordCall, recordsCall, stateCall},
    batch_header_to_sol,
};
use ande_primitives::{Canonical as _, Height};
use ande_store::{Store, StoreError};

use crate::{BatchTip, DeploymentError, L1Client, L1Error};

/// Number of records in a full page that the contract returns.
const PAGE: usize = 256;

/// The state of `AndeBridge`.
#[derive(Clone, Debug, Default)]
pub struct BridgeView {
    /// Address of the contract.
    pub address: Address,
    /// Seconds between `record` and `claim`.
    pub delay: u64,
    /// End of the most recent pause, in Unix seconds.
    pub paused_until: u64,
    /// Recorded roots, newest first, down to the first root that is ready for claims.
    pub records: Vec<Record>,
}

impl BridgeView {
    pub(crate) async fn read(
        client: &L1Client,
        address: Address,
        at: BlockId,
    ) -> Result<Self, L1Error> {
        let state = client.call(address, &stateCall {}, at).await?;
        let (mut records, mut next) = (Vec::new(), state.lastRecorded);
        while next != 0 {
            let page = client.call(address, &recordsCall { batchIndex: next }, at).await?;
            next = page.get(PAGE - 1).map_or(0, |last| last.previous.to());
            records.extend(page);
        }
        Ok(Self { address, delay: state.delay, paused_until: state.pauseEnd, records })
    }

    /// The newest recorded root, or zero if there is none.
    #[must_use]
    pub fn root(&self) -> B256 {
        self.records.first().map_or(B256::ZERO, |record| record.root)
    }

    /// Encodes the call that records the withdrawal root of the last accepted block. Returns `None`
    /// if that root is already recorded, or if this node does not have the accepted block.
    ///
    /// # Errors
    /// The store fails.
    pub async fn next_record(
        &self,
        store: &Store,
        tip: &BatchTip,
    ) -> Result<Option<Bytes>, StoreError> {
        if tip.end_height == Height(0) {
            return Ok(None);
        }
        let Some(commit) = store.commit_at(tip.end_height).await? else { return Ok(None) };
        let block = commit.block;
        if !Header::decode(&mut &block.execution[..]).is_ok_and(|it| it.mix_hash != self.root()) {
            return Ok(None);
        }
        let batch = store.batch_of_height(tip.end_height).await?;
        Ok(batch.filter(|batch| batch.header.last_block_hash == block.hash()).map(|batch| {
            // Encoded by hand, because each binding has its own copy of the batch header struct.
            let header = Bytes::from(block.header.to_canonical());
            let arguments = (batch_header_to_sol(&batch.header), header, block.execution);
            [&recordCall::SELECTOR[..], &arguments.abi_encode_params()].concat().into()
        }))
    }
}

/// Checks that `bridge` is an `AndeBridge` that belongs to this consensus contract.
pub(crate) async fn check_bridge(
    client: &L1Client,
    bridge: Address,
    consensus: Address,
) -> Result<(), DeploymentError> {
    match client.call(bridge, &stateCall {}, BlockId::latest()).await {
        Ok(state) if state.consensus == consensus => Ok(()),
        Ok(_) | Err(L1Error::NoCode(_) | L1Error::Reverted(_) | L1Error::WrongAnswer { .. }) => {
            Err(DeploymentError::NoBridge(bridge))
        }
        Err(error) => Err(DeploymentError::L1(error)),
    }
}
