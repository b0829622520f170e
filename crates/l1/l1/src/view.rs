//! What the node knows of the settlement chain.

use std::time::{Duration, Instant};

use alloy::primitives::{Address, B256};
use ande_primitives::{Epoch, Era, Member};
use ande_store::{Store, StoreError};

use crate::{
    BatchTip, BridgeStall, BridgeView, ContractConfig, Coordinators, EndpointStatus, ValidatorInfo,
};

/// Growth of the forced queue that is remembered.
const GROWTHS: usize = 16;

/// The forced queue at the final block. Its entries are in the store before they are counted here.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ForcedView {
    /// Entries ever queued.
    pub tail: u64,
    /// When it grew of late, and from what.
    grown: Vec<(Instant, u64)>,
}

impl ForcedView {
    /// Entries that were known at the start.
    pub(crate) const fn known(tail: u64) -> Self {
        Self { tail, grown: Vec::new() }
    }

    /// Entries that this node has known for at least `settling`: others have seen them too.
    #[must_use]
    pub fn settled(&self, settling: Duration) -> u64 {
        let young = self.grown.iter().find(|(at, _)| at.elapsed() < settling);
        young.map_or(self.tail, |(_, before)| *before)
    }

    pub(crate) fn grow(&mut self, tail: u64) {
        if tail > self.tail {
            if self.grown.len() == GROWTHS {
                self.grown.remove(0);
            }
            self.grown.push((Instant::now(), self.tail));
            self.tail = tail;
        }
    }
}

/// What the node knows of the settlement chain. Replaced as a whole; read without waiting.
#[derive(Clone, Debug, Default)]
pub struct L1View {
    /// Latest block seen.
    pub latest: u64,
    /// Its hash.
    pub latest_hash: B256,
    /// Its Unix time in seconds.
    pub latest_time: u64,
    /// When this node first saw it.
    pub latest_seen: Option<Instant>,
    /// Time between two blocks, as seen of late; none before two were.
    pub block_time: Option<Duration>,
    /// Latest final block seen.
    pub final_block: u64,
    /// Its hash.
    pub final_hash: B256,
    /// When the chain was last read without an error.
    pub last_ok: Option<Instant>,
    /// The endpoints and how they compared at the last look.
    pub endpoints: Vec<EndpointStatus>,
    /// Why the last read failed; none after a successful one.
    pub error: Option<String>,
    /// Why what is final could not be read at the last look; it is that of an earlier block then.
    pub final_error: Option<String>,
    /// Why the forced queue at the final block could not be read to its end.
    pub forced_error: Option<String>,
    /// Whether more sets are final than are stored yet; what is final is that of an earlier block then too.
    pub lacks_sets: bool,
    /// Era at the final block.
    pub era: Era,
    /// Whether the sets are launched, at the final block.
    pub launched: bool,
    /// Highest frozen epoch at the final block.
    pub last_frozen_epoch: Option<Epoch>,
    /// The same at the latest block. Nobody obeys its set yet.
    pub latest_frozen_epoch: Option<Epoch>,
    /// The coordinators up to the latest block.
    pub coordinators: Coordinators,
    /// The bridge at the latest block, where the chain has one.
    pub bridge: Option<BridgeView>,
    /// Last accepted batch at the latest block.
    pub tip: Option<BatchTip>,
    /// Its Unix time in seconds, also before the first read after a start; none before the first batch and while the
    /// contract is halted.
    pub accepted_at: Option<u64>,
    /// Last accepted batch at the final block.
    pub final_tip: Option<BatchTip>,
    /// The forced queue at the final block.
    pub forced: ForcedView,
    /// Entries ever queued there, at the latest block.
    pub queued: u64,
    /// Unix time from which the contract wants the first entry that is in no batch, at the latest block.
    pub forced_due_at: Option<u64>,
    /// All registered validators at the latest block, by id.
    pub validators: Vec<ValidatorInfo>,
    /// Owner of the consensus contract at the latest block.
    pub owner: Option<Address>,
    /// Parameters at the latest block.
    pub config: Option<ContractConfig>,
}

impl L1View {
    /// The bridge, while it takes records and deposits.
    #[must_use]
    pub fn open_bridge(&self) -> Option<&BridgeView> {
        let bridge = self.bridge.as_ref().filter(|it| !it.is_closed() && it.error.is_none())?;
        let is_stopped = bridge.struck_at.is_some() || self.latest_time < bridge.paused_until;
        (!is_stopped).then_some(bridge)
    }

    /// Returns why the end of the bridge makes nodes reject transactions, if it does.
    #[must_use]
    pub fn bridge_stall(&self) -> Option<BridgeStall> {
        self.bridge.as_ref()?.stall(self.latest_time)
    }

    /// Whether the last read succeeded.
    #[must_use]
    pub const fn is_up(&self) -> bool {
        self.last_ok.is_some() && self.error.is_none()
    }

    /// Returns the time since the Unix epoch by L1's clock, which runs on between blocks. Before the
    /// first block it uses this node's clock.
    #[must_use]
    pub fn now(&self) -> Duration {
        match self.latest_seen {
            None => Duration::from_millis(ande_util::clock::now_ms()),
            Some(seen) => Duration::from_secs(self.latest_time).saturating_add(seen.elapsed()),
        }
    }

    /// Age of the last successful read; none before the first.
    #[must_use]
    pub fn age(&self) -> Option<Duration> {
        self.last_ok.map(|at| at.elapsed())
    }

    /// Index of the stored batch that contains the last accepted block.
    ///
    /// # Errors
    /// The store fails.
    pub async fn last_accepted_batch(&self, store: &Store) -> Result<Option<u64>, StoreError> {
        let Some(tip) = self.tip else { return Ok(None) };
        Ok(store.batch_of_height(tip.end_height).await?.map(|batch| batch.header.batch_index))
    }

    /// The validator that signs with this key.
    #[must_use]
    pub fn validator_of(&self, signer: Address) -> Option<&ValidatorInfo> {
        self.validators.iter().find(|validator| validator.signer == signer)
    }

    /// Returns the registration of a member of a validator set. The key decides, because a cluster
    /// numbers its members anew at each change. The id finds a validator that has rotated its key.
    #[must_use]
    pub fn endpoint_of(&self, member: &Member) -> Option<&ValidatorInfo> {
        let by_id = || self.validators.iter().find(|validator| validator.id == member.id);
        self.validator_of(member.signer).or_else(by_id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_is_found_by_its_key_before_its_id() {
        let validator = |id: u8| ValidatorInfo {
            id: id.into(),
            owner: Address::ZERO,
            signer: Address::repeat_byte(id),
            node_id: ande_primitives::NodeId([id; 32].into()),
            rpc_endpoint: String::new(),
            stake: <_>::default(),
            weight: <_>::default(),
            status: crate::ValidatorStatus::Active,
        };
        let view = L1View { validators: [1, 2].map(validator).into(), ..L1View::default() };
        let found = |key| {
            let member = Member { signer: Address::repeat_byte(key), weight: 1, id: 1 };
            view.endpoint_of(&member).map(|it| it.id)
        };
        assert_eq!((found(2), found(9)), (Some(2), Some(1)));
    }

    #[test]
    fn young_entries_are_not_settled() {
        let mut view = ForcedView::known(3);
        let (never, long) = (Duration::ZERO, Duration::from_secs(3_600));
        assert_eq!((view.settled(never), view.settled(long)), (3, 3));
        view.grow(5);
        view.grow(5);
        view.grow(6);
        assert_eq!((view.tail, view.settled(never), view.settled(long)), (6, 6, 3));
        for tail in 7..100 {
            view.grow(tail);
        }
        assert_eq!((view.tail, view.settled(never), view.grown.len()), (99, 99, GROWTHS));
    }
}
