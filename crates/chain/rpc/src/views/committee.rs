//! Validator sets and the proposer schedule.

use alloy_primitives::{Address, B256};
use ande_primitives::{
    Committee, Epoch, EpochSet, Era, Height, QuorumFraction, ScheduleRules, Skip, Window,
};
use schemars::JsonSchema;
use serde::Serialize;

use crate::schema;

/// The frozen validator set of an epoch.
#[derive(Clone, Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "Committee")]
pub(crate) struct CommitteeView {
    /// Era of the set.
    #[schemars(with = "u64")]
    pub(crate) era: Era,
    /// The epoch.
    #[schemars(with = "u64")]
    pub(crate) epoch: Epoch,
    /// First height of the epoch.
    #[schemars(with = "u64")]
    pub(crate) start_height: Height,
    /// Last height of the epoch.
    #[schemars(with = "u64")]
    pub(crate) end_height: Height,
    /// Contract id of the set.
    pub(crate) set_id: u32,
    /// Seed of the schedule.
    #[schemars(with = "schema::Hash")]
    pub(crate) seed: B256,
    /// Schedule rules.
    #[schemars(with = "schema::Object")]
    pub(crate) rules: ScheduleRules,
    /// A certificate needs more than this fraction of the total weight.
    #[schemars(with = "schema::Object")]
    pub(crate) quorum: QuorumFraction,
    /// Sum of all weights.
    pub(crate) total_weight: u64,
    /// The number of members that may fail, heaviest first, before the chain stalls.
    pub(crate) fault_tolerance: usize,
    /// The members in contract order.
    #[schemars(with = "Vec<schema::Member>")]
    pub(crate) members: Committee,
    /// The final L1 block at which the set was read.
    pub(crate) l1_block: u64,
}

impl From<&EpochSet> for CommitteeView {
    fn from(set: &EpochSet) -> Self {
        let start_height = set.rules.epoch_start(set.epoch);
        Self {
            era: set.era,
            epoch: set.epoch,
            start_height,
            end_height: Height(start_height.0.saturating_add(set.rules.epoch_length() - 1)),
            set_id: set.set_id,
            seed: set.seed,
            rules: set.rules,
            quorum: set.quorum,
            total_weight: set.committee.total_weight(),
            fault_tolerance: set.committee.fault_tolerance(set.quorum),
            members: set.committee.clone(),
            l1_block: set.l1_block,
        }
    }
}

/// The scheduled proposer of a height.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct ScheduleEntry {
    /// The height.
    #[schemars(with = "u64")]
    pub(crate) height: Height,
    /// The epoch of the height.
    #[schemars(with = "u64")]
    pub(crate) epoch: Epoch,
    /// The window of the height.
    #[schemars(with = "u64")]
    pub(crate) window: Window,
    /// The number of proposers that are known to be skipped in the window.
    #[schemars(with = "u64")]
    pub(crate) skip: Skip,
    /// Signer of the proposer.
    #[schemars(with = "schema::Address")]
    pub(crate) proposer: Address,
    /// Contract id of the proposer.
    pub(crate) validator_id: u32,
}
