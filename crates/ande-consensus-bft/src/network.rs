//! Settings of the validators' network.

use std::{net::SocketAddr, time::Duration};

use ande_consensus::EngineError;
use malachitebft_network::{
    ChannelNames, Config, DiscoveryConfig, GossipSubConfig, ProtocolNames, PubSubMaxSizePerTopic,
    PubSubProtocol, TransportProtocol,
};
use multiaddr::Multiaddr;

use crate::BftConfig;

/// Nodes behind one address: several nodes of one machine or one translated network.
const CONNECTIONS_PER_IP: usize = 1024;
/// Connection slots in each direction; the committee limit with room for registered others.
const CONNECTIONS: usize = 512;
/// Twice the time in which peers tell each other what messages they have.
const SLOW_BLOCKS: Duration = Duration::from_secs(2);

/// The network of an engine that begins with these peers.
pub(crate) fn config(engine: &BftConfig, peers: Vec<Multiaddr>) -> Result<Config, EngineError> {
    let ip = match engine.listen {
        SocketAddr::V4(address) => format!("/ip4/{}", address.ip()),
        SocketAddr::V6(address) => format!("/ip6/{}", address.ip()),
    };
    let listen_addr = format!("{ip}/tcp/{}", engine.listen.port())
        .parse()
        .map_err(|_| EngineError::Start(format!("cannot listen on {}", engine.listen)))?;
    let (chain, sync) = (engine.l2_chain_id, engine.value_sync());
    Ok(Config {
        listen_addr,
        transport: TransportProtocol::Tcp,
        persistent_peers: peers,
        persistent_peers_only: true,
        discovery: DiscoveryConfig {
            enabled: false,
            persistent_peers_only: true,
            num_outbound_peers: CONNECTIONS,
            num_inbound_peers: CONNECTIONS,
            max_connections_per_ip: CONNECTIONS_PER_IP,
            // Only peers with literal addresses would be exempt from the throttle; peers with
            // host names would wait half a minute after a restart. Peers are pinned anyway.
            ip_throttle_duration: Duration::ZERO,
            ephemeral_connection_timeout: Duration::from_secs(60),
            ..DiscoveryConfig::default()
        },
        idle_connection_timeout: Duration::from_secs(15 * 60),
        pubsub_protocol: PubSubProtocol::GossipSub,
        gossipsub: gossip(engine.block_time),
        pubsub_max_size: 4 << 20,
        // What the codec would refuse is not even buffered.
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
        protocol_names: ProtocolNames {
            consensus: format!("/ande/{chain}/consensus/1"),
            discovery_kad: format!("/ande/{chain}/kad/1"),
            discovery_regres: format!("/ande/{chain}/discovery/1"),
            sync: format!("/ande/{chain}/sync/1"),
            validator_proof: format!("/ande/{chain}/validator-proof/1"),
        },
        channel_names: ChannelNames {
            consensus: format!("/ande/{chain}/votes"),
            proposal_parts: format!("/ande/{chain}/parts"),
            sync: format!("/ande/{chain}/status"),
            liveness: format!("/ande/{chain}/liveness"),
        },
    })
}

/// Who publishes sends to all. What a broken link or a hostile proposer keeps from a validator must reach it
/// before its own turn. With slow blocks it can ask for that; with fast ones a mesh passes everything on, which
/// brings each message up to seven times.
fn gossip(block_time: Duration) -> GossipSubConfig {
    let mesh = GossipSubConfig { enable_flood_publish: true, ..GossipSubConfig::default() };
    if block_time < SLOW_BLOCKS {
        return mesh;
    }
    // The upper bound stays: older programs ask for a mesh, and below three the library would panic.
    GossipSubConfig { mesh_n: 0, mesh_n_low: 0, mesh_outbound_min: 0, ..mesh }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::tests::config as engine;

    #[test]
    fn networks_of_two_chains_do_not_meet() {
        let other = BftConfig { l2_chain_id: 6175, ..engine() };
        let (ours, theirs) =
            (config(&engine(), Vec::new()).unwrap(), config(&other, Vec::new()).unwrap());
        assert_ne!(ours.protocol_names.consensus, theirs.protocol_names.consensus);
        assert_ne!(ours.channel_names.consensus, theirs.channel_names.consensus);
    }

    #[test]
    fn only_fast_blocks_have_a_mesh() {
        assert!(gossip(SLOW_BLOCKS / 2).mesh_n_low > 1);
        let slow = gossip(SLOW_BLOCKS);
        assert!(slow.mesh_n == 0 && slow.mesh_n_high >= 3 && slow.enable_flood_publish);
    }

    #[test]
    fn only_configured_peers_are_spoken_to() {
        let network = config(&engine(), Vec::new()).unwrap();
        assert!(network.persistent_peers_only && network.discovery.persistent_peers_only);
        assert!(!network.discovery.enabled);
        assert!(network.discovery.ip_throttle_duration.is_zero());
        let sizes = network.pubsub_max_size_per_topic;
        assert!(sizes.consensus.is_some() && sizes.liveness.is_some());
        assert!(sizes.proposal_parts.is_some());
    }
}
