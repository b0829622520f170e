//! A peer that sends damaged messages, and replays those of earlier heights and eras.

use super::{
    Network,
    links::{Gossip, Packet},
};
use crate::{
    fault::Group,
    world::{World, now, sleep},
};

const BURST: usize = 16;
const PAUSE_MS: u64 = 100;

impl Network {
    /// Floods the peers of a node in its name, until a time.
    pub(crate) async fn flood(&self, world: &World, node: usize, until: u64) {
        while now() < until {
            (0..BURST).for_each(|_| self.send_junk(world, node));
            sleep(PAUSE_MS).await;
        }
    }

    fn send_junk(&self, world: &World, node: usize) {
        let (mut state, mut random) = (self.state.lock(), world.random());
        if state.published.is_empty() {
            return;
        }
        let (channel, original) = &state.published[random.index(state.published.len())];
        let (channel, mut data) = (*channel, original.to_vec());
        let position = random.index(data.len());
        // A flipped bit may cost each peer a real signature recovery, so it is the rarest.
        match random.index(20) {
            0 => data[position] ^= 1 << random.index(8),
            1..5 => {}
            _ => data.truncate(position),
        }
        drop(random);
        let junk = Gossip::new(node, channel, data.into(), Group::ALL);
        for to in 0..world.nodes.len() {
            state.send(world, node, to, Packet::Gossip(junk.clone()));
        }
    }
}
