//! Signs that other validators are at work, between heights and at the start of one.
//!
//! The network delivers only verified messages of members, and none above the height that the service last prepared.

use alloy_primitives::Address;
use ande_primitives::{Height, NodeId};
use malachitebft_core_types::SignedMessage;
use malachitebft_sync::PeerId;
use tracing::{debug, info};

use super::Service;
use crate::{
    address::node_id,
    context::{Ctx, Proposal, Vote},
    shares::Way,
    wire::ProposalPart,
};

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
    }

    /// Records that a height has to start. Returns whether that is news.
    pub(super) fn note_active(&self, height: Height) -> bool {
        self.state.active_height.send_if_modified(|active| {
            let new = height > *active;
            *active = height.max(*active);
            new
        })
    }

    pub(super) fn on_observed_vote(&mut self, vote: SignedMessage<Ctx, Vote>) {
        let shared = &self.shared;
        let late = self.state.late_votes.vote(&shared.domain, &shared.height_sets, &vote);
        self.report_evidence(late);
        self.on_activity(vote.height.into(), vote.signer.0);
    }

    pub(super) fn on_observed_proposal(&mut self, proposal: SignedMessage<Ctx, Proposal>) {
        let shared = &self.shared;
        let late = self.state.late_votes.proposal(&shared.domain, &shared.height_sets, &proposal);
        self.report_evidence(late);
        self.on_activity(proposal.height.into(), proposal.proposer.0);
        self.note_proposal(proposal);
    }

    pub(super) fn on_observed_part(&mut self, part: &ProposalPart) {
        match part {
            ProposalPart::Share(share) => self.on_share(share, Way::Published),
            ProposalPart::Wake(wake) => {
                if let Some(member) = self.shared.verifier.part_signer(wake) {
                    self.on_activity(wake.height, member);
                }
            }
            ProposalPart::Pass(pass) => {
                if let Some(member) = self.shared.verifier.part_signer(pass)
                    && self.is_news(pass.height)
                {
                    self.state.proposers.on_pass(pass, member);
                    self.state.leaders.on_pass(pass.height, member);
                    self.on_activity(pass.height, member);
                }
            }
            ProposalPart::Init(_) | ProposalPart::Data(_) => {}
        }
    }

    /// Whether a message of this height can still start the height, or end the wait for its proposer.
    fn is_news(&self, height: Height) -> bool {
        self.state.current().is_some_and(|start| start.height == height)
            && (height > *self.state.active_height.borrow()
                || self.state.proposers.is_awaited(height))
    }

    /// A member has signed a message of this height.
    fn on_activity(&mut self, height: Height, member: Address) {
        if !self.is_news(height) {
            return;
        }
        if self.note_active(height) {
            debug!(height = height.0, "another validator is at this height");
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
