//! Signs that other validators are at work, between heights and at the start of one.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use alloy_primitives::Address;
use ande_primitives::{EpochSet, Height, NodeId};
use malachitebft_core_types::SignedMessage;
use malachitebft_sync::PeerId;
use tracing::{debug, info};

use super::{Service, Shared};
use crate::{
    actors::Observed,
    address::node_id,
    context::{Ctx, Proposal, Vote},
    shares::Way,
    wire::ProposalPart,
};

/// Unchecked messages of the next height that are kept until it can be checked.
const MAX_UNCHECKED: usize = 64;

impl Service {
    pub(super) fn on_connection(&mut self, peer: &PeerId, connected: bool) {
        let Some(node) = node_id(peer) else { return };
        let height = self.state.lowest();
        self.state.proposers.on_connection(node, connected, height);
        if !connected {
            self.state.tips.remove(peer);
            self.start_if_due();
            self.start_engine_if_due();
        }
        if self.shared.view.borrow().peers.contains(&node) == connected {
            return;
        }
        self.shared.view.send_modify(|view| match connected {
            true => view.peers.push(node),
            false => view.peers.retain(|known| *known != node),
        });
        let count = self.shared.view.borrow().peers.len();
        info!(%node, peers = count, "{}", if connected { "peer connected" } else { "peer gone" });
        self.state.connected.send_replace(count);
    }

    pub(super) fn on_status(&mut self, peer: &PeerId, tip: Height) {
        self.state.tips.insert(*peer, tip);
        // That goes through all peers, and most statuses are of heights that this node has.
        if self.state.upcoming.as_ref().is_some_and(|next| tip >= next.start.height) {
            self.check_tips();
        }
        self.start_engine_if_due();
    }

    pub(super) fn check_tips(&mut self) {
        let Some(next) = self.state.upcoming.as_ref().map(|next| next.start.height) else {
            return;
        };
        if self.is_decided_by_others(next) {
            self.note_active(next);
            self.state.proposers.expect_nobody();
            self.call_if_unheard(next, self.shared.config.propose_timeout / 4);
            self.start_if_due();
        }
    }

    /// So many say that they have decided this height that not all of them lie: more than a third of the connected
    /// peers or of the stake.
    pub(super) fn is_decided_by_others(&self, height: Height) -> bool {
        let tips = self.tips_of_signers();
        let ahead = tips.iter().filter(|(_, tip)| *tip >= height);
        let by_stake =
            |set: &EpochSet| weight_past(&tips, set, height) > set.committee.total_weight() / 3;
        ahead.count() > tips.len() / 3 || self.open_set().is_some_and(|(_, set)| by_stake(&set))
    }

    /// So many say that they have decided this height that the others are no quorum.
    pub(super) fn is_too_late_for(&self, height: Height) -> bool {
        self.open_set().is_some_and(|(_, set)| {
            let total = set.committee.total_weight();
            !set.quorum
                .is_reached(total - weight_past(&self.tips_of_signers(), &set, height), total)
        })
    }

    fn tips_of_signers(&self) -> Vec<(Address, Height)> {
        let peers: HashMap<NodeId, Address> =
            self.peers.borrow().iter().map(|peer| (peer.node_id, peer.signer)).collect();
        let tips = self.state.tips.iter();
        tips.filter_map(|(peer, tip)| Some((*peers.get(&node_id(peer)?)?, *tip))).collect()
    }

    fn note_active(&self, height: Height) {
        self.state.active_height.send_if_modified(|active| {
            let new = height > *active;
            *active = height.max(*active);
            new
        });
    }

    pub(super) fn on_observed_vote(&mut self, vote: SignedMessage<Ctx, Vote>) {
        let shared = &self.shared;
        let late = self.state.late_votes.vote(&shared.domain, &shared.height_sets, &vote);
        self.report_evidence(late);
        self.on_activity(Observed::Vote(vote));
    }

    pub(super) fn on_observed_proposal(&mut self, proposal: SignedMessage<Ctx, Proposal>) {
        let shared = &self.shared;
        let late = self.state.late_votes.proposal(&shared.domain, &shared.height_sets, &proposal);
        self.report_evidence(late);
        self.on_activity(Observed::Proposal(proposal.clone()));
        self.note_proposal(proposal);
    }

    pub(super) fn on_observed_part(&mut self, publisher: &PeerId, part: ProposalPart) {
        let ProposalPart::Share(share) = part else {
            return self.on_activity(Observed::Part(*publisher, part));
        };
        if let Some(node) = self.peer_of(publisher) {
            self.on_share(node, *share, Way::Published);
        }
    }

    /// Checks a message of the next height, now or when its set is known.
    pub(super) fn on_activity(&mut self, message: Observed) {
        let Some(height) = height_of(&message) else { return };
        let is_news = height > *self.state.active_height.borrow();
        if height < self.state.lowest() || !is_news && !self.state.proposers.is_awaited(height) {
            return;
        }
        let is_early = match self.open_set() {
            None => true,
            // The others are done with the height that runs here. A proposer does not say twice that
            // it is there; votes come in any number.
            Some((open, _)) => height == open.next() && !matches!(message, Observed::Vote(_)),
        };
        if !is_early {
            self.check_activity(&message);
            return;
        }
        if self.state.unchecked.len() == MAX_UNCHECKED {
            self.state.unchecked.pop_front();
        }
        self.state.unchecked.push_back(message);
    }

    /// The height that waits or runs, and its set.
    fn open_set(&self) -> Option<(Height, Arc<EpochSet>)> {
        let running = self.state.running.as_ref().filter(|running| !running.decided);
        let upcoming = self.state.upcoming.as_ref().map(|next| &next.start);
        let start = upcoming.or_else(|| running.map(|running| &running.start))?;
        Some((start.height, start.set.clone()))
    }

    /// Notes that a height is alive if a member of its committee has signed the message, and
    /// which one has.
    fn check_activity(&mut self, message: &Observed) {
        let Some((height, set)) =
            self.open_set().filter(|(open, _)| height_of(message) == Some(*open))
        else {
            return;
        };
        let Some(member) = member_at_work(&self.shared, &set, message) else {
            return;
        };
        if height > *self.state.active_height.borrow() {
            debug!(height = height.0, "another validator is at this height");
            self.note_active(height);
        }
        if let Observed::Part(_, ProposalPart::Pass(pass)) = message {
            self.state.proposers.on_pass(pass, member);
            self.state.leaders.on_pass(height, member);
        }
        if self.on_heard(height, member) {
            self.start_if_due();
        }
    }

    /// The node of a publisher that is one of the configured peers.
    pub(super) fn peer_of(&self, publisher: &PeerId) -> Option<NodeId> {
        node_id(publisher)
            .filter(|node| self.peers.borrow().iter().any(|peer| peer.node_id == *node))
    }
}

/// The weight of the members that have decided a height.
fn weight_past(tips: &[(Address, Height)], set: &EpochSet, height: Height) -> u64 {
    let ahead = tips.iter().filter(|(_, tip)| *tip >= height);
    let signers: HashSet<Address> = ahead.map(|(signer, _)| *signer).collect();
    let members = signers.into_iter().filter_map(|signer| set.committee.get(signer));
    members.map(|member| member.weight).sum()
}

/// The height that a message is of.
fn height_of(message: &Observed) -> Option<Height> {
    match message {
        Observed::Vote(vote) => Some(vote.message.height.into()),
        Observed::Proposal(proposal) => Some(proposal.message.height.into()),
        Observed::Part(_, ProposalPart::Init(init)) => Some(init.height),
        Observed::Part(_, ProposalPart::Wake(wake)) => Some(wake.height),
        Observed::Part(_, ProposalPart::Pass(pass)) => Some(pass.height),
        _ => None,
    }
}

/// The member of the committee that has signed a message.
fn member_at_work(shared: &Shared, set: &EpochSet, message: &Observed) -> Option<Address> {
    let is_member = |address: &Address| set.committee.get(*address).is_some();
    let verifier = &shared.verifier;
    match message {
        Observed::Vote(vote) => Some(vote.message.signer.0)
            .filter(is_member)
            .filter(|signer| verifier.is_vote_by(&vote.message, &vote.signature, *signer)),
        Observed::Proposal(proposal) => {
            Some(proposal.message.proposer.0).filter(is_member).filter(|signer| {
                verifier.is_proposal_by(&proposal.message, &proposal.signature, *signer)
            })
        }
        Observed::Part(_, ProposalPart::Init(init)) => {
            init.streamer(&shared.domain).ok().filter(is_member)
        }
        Observed::Part(_, ProposalPart::Wake(wake)) => {
            wake.caller(&shared.domain).ok().filter(is_member)
        }
        Observed::Part(_, ProposalPart::Pass(pass)) => {
            pass.proposer(&shared.domain).ok().filter(is_member)
        }
        _ => None,
    }
}
