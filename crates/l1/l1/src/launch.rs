//! How far a new chain is from its launch.

use std::fmt;

use ande_primitives::Era;
use serde::{Deserialize, Serialize};

use crate::{L1View, ValidatorStatus};

/// The state of a chain whose first validator set is not final on L1 yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LaunchProgress {
    /// Number of active validators in the contract.
    pub registered: usize,
    /// The contract's `minValidators`.
    pub needed: usize,
    /// Whether the latest L1 block has the launch.
    pub sent: bool,
}

impl LaunchProgress {
    /// Returns the progress, or `None` if the chain has launched or L1 has not been read.
    ///
    /// The view also lacks the launch while the final L1 state is unreadable, so call this only
    /// for a node without blocks.
    #[must_use]
    pub fn from_view(view: &L1View) -> Option<Self> {
        let config = view.config.filter(|_| !view.launched && view.era == Era(0))?;
        let active = view.validators.iter().filter(|it| it.status == ValidatorStatus::Active);
        Some(Self {
            registered: active.count(),
            needed: config.min_validators.into(),
            sent: view.latest_frozen_epoch.is_some(),
        })
    }

    /// Returns what has to happen next.
    #[must_use]
    pub const fn remedy(&self) -> &'static str {
        if self.sent {
            "blocks start when the L1 block with the launch is final"
        } else if self.registered < self.needed {
            "the remaining operators must run `ande validator register`"
        } else {
            "the contract's owner must send launch()"
        }
    }
}

impl fmt::Display for LaunchProgress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {} validators have registered", self.registered, self.needed)
    }
}
