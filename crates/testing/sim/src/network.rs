//! The consensus network in memory. It replaces libp2p, below Malachite's network actor and ANDE's
//! admission control.

mod endpoint;
mod flood;
mod links;

use std::{collections::BTreeMap, sync::Arc};

use ande_consensus_bft::platform::{Policy, Roster};
use bytes::Bytes;
use libp2p::request_response::{InboundRequestId, OutboundRequestId};
use malachitebft_network::{Channel, CtrlMsg, handle::Handle};
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc};

use self::{
    endpoint::Endpoint,
    links::{Gossip, Links, Packet},
};
use crate::{
    fault::Group,
    key::Key,
    node::Node,
    process::Process,
    world::{World, now, sleep},
};

/// Capacity of the channels between an endpoint and Malachite's network actor.
const QUEUE: usize = 1 << 16;

pub(crate) struct Network {
    state: Mutex<State>,
    /// Notified when a packet becomes the next one to arrive.
    earlier: Arc<Notify>,
}

struct State {
    roster: Roster,
    /// The endpoint of each node whose engine listens, or that lost power while it listened.
    endpoints: Vec<Option<Endpoint>>,
    links: Links,
    /// The sync requests without a response, each with its sender and its receiver.
    requests: BTreeMap<InboundRequestId, (u64, usize, usize)>,
    last_request: u64,
    /// All gossip of the run, for flooders to replay.
    published: Vec<(Channel, Bytes)>,
}

impl Network {
    pub(crate) fn new(nodes: &[Node], keys: &[Key]) -> Self {
        let earlier = Arc::new(Notify::new());
        let listed = nodes.iter().map(|node| (node.peer, keys[node.key].address)).collect();
        let state = State {
            roster: Roster { listed, ..Roster::default() },
            endpoints: nodes.iter().map(|_| None).collect(),
            links: Links::new(nodes.len(), earlier.clone()),
            requests: BTreeMap::new(),
            last_request: 0,
            published: Vec::new(),
        };
        Self { state: Mutex::new(state), earlier }
    }

    /// Delivers each packet at its time.
    pub(crate) async fn run(&self, world: &World) {
        loop {
            let next = {
                let mut state = self.state.lock();
                while let Some(delivery) = state.links.pop_due() {
                    state.deliver(world, delivery);
                }
                state.links.next_arrival()
            };
            tokio::select! {
                biased;
                () = self.earlier.notified() => {}
                () = sleep(next.unwrap_or(0).saturating_sub(now())), if next.is_some() => {}
            }
        }
    }

    /// Opens and closes connections as the nodes, the partitions and the bans require.
    pub(crate) fn update_connections(&self, world: &World) {
        self.state.lock().update_connections(world);
    }

    /// Closes the connections of a node.
    pub(crate) fn close(&self, world: &World, node: usize) {
        let mut state = self.state.lock();
        state.endpoints[node] = None;
        state.update_connections(world);
    }

    /// Publishes a message in the name of a node.
    pub(crate) fn publish(&self, world: &World, node: usize, channel: Channel, data: Bytes) {
        self.state.lock().obey(world, node, CtrlMsg::Publish(channel, data));
    }

    /// Starts the transport of a process.
    pub(crate) fn listen(&'static self, process: Arc<Process>, policy: Policy) -> Handle {
        let ((order, mut orders), (event, events)) = (mpsc::channel(QUEUE), mpsc::channel(QUEUE));
        let (world, node, mut progress) = (process.world, process.node, policy.progress.clone());
        self.state.lock().endpoints[node.index] = Some(Endpoint::new(&process, policy, event));
        let task = tokio::spawn(async move {
            loop {
                let order = tokio::select! {
                    Ok(()) = progress.changed() => None,
                    order = orders.recv() => Some(order.unwrap_or(CtrlMsg::Shutdown)),
                };
                match order {
                    _ if process.has_ended() => break,
                    Some(CtrlMsg::Shutdown) => break self.close(world, node.index),
                    Some(order) => self.state.lock().obey(world, node.index, order),
                    None => self.state.lock().release_held(world, node.index),
                }
            }
        });
        Handle::new(node.engine_peer(), order, events, task)
    }
}

impl State {
    fn obey(&mut self, world: &World, node: usize, order: CtrlMsg) {
        match order {
            CtrlMsg::Publish(channel, data) => {
                self.published.push((channel, data.clone()));
                self.spread(
                    world,
                    node,
                    &Gossip::new(node, channel, data, Group::from_index(node)),
                );
            }
            CtrlMsg::Broadcast(_, status) => {
                for to in 0..world.nodes.len() {
                    self.send(world, node, to, Packet::Status(status.clone()));
                }
            }
            CtrlMsg::SyncRequest(peer, body, reply) => {
                self.last_request += 1;
                let (id, (outbound, inbound)) = (self.last_request, request_ids(self.last_request));
                let _ = reply.send(outbound);
                if let Some(to) = world.nodes.iter().position(|it| it.engine_peer() == peer) {
                    self.requests.insert(inbound, (id, node, to));
                    self.send(world, node, to, Packet::Request(id, body));
                }
            }
            CtrlMsg::SyncReply(request, body) => {
                if let Some((id, to, _)) = self.requests.remove(&request) {
                    self.send(world, node, to, Packet::Response(id, body));
                }
            }
            _ => {}
        }
    }

    /// Sends a gossip message to the peers that do not have it yet.
    fn spread(&mut self, world: &World, from: usize, gossip: &Arc<Gossip>) {
        for to in 0..world.nodes.len() {
            let is_new = !gossip.reached.lock().has(to);
            if is_new && self.send(world, from, to, Packet::Gossip(gossip.clone())) {
                gossip.reached.lock().add(to);
            }
        }
    }

    /// Sends a packet if the nodes are connected. Returns whether the packet is on its way.
    fn send(&mut self, world: &World, from: usize, to: usize, packet: Packet) -> bool {
        let receiver = self.endpoints[from].as_ref().and_then(|endpoint| endpoint.peers[to]);
        receiver.is_some_and(|process| self.links.send(world, from, (to, process), packet))
    }
}

/// Makes libp2p's identifiers of a request, which Malachite's events need and which have no
/// constructor.
#[allow(unsafe_code)]
fn request_ids(id: u64) -> (OutboundRequestId, InboundRequestId) {
    // SAFETY: each type is a struct with one `u64` and no invariant. `transmute` checks the size.
    unsafe { std::mem::transmute::<(u64, u64), _>((id, id)) }
}
