//! Applies [admission control](super::admission) and rate limits to everything that peers send, and
//! bans offenders.

use std::time::Instant;

use libp2p::PeerId;
use malachitebft_network::{Channel, Event};
use tracing::warn;

use super::{
    admission::{Decision, Envelope},
    bans::BAN,
    forwarding::{LARGE, Received},
    inbound::Inbound,
    rejection::Rejection,
    swarm::Behaviour,
    traffic::{Traffic, engine_id},
};

impl Traffic {
    /// Decides on a gossip message that has just arrived. Returns the event for Malachite if the message is accepted.
    pub(super) fn on_message(&mut self, received: Received, envelope: Envelope) -> Option<Event> {
        // A relay can replay an author's old envelopes, and an honest relay may be in another era
        // than this node. So only the messages that a peer has both authored and sent count against it.
        let (from, is_own) = (envelope.from, envelope.author == envelope.from);
        self.decide(received, envelope).unwrap_or_else(|rejection| {
            if rejection.is_fault() && is_own && self.peers.bans.strike(from, Instant::now()) {
                self.ban(from, rejection);
            }
            None
        })
    }

    /// Decides on the held messages that have become verifiable. Those count against nobody: during a long stall an honest
    /// peer repeats more votes than its quota allows at once.
    pub(super) fn on_progress(&mut self) -> Vec<Event> {
        let height = self.inbound.policy.progress.borrow().as_ref().map(|it| it.start.height);
        let Some(height) = height.filter(|new| self.inbound.height.replace(*new) != Some(*new))
        else {
            return Vec::new();
        };
        let due = self.inbound.backlog.take(height).into_iter();
        due.filter_map(|(received, envelope)| self.decide(received, envelope).ok()?).collect()
    }

    /// Relays a message and returns it as an event, or holds it, or rejects it.
    fn decide(
        &mut self,
        received: Received,
        envelope: Envelope,
    ) -> Result<Option<Event>, Rejection> {
        let (now, roster) = (Instant::now(), &self.peers.roster);
        let Inbound { policy, backlog, relay, .. } = &mut self.inbound;
        let decision = policy.admit(&envelope, roster, now);
        let gossip = &mut self.swarm.behaviour_mut().gossip;
        match decision {
            Decision::Accept => {
                let Envelope { channel, author, from, data } = envelope;
                if !relay.follow(policy.rates.relay(now)).take(now) {
                    received.discard(gossip);
                } else if channel == Channel::ProposalParts && data.len() >= LARGE {
                    self.held.hold(received);
                } else {
                    received.forward(gossip);
                }
                let (from, author) = (engine_id(&from), engine_id(&author));
                Ok(Some(match channel {
                    Channel::Liveness => Event::LivenessMessage(channel, from, data),
                    _ => Event::ConsensusMessage(channel, from, Some(author), data),
                }))
            }
            Decision::Hold(height) => {
                // Anybody can invent authors, so an unlisted author counts against the peer that has sent the message.
                let is_listed = roster.listed.contains_key(&envelope.author);
                let source = if is_listed { envelope.author } else { envelope.from };
                let bytes = envelope.data.len();
                for (evicted, _) in backlog.push(source, height, bytes, (received, envelope)) {
                    evicted.discard(gossip);
                    self.inbound.count(Rejection::Quota);
                }
                Ok(None)
            }
            Decision::Reject(rejection) => {
                received.discard(gossip);
                self.inbound.count(rejection);
                Err(rejection)
            }
        }
    }

    /// Whether an event of a protocol other than gossip is within the peer's rate limit. If it is not, the peer is banned.
    pub(super) fn allows_event(&mut self, peer: PeerId) -> bool {
        let now = Instant::now();
        let is_allowed = self.inbound.limits(peer, now).events.take(now);
        if !is_allowed {
            self.ban(peer, Rejection::Rate);
        }
        is_allowed
    }

    pub(super) fn ban(&mut self, peer: PeerId, reason: Rejection) {
        if self.peers.ban(peer, &mut self.swarm) {
            self.inbound.policy.metrics.p2p_bans.inc();
            let signer = self.peers.roster.listed.get(&peer).map(ToString::to_string);
            warn!(
                address = self.peers.address(&peer),
                signer,
                reason = reason.label(),
                seconds = BAN.as_secs(),
                "disconnecting a misbehaving peer"
            );
        }
    }

    /// Whether the peer is a member of the current validator set.
    pub(super) fn is_member(&self, peer: &PeerId) -> bool {
        let progress = self.inbound.policy.progress.borrow();
        progress.as_ref().is_some_and(|it| self.peers.roster.member(peer, &it.start.set).is_some())
    }

    /// Updates the limits that depend on which peers are members of the validator set.
    pub(super) fn apply_roster(&mut self) {
        let (now, roster) = (Instant::now(), &self.peers.roster);
        let Inbound { policy, limits, .. } = &mut self.inbound;
        limits.retain(|_, it| !(it.events.is_full(now) && it.statuses.is_full(now)));
        let members = policy.progress.borrow().as_ref().map(|it| roster.members(&it.start.set));
        let Some(members) = members else { return };
        let connected = self.swarm.connected_peers();
        let outsiders = connected.filter(|peer| !members.contains(peer)).copied().collect();
        let Behaviour { slots, gossip, .. } = self.swarm.behaviour_mut();
        gossip.set_outsiders(outsiders);
        slots.set_members(members, |peer| roster.listed.contains_key(peer));
    }
}
