//! The consensus modes and the rules that distinguish them.

use ande_primitives::{EpochSet, ScheduleMode, ScheduleRules};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The consensus mode, which determines the quorum and how proposers are chosen.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, clap::ValueEnum,
)]
#[serde(rename_all = "snake_case")]
pub enum Mode {
    /// BFT consensus among the validators of the L1 contract, who take turns proposing. A block
    /// needs more than two thirds of the stake. The other modes need no L1 and trust all of their
    /// nodes.
    #[default]
    Contract,
    /// The first node sequences alone. The other nodes follow it, and there is no automatic
    /// failover.
    Single,
    /// A block needs a majority of the nodes. The leader rotates in a hash-based order.
    Rotating,
    /// A block needs a majority of the nodes. The first healthy node in the list is the leader.
    Health,
    /// A block needs a majority of the nodes. One node leads until it fails, as in Raft.
    Raft,
}

/// The rules of a [`Mode`].
#[derive(Clone, Copy, Debug)]
pub struct ModeRules {
    name: &'static str,
    /// Whether only the first member votes.
    pub only_first_votes: bool,
    /// The leader schedule for one operator's own nodes, or `None` if the contract defines the
    /// schedule.
    pub schedule: Option<ScheduleMode>,
}

impl Mode {
    /// Returns the rules of this mode. This is the only function that distinguishes all modes.
    /// Other code only asks whether the chain has a contract.
    #[must_use]
    pub const fn rules(self) -> ModeRules {
        let (name, schedule) = match self {
            Self::Contract => ("contract", None),
            Self::Single => ("single", Some(ScheduleMode::Standing)),
            Self::Rotating => ("rotating", Some(ScheduleMode::Wheel)),
            Self::Health => ("health", Some(ScheduleMode::Ranked)),
            Self::Raft => ("raft", Some(ScheduleMode::Standing)),
        };
        ModeRules { name, only_first_votes: matches!(self, Self::Single), schedule }
    }

    /// Returns the schedule with which a contract assigns proposer windows to one operator's
    /// validators, or `None` for mode `contract`.
    #[must_use]
    pub const fn contract_schedule(self) -> Option<ScheduleMode> {
        self.rules().schedule
    }

    /// Infers the mode from the quorum and schedule of a validator set.
    #[must_use]
    pub fn from_set(set: &EpochSet) -> Self {
        let rules = set.rules;
        match rules.mode() {
            _ if !set.quorum.is_majority() => Self::Contract,
            _ if set.committee.size() == 1 => Self::Single,
            ScheduleMode::Standing => Self::Raft,
            // A configured Raft cluster is a ranked schedule with a single, endless window.
            ScheduleMode::Ranked if rules.rotation_interval() == ScheduleRules::ONE_WINDOW => {
                Self::Raft
            }
            ScheduleMode::Ranked => Self::Health,
            ScheduleMode::RoundRobin | ScheduleMode::Weighted | ScheduleMode::Wheel => {
                Self::Rotating
            }
        }
    }

    /// Returns the mode's name in the configuration.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.rules().name
    }

    /// Returns whether a leader's turn ends after a fixed number of blocks.
    #[must_use]
    pub const fn has_rotation(self) -> bool {
        !matches!(self.rules().schedule, Some(ScheduleMode::Standing))
    }
}
