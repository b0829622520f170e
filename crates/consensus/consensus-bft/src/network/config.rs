//! Settings of the validators' network.

use std::time::Duration;

use ande_net::peer::PROTOCOL_VERSION;
use malachitebft_network::{
    ChannelNames, Config, DiscoveryConfig, GossipSubConfig, ProtocolNames, PubSubMaxSizePerTopic,
    PubSubProtocol, TransportProtocol,
};

use super::swarm::multiaddr;
use crate::{BftConfig, Timing};

/// Twice the time in which peers tell each other what messages they have.
const SLOW_BLOCKS: Duration = Duration::from_secs(2);
/// The time in which a peer on another continent says that it has a part. A shorter delay would relay
/// every block to all peers again.
const MAX_FORWARDING_DELAY: Duration = Duration::from_millis(250);

/// The protocols of an engine, and the limits of its connections.
pub(super) fn config(engine: &BftConfig) -> Config {
    let (chain, sync) = (engine.l2_chain_id, engine.value_sync());
    Config {
        listen_addr: multiaddr(engine.listen),
        transport: TransportProtocol::Tcp,
        persistent_peers: Vec::new(),
        persistent_peers_only: true,
        discovery: DiscoveryConfig {
            enabled: false,
            // `Slots` limits the connections.
            max_connections_per_ip: usize::MAX,
            // A peer would wait half a minute after a restart.
            ip_throttle_duration: Duration::ZERO,
            ..DiscoveryConfig::default()
        },
        idle_connection_timeout: Duration::from_secs(15 * 60),
        pubsub_protocol: PubSubProtocol::GossipSub,
        gossipsub: mesh(engine.timing.now().block_time),
        // A connection checks the signature of every envelope in an RPC before any rate limit applies.
        pubsub_max_size: 256 << 10,
        // A message that is too large for the codec is not even buffered.
        pubsub_max_size_per_topic: PubSubMaxSizePerTopic {
            consensus: Some(4 << 10),
            proposal_parts: Some(160 << 10),
            liveness: Some(192 << 10),
        },
        enable_consensus: true,
        enable_sync: sync.enabled,
        rpc_max_size: sync.max_response_size.as_u64() as usize,
        sync_request_timeout: sync.request_timeout,
        sync_max_request_size: 1 << 10,
        sync_parallel_requests: sync.parallel_requests,
        // Gossip and sync have the protocol version in their names, so no vote or block passes between
        // two versions, not even before the handshake. The handshake needs the other names to be equal.
        protocol_names: ProtocolNames {
            consensus: format!("/ande/{chain}/consensus/1"),
            discovery_kad: format!("/ande/{chain}/kad/1"),
            discovery_regres: format!("/ande/{chain}/discovery/1"),
            sync: format!("/ande/{chain}/sync/{PROTOCOL_VERSION}"),
            validator_proof: format!("/ande/{chain}/validator-proof/1"),
        },
        channel_names: ChannelNames {
            consensus: format!("/ande/{chain}/votes/{PROTOCOL_VERSION}"),
            proposal_parts: format!("/ande/{chain}/parts/{PROTOCOL_VERSION}"),
            sync: format!("/ande/{chain}/status"),
            liveness: format!("/ande/{chain}/liveness/{PROTOCOL_VERSION}"),
        },
    }
}

/// An author sends its message to all peers. A message that a broken link or a Byzantine proposer
/// keeps from a validator must still arrive before that validator's turn. With slow blocks, the
/// validator has time to request it. With fast blocks, a mesh relays every message, so a small message
/// arrives up to seven times. Gossipsub keeps the choice until the engine starts again.
fn mesh(block_time: Duration) -> GossipSubConfig {
    let mesh = GossipSubConfig { enable_flood_publish: true, ..GossipSubConfig::default() };
    if block_time < SLOW_BLOCKS {
        return mesh;
    }
    // The upper bound stays: any peer can ask to join the mesh, and gossipsub panics if it then has
    // to prune the mesh to a bound below three.
    GossipSubConfig { mesh_n: 0, mesh_n_low: 0, mesh_outbound_min: 0, ..mesh }
}

/// Delay before large parts are [relayed](super::forwarding). A part that must get around a broken link
/// arrives that much later.
pub(super) fn forwarding_delay(timing: Timing) -> Duration {
    if timing.block_time < SLOW_BLOCKS {
        MAX_FORWARDING_DELAY.min(timing.propose_timeout / 5)
    } else {
        Duration::ZERO
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::tests::config as engine;

    #[test]
    fn networks_of_two_chains_do_not_meet() {
        let other = BftConfig { l2_chain_id: 6175, ..engine() };
        let (ours, theirs) = (config(&engine()), config(&other));
        assert_ne!(ours.protocol_names.consensus, theirs.protocol_names.consensus);
        assert_ne!(ours.channel_names.consensus, theirs.channel_names.consensus);
    }

    #[test]
    fn parts_wait_only_in_a_mesh_and_well_within_a_proposal() {
        for millis in [[250, 3_000, 250], [1_000, 500, 100], [2_000, 3_000, 0]] {
            let [block_time, propose_timeout, delay] = millis.map(Duration::from_millis);
            assert_eq!(
                forwarding_delay(Timing { propose_timeout, ..Timing::usual(block_time) }),
                delay
            );
        }
    }

    #[test]
    fn only_fast_blocks_have_a_mesh() {
        assert!(mesh(SLOW_BLOCKS / 2).mesh_n_low > 1);
        let slow = mesh(SLOW_BLOCKS);
        assert!(slow.mesh_n == 0 && slow.mesh_n_high >= 3 && slow.enable_flood_publish);
    }
}
