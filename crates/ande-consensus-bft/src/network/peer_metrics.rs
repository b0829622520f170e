//! Tracks connected peers and exports the peer metrics of Malachite's own network loop, which
//! v0.1.0 ran.

use std::collections::{BTreeMap, HashMap, HashSet};

use libp2p::{
    PeerId,
    swarm::{ConnectionId, SwarmEvent},
};
use malachitebft_metrics::{
    Registry, SharedRegistry,
    prometheus::metrics::{counter::Counter, family::Family, gauge::Gauge},
};
use malachitebft_network::{
    Channel, ChannelNames, Config, NetworkIdentity, ValidatorInfo,
    behaviour::GossipsubBehaviour,
    peer_scoring::{PERSISTENT_PEER_SCORE, VALIDATOR_SCORE},
};

use super::roster::Roster;

/// Prefix of all network metrics except the peer and connection counts.
pub(super) const METRICS_PREFIX: &str = "malachitebft_network";

type Labels = Vec<(&'static str, String)>;

/// The open connections and identified peers, and the metrics derived from them.
pub(super) struct PeerMetrics {
    /// The peer of each connection, and whether this node dialled it.
    connections: HashMap<ConnectionId, (PeerId, bool)>,
    /// Names of the peers that identified themselves as nodes of this chain. The engine counts only
    /// these peers as connected.
    names: BTreeMap<PeerId, String>,
    pub validators: Vec<ValidatorInfo>,
    /// Peer id, listening address and consensus address of this node.
    own: [String; 3],
    counts: Counts,
    /// Series for this node, for its peers, and for their mesh membership.
    lists: [List; 3],
}

impl PeerMetrics {
    pub(super) fn new(
        config: &Config,
        identity: &NetworkIdentity,
        registry: &SharedRegistry,
    ) -> Self {
        let lists = registry.with_prefix(METRICS_PREFIX, |registry| {
            List::new(registry, "explicit_peers", "Explicit gossipsub peers; always empty");
            [
                List::new(registry, "local_node_info", "1 while this node is a validator"),
                List::new(
                    registry,
                    "discovered_peers",
                    "Connected peers, with the score of their peer type",
                ),
                List::new(registry, "peer_mesh_membership", "Peers in the mesh of a topic"),
            ]
        });
        Self {
            connections: HashMap::new(),
            names: BTreeMap::new(),
            validators: Vec::new(),
            own: [
                identity.keypair.public().to_peer_id().to_string(),
                config.listen_addr.to_string(),
                identity.consensus_address().unwrap_or_default().to_owned(),
            ],
            counts: registry.with_prefix("malachitebft_discovery", Counts::new),
            lists,
        }
    }

    pub(super) fn note<T>(&mut self, event: &SwarmEvent<T>) {
        match *event {
            SwarmEvent::ConnectionEstablished { peer_id, connection_id, ref endpoint, .. } => {
                self.counts.dials.inc_by(endpoint.is_dialer().into());
                self.connections.insert(connection_id, (peer_id, endpoint.is_dialer()));
            }
            SwarmEvent::ConnectionClosed { peer_id, connection_id, num_established, .. } => {
                self.connections.remove(&connection_id);
                if num_established == 0 {
                    self.names.remove(&peer_id);
                }
            }
            SwarmEvent::OutgoingConnectionError { .. } => {
                self.counts.dials.inc();
                self.counts.failed_dials.inc();
            }
            _ => {}
        }
    }

    /// Records the name of a connected peer. Returns whether the peer was not identified before.
    pub(super) fn identify(&mut self, peer: PeerId, name: &str) -> bool {
        let is_new = self.names.insert(peer, name.to_owned()).is_none();
        self.counts.discovered.inc_by(is_new.into());
        is_new
    }

    /// Brings the metrics up to date.
    pub(super) fn show(
        &mut self,
        gossip: &GossipsubBehaviour,
        topics: &ChannelNames,
        roster: &Roster,
    ) {
        let peers = |only_dialled: bool| -> HashSet<PeerId> {
            let connections =
                self.connections.values().filter(|(_, dialled)| *dialled || !only_dialled);
            connections.map(|(peer, _)| *peer).collect()
        };
        let dialled = self.connections.values().filter(|(_, dialled)| *dialled).count();
        self.counts.peers.set(peers(false).len(), peers(true).len());
        self.counts.connections.set(self.connections.len(), dialled);

        let [own, listed, mesh] = &mut self.lists;
        let is_validator = self.validators.iter().any(|it| it.address == self.own[2]);
        let labels =
            ["peer_id", "listen_addr", "consensus_address"].into_iter().zip(self.own.clone());
        own.show([(labels.collect(), is_validator.into())]);

        let named = |peer: &PeerId| {
            Some(vec![
                ("peer_id", peer.to_string()),
                ("peer_moniker", self.names.get(peer)?.clone()),
            ])
        };
        let addresses: HashMap<_, _> =
            self.validators.iter().map(|it| (&it.public_key[..], &*it.address)).collect();
        listed.show(self.names.keys().enumerate().filter_map(|(slot, peer)| {
            let (kind, address, score) =
                match roster.proven.get(peer).and_then(|key| addresses.get(key.as_slice())) {
                    Some(address) => ("validator", *address, VALIDATOR_SCORE),
                    None => ("persistent_peer", "none", PERSISTENT_PEER_SCORE),
                };
            let more = vec![
                ("slot", slot.to_string()),
                ("peer_type", kind.to_owned()),
                ("consensus_address", address.to_owned()),
            ];
            Some(([named(peer)?, more].concat(), score as i64))
        }));
        mesh.show(Channel::consensus().iter().flat_map(|channel| {
            let topic = channel.to_gossipsub_topic(topics).hash();
            let members = gossip.mesh_peers(&topic).filter_map(named);
            let place = |labels| ([labels, vec![("topic", topic.to_string())]].concat(), 1);
            members.map(place).collect::<Vec<_>>()
        }));
    }
}

struct Counts {
    peers: Directions,
    connections: Directions,
    discovered: Counter,
    dials: Counter,
    failed_dials: Counter,
}

impl Counts {
    fn new(registry: &mut Registry) -> Self {
        let (peers, connections) =
            (Directions::new(registry, "peers"), Directions::new(registry, "connections"));
        let mut counter = |name: &str, help| {
            let counter = Counter::default();
            registry.register(format!("total_{name}"), help, counter.clone());
            counter
        };
        for name in ["peer", "failed_peer", "connect", "failed_connect", "rejected_connect"] {
            counter(&format!("{name}_requests"), "Always 0, because peer discovery is disabled");
        }
        Self {
            peers,
            connections,
            discovered: counter(
                "discovered",
                "Times that a peer has connected and identified itself",
            ),
            dials: counter("dials", "Completed dial attempts, successful or failed"),
            failed_dials: counter("failed_dials", "Failed dial attempts"),
        }
    }
}

/// Gauges of a total, its outbound part and its inbound part.
struct Directions([Gauge; 3]);

impl Directions {
    fn new(registry: &mut Registry, what: &str) -> Self {
        let mut gauge = |kind| {
            let gauge = Gauge::default();
            registry.register(
                format!("num_{kind}_{what}"),
                format!("Number of {kind} {what}"),
                gauge.clone(),
            );
            gauge
        };
        // Always 0, because only peer discovery creates ephemeral connections.
        gauge("ephemeral");
        Self(["active", "outbound", "inbound"].map(gauge))
    }

    fn set(&self, all: usize, dialled: usize) {
        for (gauge, count) in self.0.iter().zip([all, dialled, all - dialled]) {
            gauge.set(i64::try_from(count).unwrap_or(i64::MAX));
        }
    }
}

/// A metric family whose series are replaced at every update.
struct List {
    family: Family<Labels, Gauge>,
    shown: HashSet<Labels>,
}

impl List {
    fn new(registry: &mut Registry, name: &str, help: &str) -> Self {
        let family = Family::default();
        registry.register(name, help, family.clone());
        Self { family, shown: HashSet::new() }
    }

    fn show(&mut self, series: impl IntoIterator<Item = (Labels, i64)>) {
        let before = std::mem::take(&mut self.shown);
        for (labels, value) in series {
            self.family.get_or_create(&labels).set(value);
            self.shown.insert(labels);
        }
        for gone in before.difference(&self.shown) {
            self.family.remove(gone);
        }
    }
}
