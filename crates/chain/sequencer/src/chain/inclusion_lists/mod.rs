//! Inclusion lists, with which validators take a censoring proposer's turn away. The rules IL1 to IL11
//! are in `docs/spec/inclusion-lists.md`.
//!
//! | Module | Job |
//! |---|---|
//! | [`own_list`] | the entries of this validator's list, and when they are due |
//! | [`voter`] | updates that list after each commit, and checks proposals against it |
//! | [`delivery`] | sends it to the next proposers |
//! | [`proposer`] | keeps the lists of the others, and adds their entries to this node's blocks |

mod delivery;
mod own_list;
mod proposer;
mod voter;

use std::collections::HashMap;

use ande_consensus_api::InclusionView;
use ande_primitives::NodeId;
use ande_txpool::InclusionRules;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

pub(super) use self::proposer::Owed;
use self::{own_list::OwnList, proposer::Received};
use super::{Chain, block_rules::BlockRules};

/// The state of inclusion lists in one node.
#[derive(Debug, Default)]
pub(super) struct InclusionLists {
    own: Mutex<OwnList>,
    /// Wakes the delivery when the own list is not empty.
    has_entries: Notify,
    received: Mutex<HashMap<NodeId, Received>>,
    view: watch::Sender<InclusionView>,
}

impl Chain {
    /// Shows this validator's list and its objections.
    #[must_use]
    pub fn inclusion_view(&self) -> watch::Receiver<InclusionView> {
        self.lists.view.subscribe()
    }

    /// Returns the rules of lists for a block on the tip, or `None` if the chain has no lists (IL1).
    fn inclusion_rules(&self, rules: BlockRules) -> Option<InclusionRules> {
        let floor = rules.floor.filter(|_| self.parts.membership.is_none())?;
        Some(InclusionRules::new(rules.room, self.parts.pool.base_fee(), floor, rules.fork))
    }
}
