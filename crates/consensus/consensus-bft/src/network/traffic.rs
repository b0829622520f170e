//! The network task, which executes Malachite's commands and reports incoming events.

use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

use alloy_primitives::Address;
use ande_consensus_api::PeerAddress;
use ande_net::peer::EndpointPolicy;
use bytes::Bytes;
use futures::StreamExt as _;
use libp2p::{
    PeerId,
    gossipsub::{self, PublishError},
    identify,
    metrics::{Metrics, Recorder as _},
    request_response::{InboundFailure, InboundRequestId, Message, OutboundFailure},
    swarm::{ListenError, SwarmEvent},
};
use malachitebft_metrics::SharedRegistry;
use malachitebft_network::{
    BoxError, Channel, Config, CtrlMsg, Event, NetworkIdentity, PeerIdExt as _,
    behaviour::NetworkEvent, handle::Handle, validator_proof,
};
use malachitebft_sync as sync;
use malachitebft_sync::{OutboundFailureReason, RawMessage, ResponseChannel};
use tokio::sync::{mpsc, watch};
use tracing::{Instrument as _, debug, error, warn};

use super::{
    admission::Envelope,
    forwarding::{HeldParts, LARGE, Received},
    handshakes::Handshakes,
    inbound::{Inbound, Policy},
    keep_warm::Warmth,
    peers::{Due, Peers},
    rejection::Rejection,
    status_pace::StatusPace,
    swarm::{self, Swarm},
};

/// Prefix of the network's metrics.
const METRICS_PREFIX: &str = "malachitebft_network";
/// Capacity of the command and event channels between the task and the actor.
const QUEUE: usize = 32;
/// Unanswered sync requests of all peers outside the validator set. Malachite queues 96 in total.
const OUTSIDER_SYNC_REQUESTS: usize = 32;

/// Starts the task.
pub(super) fn start(
    config: Config,
    forwarding_delay: Duration,
    identity: &NetworkIdentity,
    peers: watch::Receiver<Vec<PeerAddress>>,
    endpoints: EndpointPolicy,
    policy: Policy,
    registry: &SharedRegistry,
) -> Result<Handle, BoxError> {
    let warmth = Warmth::default();
    let mut swarm = registry.with_prefix(METRICS_PREFIX, |it| {
        swarm::listen(&config, policy.rates.clone(), warmth.clone(), identity, it)
    })?;
    let me = engine_id(swarm.local_peer_id());
    let mut traffic = Traffic {
        peers: Peers::new(peers, endpoints, &mut swarm),
        swarm,
        handshakes: Handshakes::default(),
        config,
        metrics: registry.with_prefix(METRICS_PREFIX, Metrics::new),
        answers: HashMap::new(),
        held: HeldParts::new(forwarding_delay),
        status_pace: StatusPace::default(),
        warmth,
        inbound: Inbound::new(policy),
    };
    traffic.ask_for_statuses();
    let ((order, orders), (event, events)) = (mpsc::channel(QUEUE), mpsc::channel(QUEUE));
    let task = tokio::spawn(traffic.run(orders, event).in_current_span());
    Ok(Handle::new(me, order, events, task))
}

pub(super) struct Traffic {
    pub swarm: Swarm,
    config: Config,
    pub peers: Peers,
    metrics: Metrics,
    handshakes: Handshakes,
    /// The response channel of each sync request, and whether a validator sent the request.
    answers: HashMap<InboundRequestId, (ResponseChannel, bool)>,
    pub held: HeldParts,
    status_pace: StatusPace,
    warmth: Warmth,
    pub inbound: Inbound,
}

impl Traffic {
    async fn run(mut self, mut orders: mpsc::Receiver<CtrlMsg>, events: mpsc::Sender<Event>) {
        loop {
            tokio::select! {
                event = self.swarm.select_next_some() => {
                    if let Some(event) = self.on_swarm(event) && events.send(event).await.is_err() {
                        return;
                    }
                }
                Ok(()) = self.inbound.policy.progress.changed() => {
                    for event in self.on_progress() {
                        if events.send(event).await.is_err() {
                            return;
                        }
                    }
                }
                order = orders.recv() => match order {
                    None | Some(CtrlMsg::Shutdown) => return,
                    Some(order) => self.obey(order),
                },
                Some(part) = self.held.due() => part.forward(&mut self.swarm.behaviour_mut().gossip),
                due = self.peers.due() => {
                    if matches!(due, Due::Tick) {
                        for peer in self.handshakes.due(Instant::now()) {
                            // This fails if the peer has already disconnected.
                            let _ = self.swarm.disconnect_peer_id(peer);
                        }
                        self.apply_roster();
                        self.ask_for_statuses_if_due();
                    }
                    self.peers.act(due, &mut self.swarm);
                }
            }
        }
    }

    fn obey(&mut self, order: CtrlMsg) {
        let peers = self.swarm.network_info().num_peers();
        let protocols = &mut self.swarm.behaviour_mut().protocols;
        let names = &self.config.channel_names;
        match order {
            CtrlMsg::Publish(channel, data) => self.publish(channel, data),
            CtrlMsg::Broadcast(channel, data) => {
                let Some(statuses) = protocols.broadcast.as_mut() else { return };
                if self.status_pace.tells(&data, peers, Instant::now()) {
                    statuses.broadcast(&channel.to_broadcast_topic(names), data);
                }
            }
            CtrlMsg::SyncRequest(peer, request, reply) => {
                let Some(sync) = protocols.sync.as_mut() else { return };
                let _ = reply.send(sync.send_request(peer.to_libp2p(), request));
            }
            CtrlMsg::SyncReply(request, data) => {
                if let Some(((answer, _), sync)) =
                    self.answers.remove(&request).zip(protocols.sync.as_mut())
                {
                    // This fails if the peer has disconnected or stopped waiting.
                    let _ = sync.send_response(answer, data);
                }
            }
            CtrlMsg::SyncCancelReply(request) => _ = self.answers.remove(&request),
            CtrlMsg::ValidatorProofVerified { peer_id, result, .. } if !result.is_valid() => {
                self.disconnect(peer_id.to_libp2p(), "its validator key proof is invalid");
            }
            CtrlMsg::ValidatorProofVerified { peer_id, public_key: Some(key), .. }
                if self.swarm.is_connected(&peer_id.to_libp2p()) =>
            {
                let key = Address::try_from(&key[..]).map(|key| (peer_id.to_libp2p(), key));
                self.peers.roster.proven.extend(key);
            }
            // The other commands concern only the state and the peer list of Malachite's own loop.
            _ => {}
        }
    }

    fn publish(&mut self, channel: Channel, data: Bytes) {
        if data.len() >= LARGE {
            self.warmth.renew();
        }
        let topic = channel.to_gossipsub_topic(&self.config.channel_names);
        match self.swarm.behaviour_mut().gossip.publish(topic, data) {
            // The node reports a lack of peers elsewhere.
            Ok(_) | Err(PublishError::NoPeersSubscribedToTopic) => {}
            Err(error) => error!(%channel, %error, "cannot publish a message"),
        }
    }

    fn on_swarm(&mut self, event: SwarmEvent<NetworkEvent>) -> Option<Event> {
        self.metrics.record(&event);
        match event {
            SwarmEvent::Behaviour(event) => return self.on_protocol(event),
            SwarmEvent::NewListenAddr { address, .. } => return Some(Event::Listening(address)),
            SwarmEvent::ConnectionEstablished { peer_id, num_established, endpoint, .. } => {
                let is_redial = self.peers.redials.on_connection(
                    peer_id,
                    endpoint.is_listener(),
                    Instant::now(),
                );
                match num_established.get() {
                    1 => self.peers.key_proofs.expect(peer_id),
                    _ if is_redial => self.disconnect(peer_id, "a new process has taken its place"),
                    _ => self.ask_for_statuses(),
                }
            }
            SwarmEvent::ConnectionClosed { peer_id, num_established, cause, .. } => {
                if let Some(cause) = cause {
                    warn!(address = self.peers.address(&peer_id), %cause, "connection closed");
                }
                if num_established == 0 {
                    self.peers.key_proofs.forget(&peer_id);
                    self.peers.redials.on_disconnect(&peer_id);
                    self.peers.roster.on_disconnect(&peer_id);
                    self.handshakes.on_disconnect(&peer_id);
                    if self.swarm.behaviour_mut().gossip.take_flooder(&peer_id) {
                        self.ban(peer_id, Rejection::Rate);
                    }
                    // Reported even for a peer that never identified itself, because Malachite may
                    // hold its status.
                    return Some(Event::PeerDisconnected(engine_id(&peer_id)));
                }
                self.ask_for_statuses();
            }
            SwarmEvent::OutgoingConnectionError { peer_id: Some(peer), error, .. } => {
                warn!(address = self.peers.address(&peer), %error, "a peer cannot be reached");
            }
            SwarmEvent::IncomingConnectionError {
                error: ListenError::Denied { .. },
                peer_id: Some(peer),
                send_back_addr,
                ..
            } => {
                // Log only the host: repeated lines are shown once, and an unauthenticated peer can
                // use any number of ports and identities.
                let from = send_back_addr.iter().next().map(|host| host.to_string());
                warn!(
                    from,
                    "rejected a node that is not a known peer, is banned, or has too many connections"
                );
                debug!(%peer, "refused");
            }
            _ => {}
        }
        None
    }

    fn on_protocol(&mut self, event: NetworkEvent) -> Option<Event> {
        match event {
            NetworkEvent::GossipSub(event) => self.on_gossip(event),
            NetworkEvent::Broadcast(event) => self.on_status(event),
            NetworkEvent::Sync(event) => self.on_sync(event),
            NetworkEvent::Identify(event) => self.on_identity(*event),
            NetworkEvent::ValidatorProof(validator_proof::Event::ProofReceived {
                peer,
                proof_bytes,
            }) => {
                self.peers.key_proofs.forget(&peer);
                Some(Event::ValidatorProofReceived { peer_id: engine_id(&peer), proof_bytes })
            }
            NetworkEvent::Ping(event) => {
                self.metrics.record(&event);
                None
            }
            NetworkEvent::ValidatorProof(_) | NetworkEvent::Discovery(_) => None,
        }
    }

    fn on_identity(&mut self, event: identify::Event) -> Option<Event> {
        self.metrics.record(&event);
        let identify::Event::Received { peer_id: peer, info, .. } = event else { return None };
        if !self.allows_event(peer) {
            return None;
        }
        if info.protocol_version != self.config.protocol_names.consensus {
            self.disconnect(peer, "it belongs to another chain");
            return None;
        }
        if !self.swarm.is_connected(&peer) {
            return None;
        }
        match self.handshakes.on_identify(peer, &info.agent_version, Instant::now()) {
            Ok(true) => {
                self.apply_roster();
                Some(Event::PeerConnected(engine_id(&peer)))
            }
            Ok(false) => None,
            Err(reason) => {
                if self.handshakes.should_report(peer) {
                    warn!(address = self.peers.address(&peer), %reason, "rejecting a peer");
                }
                None
            }
        }
    }

    fn on_gossip(&mut self, event: gossipsub::Event) -> Option<Event> {
        self.metrics.record(&event);
        match event {
            gossipsub::Event::Message { propagation_source: from, message_id, message } => {
                let names = &self.config.channel_names;
                let channel = Channel::from_gossipsub_topic_hash(&message.topic, names)?;
                let envelope =
                    Envelope { channel, author: message.source?, from, data: message.data.into() };
                self.on_message(Received { id: message_id, from }, envelope)
            }
            // Messages abandoned on a stalled link count as queued until the peer disconnects.
            gossipsub::Event::SlowPeer { peer_id, failed_messages } => {
                if failed_messages.priority > 0 {
                    self.disconnect(peer_id, "its send queue is full");
                }
                None
            }
            _ => None,
        }
    }

    fn on_status(&mut self, event: libp2p_scatter::Event) -> Option<Event> {
        use libp2p_scatter::Event::{Received, Subscribed, Unsubscribed};
        let (Subscribed(peer, topic) | Unsubscribed(peer, topic) | Received(peer, topic, _)) =
            event;
        if self.handshakes.is_rejected(&peer) {
            return None;
        }
        let channel = Channel::Sync;
        if topic != channel.to_broadcast_topic(&self.config.channel_names) {
            // The protocol keeps every topic that a peer names.
            self.ban(peer, Rejection::Malformed);
            return None;
        }
        let is_allowed = self.allows_event(peer) && self.inbound.allows_status(peer);
        let peer = engine_id(&peer);
        is_allowed.then(|| match event {
            Subscribed(..) => {
                self.status_pace.was_asked(Instant::now());
                Event::PeerSubscribed(peer, channel)
            }
            Unsubscribed(..) => Event::PeerUnsubscribed(peer, channel),
            Received(.., status) => Event::ConsensusMessage(channel, peer, Some(peer), status),
        })
    }

    fn on_sync(&mut self, event: sync::Event) -> Option<Event> {
        match event {
            sync::Event::Message { peer, message, .. } => Some(Event::Sync(match message {
                Message::Request { request_id, request, channel } => {
                    let is_member = self.is_member(&peer);
                    let of_outsiders = self.answers.values().filter(|(_, is_member)| !is_member);
                    let has_slot = is_member || of_outsiders.count() < OUTSIDER_SYNC_REQUESTS;
                    if !(self.allows_event(peer) && has_slot) {
                        return None;
                    }
                    self.answers.insert(request_id, (channel, is_member));
                    RawMessage::Request { request_id, peer: engine_id(&peer), body: request.0 }
                }
                Message::Response { request_id, response } => {
                    RawMessage::Response { request_id, peer: engine_id(&peer), body: response.0 }
                }
            })),
            sync::Event::OutboundFailure { request_id, peer, error, .. } => {
                let reason = match error {
                    OutboundFailure::DialFailure => OutboundFailureReason::DialFailure,
                    OutboundFailure::ConnectionClosed => OutboundFailureReason::ConnectionClosed,
                    OutboundFailure::Timeout => OutboundFailureReason::Timeout,
                    OutboundFailure::UnsupportedProtocols => {
                        OutboundFailureReason::UnsupportedProtocols
                    }
                    OutboundFailure::Io(_) => OutboundFailureReason::Io,
                };
                Some(Event::SyncRequestFailed { request_id, peer: engine_id(&peer), reason })
            }
            sync::Event::InboundFailure { request_id, peer, error, .. } => {
                self.answers.remove(&request_id);
                matches!(error, InboundFailure::ConnectionClosed)
                    .then(|| Event::SyncInboundRequestFailed { request_id, peer: engine_id(&peer) })
            }
            sync::Event::ResponseSent { .. } => None,
        }
    }

    /// Requests the peers' statuses. The protocol does so itself only on the first connection to a
    /// peer, which may be about to close.
    fn ask_for_statuses(&mut self) {
        self.status_pace.want_to_ask();
        self.ask_for_statuses_if_due();
    }

    fn ask_for_statuses_if_due(&mut self) {
        if self.status_pace.asks(self.swarm.network_info().num_peers(), Instant::now())
            && let Some(statuses) = self.swarm.behaviour_mut().protocols.broadcast.as_mut()
        {
            statuses.subscribe(Channel::Sync.to_broadcast_topic(&self.config.channel_names));
        }
    }

    /// Disconnects a peer, which is dialled again later.
    fn disconnect(&mut self, peer: PeerId, reason: &str) {
        warn!(address = self.peers.address(&peer), reason, "disconnecting a peer");
        // This fails if the peer has already disconnected.
        let _ = self.swarm.disconnect_peer_id(peer);
    }
}

pub(super) fn engine_id(peer: &PeerId) -> sync::PeerId {
    sync::PeerId::from_libp2p(peer)
}
