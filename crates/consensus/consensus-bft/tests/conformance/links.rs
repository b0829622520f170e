//! Links between validators that fail.

use std::{net::SocketAddr, sync::Arc, time::Duration};

use ande_consensus_api::{
    OrderingEngine, PeerAddress,
    conformance::{Cluster, EngineFactory, Member, Options},
};
use parking_lot::Mutex;
use tokio::{
    io::{copy, copy_bidirectional, sink},
    net::{TcpListener, TcpStream},
    sync::watch,
};

use super::{Bft, factory};

/// The node whose machine loses power.
const VICTIM: usize = 3;

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn hears_a_node_that_returns_beside_its_dead_connections() {
    let mut cluster = Cluster::started(Arc::new(NoGoodbye::default()), Options::four());
    cluster.wait_height(&[0, 1, 2, VICTIM], 3).await;
    let is_held = |cluster: &Cluster| {
        [1, 2].iter().all(|index| cluster.view(*index).peers.contains(&cluster.node_id(VICTIM)))
    };
    cluster.wait_for("connections to the victim", is_held).await;
    cluster.stop(0).await.unwrap();
    cluster.stop(VICTIM).await.unwrap();
    assert!(is_held(&cluster), "the others have noticed");
    // Without its votes there is no quorum.
    let tip = cluster.chain(1).tip().0;
    cluster.start(VICTIM);
    cluster.wait_height(&[1, 2, VICTIM], tip + 5).await;
    cluster.stop_all().await;
    cluster.check();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn goes_on_when_a_quorum_needs_two_that_cannot_reach_each_other() {
    // With a mesh, and without.
    for block_time in [Duration::from_millis(150), Duration::from_secs(2)] {
        let mut cluster = Cluster::new(factory(), Options { block_time, ..Options::four() });
        cluster.set_peers(0, &[1]);
        cluster.set_peers(2, &[1]);
        for index in [0, 1, 2] {
            cluster.start(index);
        }
        cluster.wait_height(&[0, 1, 2], 2).await;
        assert_eq!(cluster.view(0).peers, [cluster.node_id(1)]);
        cluster.stop_all().await;
        cluster.check();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn dials_again_where_another_node_has_answered() {
    let mut cluster = Cluster::new(Arc::new(Swapped::default()), Options::four());
    for index in [2, 1, 0] {
        cluster.start(index);
    }
    cluster
        .wait_for("the link", |cluster| cluster.view(0).peers.contains(&cluster.node_id(1)))
        .await;
    cluster.stop_all().await;
}

/// Engines of which 0 finds 2 at the address of 1, the first time, and 1 cannot dial 0.
#[derive(Default)]
struct Swapped(Mutex<Vec<watch::Sender<Vec<PeerAddress>>>>);

impl EngineFactory for Swapped {
    fn engine(&self, member: &Member) -> Box<dyn OrderingEngine> {
        let mut peers = member.peers.borrow().clone();
        if member.index == 0 {
            let (listener, address) = listen();
            let [mut target, right] = [2, 1].map(|index| peers[index].address.clone());
            peers[1].address = address.to_string();
            tokio::spawn(async move {
                while let Ok((mut client, _)) = listener.accept().await {
                    let Ok(mut server) = TcpStream::connect(&target).await else { continue };
                    target.clone_from(&right);
                    tokio::spawn(async move { copy_bidirectional(&mut client, &mut server).await });
                }
            });
        } else if member.index == 1 {
            peers[0].address = format!("127.0.0.1:{}", ande_test_ports::reserve().unwrap());
        }
        let (list, peers) = watch::channel(peers);
        self.0.lock().push(list);
        Bft.engine(&Member { peers, ..member.clone() })
    }
}

fn listen() -> (TcpListener, SocketAddr) {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let address = listener.local_addr().unwrap();
    (TcpListener::from_std(listener).unwrap(), address)
}

/// Engines of which the victim's first one leaves its connections open at the others. They cannot dial it.
#[derive(Default)]
struct NoGoodbye {
    /// What the first engines take for their peers.
    lists: Mutex<Vec<watch::Sender<Vec<PeerAddress>>>>,
}

impl EngineFactory for NoGoodbye {
    fn engine(&self, member: &Member) -> Box<dyn OrderingEngine> {
        let (mut lists, mut peers) = (self.lists.lock(), member.peers.borrow().clone());
        if lists.len() > VICTIM {
            return factory().engine(member);
        }
        if member.index == VICTIM {
            for peer in &mut peers {
                peer.address = without_goodbye(peer.address.parse().unwrap()).to_string();
            }
        } else {
            peers[VICTIM].address = format!("127.0.0.1:{}", ande_test_ports::reserve().unwrap());
        }
        let (list, peers) = watch::channel(peers);
        lists.push(list);
        Bft.engine(&Member { peers, ..member.clone() })
    }
}

/// An address that leads to `target`, which is not told when the client has gone.
fn without_goodbye(target: SocketAddr) -> SocketAddr {
    let (listener, address) = listen();
    tokio::spawn(async move {
        while let Ok((mut client, _)) = listener.accept().await {
            let Ok(mut server) = TcpStream::connect(target).await else { continue };
            tokio::spawn(async move {
                let (mut from_client, mut to_client) = client.split();
                let (mut from_server, mut to_server) = server.split();
                tokio::select! {
                    _ = copy(&mut from_client, &mut to_server) => {}
                    _ = copy(&mut from_server, &mut to_client) => {}
                }
                let _ = copy(&mut from_server, &mut sink()).await;
            });
        }
    });
    address
}
