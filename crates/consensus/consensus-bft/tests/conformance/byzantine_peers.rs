//! Peers that lie or flood, with and without a seat.

use std::sync::Arc;

use ande_consensus_api::{
    Application as _, EnginePhase, OrderingEngine,
    conformance::{Cluster, EngineFactory, Member, Options},
};
use ande_consensus_bft::{BftConfig, Flooder};
use ande_primitives::Height;
use ande_util::telemetry::Metrics;

use super::{Bft, factory};

const MEMBERS: [usize; 4] = [0, 1, 2, 3];

/// Engines that all count into the same metrics.
struct Counted(Metrics);

impl EngineFactory for Counted {
    fn engine(&self, member: &Member) -> Box<dyn OrderingEngine> {
        Box::new(Bft::with(member, BftConfig { metrics: self.0.clone(), ..Bft::config(member) }))
    }
}

/// The last of `nodes` floods all others with forged votes. Each of them bans it, and the chain
/// goes on.
async fn survives_a_flood(nodes: usize) {
    let (metrics, honest) = (Metrics::new(), Vec::from_iter(0..nodes - 1));
    let options = Options { nodes, rotation_interval: 1_000, ..Options::four() };
    let mut cluster = Cluster::new(Arc::new(Counted(metrics.clone())), options);
    honest.iter().for_each(|index| cluster.start(*index));
    cluster.wait_height(&honest, 2).await;
    let targets =
        honest.iter().map(|index| (cluster.node_id(*index), cluster.member(*index).listen));
    let _flooder =
        Flooder::start(&Bft::config(cluster.member(nodes - 1)), &Vec::from_iter(targets)).unwrap();
    let is_gone = |cluster: &Cluster| {
        let flooder = cluster.node_id(nodes - 1);
        metrics.p2p_bans.get() >= honest.len() as u64
            && honest.iter().all(|index| !cluster.view(*index).peers.contains(&flooder))
    };
    cluster.wait_for("all to ban the flooder", is_gone).await;
    cluster.wait_height(&honest, cluster.chain(0).tip().0 + 5).await;
    for index in &honest {
        let others = honest.iter().filter(|other| *other != index);
        let peers = cluster.view(*index).peers;
        assert!(others.map(|other| cluster.node_id(*other)).all(|node| peers.contains(&node)));
    }
    cluster.stop_all().await;
    cluster.check();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_flooding_peer_without_a_seat_is_banned() {
    survives_a_flood(5).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_flooding_member_is_banned() {
    survives_a_flood(4).await;
}

/// Two peers without a seat claim to be ahead, and serve the blocks of another chain.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn peers_without_a_seat_cannot_start_heights_by_lying_about_their_tips() {
    let options = Options { nodes: 6, rotation_interval: 1_000, ..Options::four() };
    let mut other =
        Cluster::new(factory(), Options { committees: vec![vec![4]], ..options.clone() });
    other.start(4);
    other.wait_height(&[4], 12).await;
    other.stop_all().await;
    let mut cluster = Cluster::new(factory(), Options { busy: false, ..options });
    for liar in [4, 5] {
        for commit in other.chain(4).all() {
            cluster.chain(liar).commit(commit).await.unwrap();
        }
    }
    (0..6).for_each(|index| cluster.start(index));
    cluster.wait_height(&MEMBERS, 1).await;
    let is_idle = |cluster: &Cluster| {
        let views = MEMBERS.map(|index| cluster.view(index));
        views.iter().all(|view| view.peers.len() == 5 && view.phase == EnginePhase::Idle)
    };
    for transaction in 0..3 {
        cluster.wait_for("the members to be idle", is_idle).await;
        let tip = cluster.chain(0).tip().0;
        // Only the proposer has the transaction, so no block can be started without it.
        let proposer = cluster.index_of(cluster.view(0).proposer.unwrap());
        cluster.submit(&[proposer], &format!("transaction {transaction}"));
        cluster.wait_height(&MEMBERS, tip + 1).await;
    }
    cluster.stop_all().await;
    assert_eq!(cluster.chain(0).tip(), Height(4), "only transactions start heights");
}

/// The only validator that a node knows has left. It catches up from the new one, which has no
/// stake in its eyes.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_certificate_starts_a_height_when_no_known_member_is_left() {
    let options = Options {
        nodes: 3,
        committees: vec![vec![0], vec![1]],
        known_epochs: 20,
        rotation_interval: 4,
        windows_per_epoch: 2,
        ..Options::four()
    };
    let mut cluster = Cluster::new(factory(), options);
    [0, 1].into_iter().for_each(|index| cluster.start(index));
    cluster.wait_height(&[1], 10).await;
    cluster.stop(0).await.unwrap();
    cluster.chain(2).set_busy(false);
    cluster.start(2);
    cluster.wait_height(&[2], 10).await;
    cluster.stop_all().await;
    cluster.check();
}
