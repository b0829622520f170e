//! A second gossipsub for votes, proposals and shares, whose envelopes have no author and no signature.
//!
//! These messages are signed inside, and nobody asks who published them. Gossipsub checks the envelope of each copy, which takes
//! about as long as all else that is done with a vote. It signs all of its topics or none, and the first release wants all signed.

use std::{
    collections::HashSet,
    hash::{BuildHasher as _, RandomState},
};

use libp2p::{
    PeerId,
    gossipsub::{Message, MessageAuthenticity, MessageId, ValidationMode, Version},
};
use malachitebft_metrics::Registry;
use malachitebft_network::{BoxError, Channel, Config, behaviour::GossipsubBehaviour};

use super::gossip::{join, settings};
use crate::codec::is_share;

const CHANNELS: [Channel; 2] = [Channel::Consensus, Channel::ProposalParts];
/// As long as the ids of signed messages. Only an author can give two messages the same, as with those.
const ID_BYTES: usize = 8;

pub(super) fn gossip(
    config: &Config,
    registry: &mut Registry,
) -> Result<GossipsubBehaviour, BoxError> {
    let mut settings = settings(config);
    settings
        .protocol_id(format!("{}/anonymous", config.protocol_names.consensus), Version::V1_1)
        .validation_mode(ValidationMode::Anonymous)
        // Peers cannot know whose message they pass on. One that comes back is a copy, and no fault.
        .allow_self_origin(true)
        .message_id_fn(id);
    let registry = registry.sub_registry_with_prefix("anonymous");
    join(config, &CHANNELS, &settings, MessageAuthenticity::Anonymous, registry)
}

/// Covers the topic, or a peer could have a message dropped as a copy by sending it first under another.
fn id(Message { topic, data, .. }: &Message) -> MessageId {
    let topic = blake3::hash(topic.as_str().as_bytes());
    MessageId::new(&blake3::keyed_hash(topic.as_bytes(), data).as_bytes()[..ID_BYTES])
}

/// Whether a message may come this way. Other parts of blocks are kept by their publisher.
pub(super) fn allows(channel: Channel, message: &[u8]) -> bool {
    channel == Channel::Consensus || channel == Channel::ProposalParts && is_share(message)
}

/// Whether it should go this way. Shares in a mesh need [`IDONTWANT`](super::forwarding), which the library has only
/// under the protocol's usual name.
pub(super) fn suits(config: &Config, channel: Channel, message: &[u8]) -> bool {
    allows(channel, message) && (channel == Channel::Consensus || config.gossipsub.mesh_n == 0)
}

/// With a number by chance after it, so that a message which the engine repeats is not dropped as a copy.
pub(super) fn with_nonce(message: &[u8]) -> Vec<u8> {
    [message, &RandomState::new().hash_one(()).to_be_bytes()].concat()
}

pub(super) fn without_nonce(mut data: Vec<u8>) -> Vec<u8> {
    data.truncate(data.len().saturating_sub(size_of::<u64>()));
    data
}

/// The peers that had joined when they were last seen.
#[derive(Debug, Default)]
pub(super) struct Subscribers(HashSet<PeerId>);

impl Subscribers {
    /// Whether these peers are all among them, after a look at the connected ones. One without a connection matters too: it may
    /// get our messages from others.
    pub(super) fn include_all<'a>(
        &mut self,
        listed: impl ExactSizeIterator<Item = &'a PeerId>,
        gossip: &GossipsubBehaviour,
    ) -> bool {
        for (peer, topics) in gossip.all_peers() {
            match topics.len() == CHANNELS.len() {
                true => self.0.insert(*peer),
                false => self.0.remove(peer),
            };
        }
        let all = listed.len();
        self.0 = listed.filter(|peer| self.0.contains(peer)).copied().collect();
        self.0.len() == all
    }
}

#[cfg(test)]
mod tests {
    use libp2p::gossipsub::TopicHash;

    use super::*;

    #[test]
    fn only_the_same_data_under_the_same_topic_is_a_copy() {
        let ids = [("a", "bc"), ("a", "bc"), ("a", "bd"), ("b", "bc"), ("ab", "c")].map(
            |(topic, data)| {
                let (topic, data) = (TopicHash::from_raw(topic), data.into());
                id(&Message { topic, data, source: None, sequence_number: None })
            },
        );
        assert_eq!(ids[0], ids[1]);
        assert_eq!(HashSet::from(ids).len(), 4);
    }
}
