//! The packets that are on their way, and the faults that delay or lose them.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use malachitebft_network::Channel;
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::{
    fault::{Group, Kind},
    world::{World, now},
};

/// A published message.
pub(super) struct Gossip {
    pub(super) author: usize,
    pub(super) channel: Channel,
    pub(super) data: Bytes,
    /// The nodes that have the message or are about to get it. Gossipsub would drop further copies.
    pub(super) reached: Mutex<Group>,
}

impl Gossip {
    pub(super) fn new(author: usize, channel: Channel, data: Bytes, reached: Group) -> Arc<Self> {
        Arc::new(Self { author, channel, data, reached: Mutex::new(reached) })
    }
}

pub(super) enum Packet {
    Gossip(Arc<Gossip>),
    Status(Bytes),
    Request(u64, Bytes),
    Response(u64, Bytes),
}

impl Packet {
    fn is_block_part(&self) -> bool {
        matches!(self, Self::Gossip(gossip) if gossip.channel == Channel::ProposalParts)
    }
}

pub(super) struct Delivery {
    pub(super) from: usize,
    pub(super) to: usize,
    /// The receiving process. A later process of the same node does not get the packet.
    pub(super) process: u64,
    pub(super) packet: Packet,
}

pub(super) struct Links {
    /// The packets by time of arrival and order of sending.
    in_flight: BTreeMap<(u64, u64), Delivery>,
    sent: u64,
    /// For each sender and receiver, the arrival of the last packet that keeps its order.
    last_arrival: Vec<Vec<u64>>,
    earlier: Arc<Notify>,
}

impl Links {
    pub(super) fn new(nodes: usize, earlier: Arc<Notify>) -> Self {
        let last_arrival = vec![vec![0; nodes]; nodes];
        Self { in_flight: BTreeMap::new(), sent: 0, last_arrival, earlier }
    }

    /// Schedules a packet's arrival. Returns false if the packet is lost.
    pub(super) fn send(
        &mut self,
        world: &World,
        from: usize,
        (to, process): (usize, u64),
        packet: Packet,
    ) -> bool {
        let mut random = world.random();
        let (mut delay, mut jitter) = (1 + random.within(0..world.scenario.latency), 0);
        let mut is_lost = !world.can_reach(from, to);
        for kind in world.faults_of(to) {
            match kind {
                Kind::Delay(ms) => delay += random.within(ms / 2..*ms),
                Kind::Reorder(ms) => jitter += random.within(0..*ms),
                Kind::Loss(percent) => is_lost |= random.percent(*percent),
                Kind::BlockLoss => is_lost |= packet.is_block_part(),
                _ => {}
            }
        }
        if is_lost {
            return false;
        }
        let last = &mut self.last_arrival[from][to];
        *last = (*last).max(now() + delay);
        let arrival = *last + jitter;
        if self.next_arrival().is_none_or(|next| arrival < next) {
            self.earlier.notify_one();
        }
        self.sent += 1;
        self.in_flight.insert((arrival, self.sent), Delivery { from, to, process, packet });
        true
    }

    pub(super) fn next_arrival(&self) -> Option<u64> {
        self.in_flight.first_key_value().map(|((arrival, _), _)| *arrival)
    }

    pub(super) fn pop_due(&mut self) -> Option<Delivery> {
        self.in_flight.first_entry().filter(|next| next.key().0 <= now()).map(|next| next.remove())
    }
}
