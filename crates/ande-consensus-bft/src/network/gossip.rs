//! Gossipsub as the library sets it up, but no peer takes the id of another's message, and what was
//! asked for in vain is asked for again.

use std::{
    collections::HashMap,
    hash::{Hash as _, Hasher as _},
    mem,
    time::{Duration, Instant},
};

use libp2p::{
    PeerId,
    gossipsub::{
        ConfigBuilder, Message, MessageAuthenticity, MessageId, PeerScoreParams,
        WhitelistSubscriptionFilter,
    },
    identity::Keypair,
};
use malachitebft_metrics::Registry;
use malachitebft_network::{BoxError, Channel, Config, behaviour::GossipsubBehaviour};
use parking_lot::Mutex;
use seahash::SeaHasher;

/// Bytes of an envelope besides its topic, at most: author, number, signature.
const ENVELOPE: usize = 128;
/// Time after which a message may be asked for again. Peers tell for three seconds that they have
/// it.
const ANSWER: Duration = Duration::from_millis(500);
/// Longer than gossipsub takes a message with a known id for a copy.
const ID_MEMORY: Duration = Duration::from_secs(90);

/// Gossipsub that has joined the topics of consensus.
pub(super) fn gossip(
    config: &Config,
    keys: &Keypair,
    registry: &mut Registry,
) -> Result<GossipsubBehaviour, BoxError> {
    let ids = Mutex::new(MessageIds::new(Instant::now()));
    let mut settings = settings(config);
    settings
        .message_id_fn(move |message| ids.lock().id(hash(message), message.source, Instant::now()));
    join(config, &settings, keys, registry)
}

fn settings(config: &Config) -> ConfigBuilder {
    let (mesh, names, sizes) =
        (config.gossipsub, &config.channel_names, config.pubsub_max_size_per_topic);
    let mut settings = ConfigBuilder::default();
    settings
        .max_transmit_size(config.pubsub_max_size)
        .mesh_n(mesh.mesh_n)
        .mesh_n_low(mesh.mesh_n_low)
        .mesh_n_high(mesh.mesh_n_high)
        .mesh_outbound_min(mesh.mesh_outbound_min)
        .iwant_followup_time(ANSWER)
        .flood_publish(mesh.enable_flood_publish)
        // Gossipsub relays a message only after admission control has accepted it.
        .validate_messages();
    for (channel, size) in [
        (Channel::Consensus, sizes.consensus),
        (Channel::ProposalParts, sizes.proposal_parts),
        (Channel::Liveness, sizes.liveness),
    ] {
        let size = size
            .map_or(config.pubsub_max_size, |size| size + ENVELOPE + channel.as_str(names).len());
        settings.max_transmit_size_for_topic(size, channel.to_gossipsub_topic(names).hash());
    }
    settings
}

/// Gossipsub that knows only the topics of consensus.
fn join(
    config: &Config,
    settings: &ConfigBuilder,
    keys: &Keypair,
    registry: &mut Registry,
) -> Result<GossipsubBehaviour, BoxError> {
    let topics = Channel::consensus()
        .iter()
        .map(|channel| channel.to_gossipsub_topic(&config.channel_names));
    let mut gossip = GossipsubBehaviour::new_with_subscription_filter(
        MessageAuthenticity::Signed(keys.clone()),
        settings.build()?,
        WhitelistSubscriptionFilter(topics.clone().map(|topic| topic.hash()).collect()),
    )?;
    // Only the application score counts. Without scoring, gossipsub never stops waiting for a
    // message that it requested.
    let scores = PeerScoreParams {
        ip_colocation_factor_weight: 0.0,
        behaviour_penalty_weight: 0.0,
        slow_peer_weight: 0.0,
        ..PeerScoreParams::default()
    };
    gossip.with_peer_score(scores, Default::default())?;
    let mut gossip =
        gossip.with_metrics(registry.sub_registry_with_prefix("gossipsub"), Default::default());
    for topic in topics {
        gossip.subscribe(&topic)?;
    }
    Ok(gossip)
}

/// The id of a message in v0.1.0, by which nodes tell each other what they have.
fn hash(message: &Message) -> u64 {
    let mut hasher = SeaHasher::new();
    message.hash(&mut hasher);
    hasher.finish()
}

/// Anybody can make a message with a given [`hash`], and the true one would then be dropped as a
/// copy. So a hash is the id only for the author who used it first.
struct MessageIds {
    authors: HashMap<u64, Option<PeerId>>,
    /// Those of the time before `since`.
    older: HashMap<u64, Option<PeerId>>,
    since: Instant,
}

impl MessageIds {
    fn new(now: Instant) -> Self {
        Self { authors: HashMap::new(), older: HashMap::new(), since: now }
    }

    fn id(&mut self, hash: u64, author: Option<PeerId>, now: Instant) -> MessageId {
        if now - self.since > ID_MEMORY {
            (self.older, self.since) = (mem::take(&mut self.authors), now);
        }
        let first =
            self.authors.entry(hash).or_insert_with(|| *self.older.get(&hash).unwrap_or(&author));
        let other = author.filter(|_| author != *first).map(PeerId::to_bytes);
        [&hash.to_be_bytes()[..], &other.unwrap_or_default()].concat().into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nobody_takes_the_id_of_anothers_message() {
        let (start, [thief, author]) = (Instant::now(), [(); 2].map(|()| Some(PeerId::random())));
        let mut ids = MessageIds::new(start);
        let taken = ids.id(7, thief, start + ID_MEMORY);
        assert_eq!(taken.0, 7_u64.to_be_bytes());
        let own = ids.id(7, author, start + ID_MEMORY * 2);
        assert_ne!(own, taken);
        assert_eq!(ids.id(7, author, start + ID_MEMORY * 2), own, "a copy is one");
        for later in [4, 6] {
            ids.id(8, thief, start + ID_MEMORY * later);
        }
        assert_eq!(ids.id(7, author, start + ID_MEMORY * 6), taken, "it is forgotten");
    }
}
