//! When a message goes on to the peers of the mesh.
//!
//! All get a block from its proposer at about the same time, and tell each other so (`IDONTWANT`). Passed on at once, it would
//! cross that word and reach everybody several times. So its large parts wait, and then go only to those who have said nothing.

use std::{collections::VecDeque, time::Duration};

use libp2p::{
    PeerId,
    gossipsub::{MessageAcceptance, MessageId},
};
use malachitebft_network::behaviour::GossipsubBehaviour;
use tokio::time::{Instant, sleep_until};

/// Bytes of a part that waits.
pub(super) const LARGE: usize = 16 << 10;

/// A message that gossipsub keeps until it is told to pass it on.
pub(super) struct Received {
    pub(super) id: MessageId,
    pub(super) from: PeerId,
}

impl Received {
    pub(super) fn forward(&self, gossip: &mut GossipsubBehaviour) {
        gossip.report_message_validation_result(&self.id, &self.from, MessageAcceptance::Accept);
    }

    /// Removes the message from gossipsub's cache without relaying it.
    pub(super) fn discard(&self, gossip: &mut GossipsubBehaviour) {
        gossip.report_message_validation_result(&self.id, &self.from, MessageAcceptance::Ignore);
    }
}

/// The parts that wait, oldest first.
pub(super) struct HeldParts {
    delay: Duration,
    parts: VecDeque<(Instant, Received)>,
}

impl HeldParts {
    pub(super) const fn new(delay: Duration) -> Self {
        Self { delay, parts: VecDeque::new() }
    }

    pub(super) fn hold(&mut self, part: Received) {
        self.parts.push_back((Instant::now() + self.delay, part));
    }

    /// The oldest when its time has come; none at once when none waits. Cancelling loses nothing.
    pub(super) async fn due(&mut self) -> Option<Received> {
        sleep_until(self.parts.front()?.0).await;
        self.parts.pop_front().map(|(_, part)| part)
    }
}
