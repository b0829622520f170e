//! Configures gossipsub: topics, size limits, message ids and peer scoring.

use std::time::Duration;

use libp2p::{
    gossipsub::{
        ConfigBuilder, Message, MessageAuthenticity, MessageId, PeerScoreParams,
        WhitelistSubscriptionFilter,
    },
    identity::Keypair,
};
use malachitebft_metrics::Registry;
use malachitebft_network::{BoxError, Channel, Config, behaviour::GossipsubBehaviour};

/// Maximum size of an envelope's author, sequence number and signature.
const ENVELOPE: usize = 128;
/// Time after which a message may be requested again. Peers advertise a message for three seconds.
const IWANT_TIMEOUT: Duration = Duration::from_millis(500);
/// Length of a message id, as on Ethereum's consensus network.
const ID_BYTES: usize = 20;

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
        .message_id_fn(message_id)
        .iwant_followup_time(IWANT_TIMEOUT)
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

/// Creates a gossipsub behaviour that subscribes to the consensus topics and ignores all others.
pub(super) fn gossip(
    config: &Config,
    keys: &Keypair,
    registry: &mut Registry,
) -> Result<GossipsubBehaviour, BoxError> {
    let topics = Channel::consensus()
        .iter()
        .map(|channel| channel.to_gossipsub_topic(&config.channel_names));
    let mut gossip = GossipsubBehaviour::new_with_subscription_filter(
        MessageAuthenticity::Signed(keys.clone()),
        settings(config).build()?,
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

/// Gossipsub drops a message whose id it has seen. The id therefore covers the author, so that no
/// peer can suppress another's message, and the data, so that no author can hide a message behind
/// another one. The sequence number lets an author repeat a message.
fn message_id(message: &Message) -> MessageId {
    let author = message.source.map(|author| author.to_bytes()).unwrap_or_default();
    let sequence = message.sequence_number.unwrap_or_default().to_be_bytes();
    let mut hasher = blake3::Hasher::new();
    for field in [&author[..], &sequence, message.topic.as_str().as_bytes(), &message.data] {
        hasher.update(&(field.len() as u64).to_be_bytes()).update(field);
    }
    MessageId::new(&hasher.finalize().as_bytes()[..ID_BYTES])
}

#[cfg(test)]
mod tests {
    use libp2p::{PeerId, gossipsub::TopicHash};

    use super::*;

    #[test]
    fn the_id_covers_every_field_of_a_message() {
        let message = Message {
            source: Some(PeerId::random()),
            data: b"data".to_vec(),
            sequence_number: Some(1),
            topic: TopicHash::from_raw("votes"),
        };
        for other in [
            Message { source: Some(PeerId::random()), ..message.clone() },
            Message { data: b"other".to_vec(), ..message.clone() },
            Message { sequence_number: Some(2), ..message.clone() },
            Message { topic: TopicHash::from_raw("parts"), ..message.clone() },
        ] {
            assert_ne!(message_id(&other), message_id(&message), "{other:?}");
        }
    }
}
