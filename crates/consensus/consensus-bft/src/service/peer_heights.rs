//! Whether the other validators have already decided a height, so that this node has to catch up.
//!
//! A status message is only a claim. The node believes such claims when more stake makes them than can be faulty.
//! Otherwise it needs a certificate, which Malachite's sync requests fetch from any peer that claims to be ahead. That
//! also serves a node whose validator set is so old that its members have left.

use std::collections::{HashMap, HashSet};

use alloy_primitives::Address;
use ande_primitives::{EpochSet, Height, NodeId};
use malachitebft_core_types::CommitCertificate;
use malachitebft_sync::PeerId;

use super::{Service, stake::weight};
use crate::{address::node_id, certificate::to_chain, context::Ctx};

/// Heights for which certificates from sync responses are kept. Malachite requests at most 40 heights at a time.
const SYNCED_HEIGHTS: usize = 256;

impl Service {
    pub(super) fn on_status(&mut self, peer: &PeerId, tip: Height) {
        self.state.tips.insert(*peer, tip);
        // That goes through all peers, and most statuses are of heights that this node has.
        if self.state.upcoming.as_ref().is_some_and(|next| tip >= next.start.height) {
            self.check_tips();
        }
        self.start_engine_if_due();
    }

    pub(super) fn on_synced_certificates(&mut self, certificates: Vec<CommitCertificate<Ctx>>) {
        let lowest = self.state.lowest();
        let synced = &mut self.state.synced;
        synced.extend(certificates.into_iter().map(|it| (it.height.into(), it)));
        *synced = synced.split_off(&lowest);
        while synced.len() > SYNCED_HEIGHTS {
            synced.pop_last();
        }
        self.check_tips();
        self.start_engine_if_due();
    }

    /// Starts the next height if the others have decided it.
    pub(super) fn check_tips(&mut self) {
        self.verify_synced_certificate();
        let Some(next) = self.state.upcoming.as_ref().map(|next| next.start.height) else {
            return;
        };
        if self.is_decided_by_others(next) {
            self.note_active(next);
            self.state.proposers.expect_nobody();
            self.start_if_due();
        }
    }

    fn verify_synced_certificate(&mut self) {
        let Some(start) = self.state.current().cloned() else { return };
        let Some(decided) = self.state.synced.remove(&start.height) else { return };
        let (set, verifier) = (&start.set, &self.shared.verifier);
        if to_chain(&decided, set.era, set.epoch)
            .is_ok_and(|certificate| verifier.check_certificate(&certificate, set).is_ok())
        {
            self.state.certified = Some(start.height);
        }
    }

    /// Whether a certificate, or the claim of at least one honest member, shows that this height is decided.
    pub(super) fn is_decided_by_others(&self, height: Height) -> bool {
        self.state.certified == Some(height)
            || self.state.current().is_some_and(|start| {
                let set = &start.set;
                // Where a majority decides, the nodes trust each other.
                let faulty =
                    if set.quorum.is_majority() { 0 } else { set.committee.total_weight() / 3 };
                self.weight_past(set, height) > faulty
            })
    }

    /// Whether so much stake claims to have decided this height that the remaining stake is no quorum.
    pub(super) fn is_too_late_for(&self, height: Height) -> bool {
        self.state.current().is_some_and(|start| {
            let total = start.set.committee.total_weight();
            !start.set.quorum.is_reached(total - self.weight_past(&start.set, height), total)
        })
    }

    /// The weight of the members that claim to have decided a height.
    fn weight_past(&self, set: &EpochSet, height: Height) -> u64 {
        let peers: HashMap<NodeId, Address> =
            self.peers.borrow().iter().map(|peer| (peer.node_id, peer.signer)).collect();
        let ahead = self.state.tips.iter().filter(|(_, tip)| **tip >= height);
        let signers: HashSet<Address> =
            ahead.filter_map(|(peer, _)| peers.get(&node_id(peer)?).copied()).collect();
        weight(set, &signers)
    }
}
