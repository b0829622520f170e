//! The receiving side of a node: its connections, admission control and bans.

use std::{sync::Arc, time::Instant};

use ande_consensus_bft::platform::{Bans, Decision, Envelope, Policy};
use ande_primitives::Height;
use malachitebft_network::{Channel, Event};
use malachitebft_sync::{OutboundFailureReason, RawMessage};
use tokio::sync::mpsc;

use super::{
    State,
    links::{Delivery, Gossip, Packet},
    request_ids,
};
use crate::{process::Process, world::World};

pub(super) struct Endpoint {
    process: Arc<Process>,
    /// The process of each node that this endpoint is connected to.
    pub(super) peers: Vec<Option<u64>>,
    policy: Policy,
    bans: Bans,
    /// Messages that wait for the validator set of their height, each with its sender.
    held: Vec<(Height, usize, Arc<Gossip>)>,
    events: mpsc::Sender<Event>,
}

impl Endpoint {
    pub(super) fn new(process: &Arc<Process>, policy: Policy, events: mpsc::Sender<Event>) -> Self {
        let peers = vec![None; process.world.nodes.len()];
        let (process, bans) = (process.clone(), Bans::default());
        let endpoint = Self { process, peers, policy, bans, held: Vec::new(), events };
        endpoint.emit(Event::Listening(libp2p::Multiaddr::empty()));
        endpoint
    }

    fn emit(&self, event: Event) {
        // The channel is closed while the engine shuts down.
        let _ = self.events.try_send(event);
    }
}

impl State {
    pub(super) fn update_connections(&mut self, world: &World) {
        for endpoint in self.endpoints.iter_mut().flatten() {
            endpoint.bans.expire(Instant::now());
        }
        for node in 0..world.nodes.len() {
            for other in (0..world.nodes.len()).filter(|other| *other != node) {
                let wanted = self.wanted_connection(world, node, other);
                let Some(endpoint) = &mut self.endpoints[node] else { continue };
                let before = std::mem::replace(&mut endpoint.peers[other], wanted);
                if before == wanted {
                    continue;
                }
                let peer = world.nodes[other].engine_peer();
                if before.is_some() {
                    world.log(format_args!("n{node} is disconnected from n{other}"));
                    let is_open = |_: &_, it: &mut (_, _, _)| (it.1, it.2) == (node, other);
                    for (_, (id, ..)) in self.requests.extract_if(.., is_open) {
                        let reason = OutboundFailureReason::ConnectionClosed;
                        let request_id = request_ids(id).0;
                        endpoint.emit(Event::SyncRequestFailed { request_id, peer, reason });
                    }
                    endpoint.emit(Event::PeerDisconnected(peer));
                }
                if wanted.is_some() {
                    endpoint.emit(Event::PeerConnected(peer));
                    endpoint.emit(Event::PeerSubscribed(peer, Channel::Sync));
                }
            }
        }
    }

    /// The process of `other` to which `node` is to be connected.
    fn wanted_connection(&self, world: &World, node: usize, other: usize) -> Option<u64> {
        let (ours, theirs) = (self.endpoints[node].as_ref()?, self.endpoints[other].as_ref()?);
        let is_closed = ours.bans.is_banned(&world.nodes[other].peer)
            || theirs.bans.is_banned(&world.nodes[node].peer)
            || world.partitions(node, other).any(|is_silent| !is_silent);
        // An open connection survives a silent partition and the peer's loss of power.
        let is_open = ours.peers[other] == Some(theirs.process.id)
            || world.can_reach(node, other)
                && !(ours.process.has_ended() || theirs.process.has_ended());
        (is_open && !is_closed).then_some(theirs.process.id)
    }

    pub(super) fn deliver(&mut self, world: &World, delivery: Delivery) {
        let Delivery { from, to, process, packet } = delivery;
        let Some(endpoint) = self.endpoints[to].as_ref().filter(|it| {
            it.process.id == process && !it.process.has_ended() && it.peers[from].is_some()
        }) else {
            return;
        };
        let peer = world.nodes[from].engine_peer();
        let (kind, event, body) = match packet {
            Packet::Gossip(gossip) => return self.admit(world, from, to, gossip, true),
            Packet::Status(body) => (
                "status",
                Event::ConsensusMessage(Channel::Sync, peer, Some(peer), body.clone()),
                body,
            ),
            Packet::Request(id, body) => {
                let request_id = request_ids(id).1;
                let request = RawMessage::Request { request_id, peer, body: body.clone() };
                ("sync request", Event::Sync(request), body)
            }
            Packet::Response(id, body) => {
                let request_id = request_ids(id).0;
                let response = RawMessage::Response { request_id, peer, body: body.clone() };
                ("sync response", Event::Sync(response), body)
            }
        };
        world.log(format_args!("n{to} < n{from} {kind} {:08x}", crc32fast::hash(&body)));
        endpoint.emit(event);
    }

    /// Decides again on the messages whose height the node has reached.
    pub(super) fn release_held(&mut self, world: &World, node: usize) {
        let Some(endpoint) = &mut self.endpoints[node] else { return };
        let reached = endpoint.policy.progress.borrow().as_ref().map(|it| it.start.height);
        let due = endpoint.held.extract_if(.., |(height, ..)| Some(*height) <= reached);
        for (_, from, gossip) in Vec::from_iter(due) {
            self.admit(world, from, node, gossip, false);
        }
    }

    /// Applies admission control. Only a message that has just arrived counts against its sender.
    fn admit(&mut self, world: &World, from: usize, to: usize, gossip: Arc<Gossip>, is_new: bool) {
        let Some(endpoint) = &mut self.endpoints[to] else { return };
        let (sender, author) = (&world.nodes[from], &world.nodes[gossip.author]);
        let (channel, data) = (gossip.channel, gossip.data.clone());
        let envelope = Envelope { channel, author: author.peer, from: sender.peer, data };
        let decision = endpoint.policy.admit(&envelope, &self.roster, Instant::now());
        let checksum = crc32fast::hash(&gossip.data);
        world.log(format_args!("n{to} < n{from} {channel:?} {checksum:08x} {decision:?}"));
        match decision {
            Decision::Accept => {
                let (sender, author) = (sender.engine_peer(), author.engine_peer());
                endpoint.emit(match channel {
                    Channel::Liveness => Event::LivenessMessage(channel, sender, envelope.data),
                    _ => Event::ConsensusMessage(channel, sender, Some(author), envelope.data),
                });
                if world.scenario.relays {
                    self.spread(world, to, &gossip);
                }
            }
            Decision::Hold(height) => endpoint.held.push((height, from, gossip)),
            Decision::Reject(rejection) => {
                let (now, bans) = (Instant::now(), &mut endpoint.bans);
                let is_strike = is_new && rejection.is_fault() && from == gossip.author;
                if is_strike && bans.strike(sender.peer, now) && bans.ban(sender.peer, now) {
                    world.log(format_args!("n{to} bans n{from}"));
                    world.count("peer banned");
                    self.update_connections(world);
                }
            }
        }
    }
}
