//! The Twins method of testing BFT protocols: two honest nodes with one validator key act as one Byzantine validator that
//! equivocates and forgets its locks. A seed draws the partitions and restarts; the timing of messages is not repeatable.

use std::{collections::BTreeMap, ops::Range, sync::Arc, time::Duration};

use ande_consensus_api::{
    OrderingEngine,
    conformance::{Cluster, EngineFactory, Member, Options},
};
use ande_consensus_bft::BftConfig;
use ande_failpoint::test_support::Random;
use ande_primitives::Height;
use futures::StreamExt as _;

use super::Bft;

const NODES: usize = 5;
const HONEST: [usize; 3] = [0, 1, 2];
const TWINS: [usize; 2] = [3, 4];
/// Partitions in one run, and the range of their durations in milliseconds.
const PARTITIONS: usize = 5;
const PARTITION_MS: Range<u64> = 100..900;
/// Clusters that run at the same time.
const AT_ONCE: usize = 3;

/// Engines with short timeouts, so that a partition spans several rounds.
struct Hasty;

impl EngineFactory for Hasty {
    fn engine(&self, member: &Member) -> Box<dyn OrderingEngine> {
        let [propose_timeout, vote_timeout, delta] = [300, 100, 50].map(Duration::from_millis);
        let config = BftConfig {
            propose_timeout,
            propose_delta: delta,
            vote_timeout,
            vote_delta: delta,
            ..Bft::config(member)
        };
        Box::new(Bft::with(member, config))
    }
}

/// Starts a cluster with four validator keys, of which `twins` are held by two nodes. Each height has another proposer.
fn start(twins: usize) -> Cluster {
    let options = Options { nodes: 4 + twins, twins, rotation_interval: 1, ..Options::four() };
    Cluster::started(Arc::new(Hasty), options)
}

/// Cuts the network in two, and gives each node a transaction of its own, so that twins build different blocks.
fn partition(cluster: &Cluster, sides: &[bool], name: usize) {
    for (index, side) in sides.iter().enumerate() {
        let same_side = (0..sides.len()).filter(|other| sides[*other] == *side);
        cluster.set_peers(index, &Vec::from_iter(same_side));
        cluster.submit(&[index], &format!("partition {name} at node {index}"));
    }
}

/// The first height at which two nodes have decided different blocks.
fn fork(cluster: &Cluster, nodes: usize) -> Option<Height> {
    let mut first = BTreeMap::new();
    let decided = (0..nodes).flat_map(|index| cluster.chain(index).decided());
    let forks = decided.filter(|(height, hash)| first.entry(*height).or_insert(*hash) != hash);
    forks.map(|(height, _)| height).min()
}

async fn run(seed: u64) {
    let (mut random, mut cluster) = (Random(seed), start(1));
    cluster.wait_height(&HONEST, 1).await;
    for step in 0..PARTITIONS {
        let mut sides = [(); NODES].map(|()| random.next(2) == 0);
        // Mostly the twins are apart. Together they equivocate in front of the same nodes.
        sides[TWINS[1]] = sides[TWINS[0]] == (random.next(4) == 0);
        partition(&cluster, &sides, step);
        // The duration is part of the fault. A side without a quorum has no state to wait for.
        let millis = PARTITION_MS.start + random.next(PARTITION_MS.end - PARTITION_MS.start);
        tokio::time::sleep(Duration::from_millis(millis)).await;
        let restarted = random.next(2 * NODES as u64) as usize;
        if restarted < NODES {
            let end = cluster.stop(restarted).await;
            assert!(end.is_ok() || TWINS.contains(&restarted), "seed {seed}: {end:?}");
            cluster.start(restarted);
        }
    }
    for twin in TWINS {
        // A twin may stop by itself when it sees a vote of its key that it has not signed.
        let _ = cluster.stop(twin).await;
    }
    partition(&cluster, &[true; NODES], PARTITIONS);
    let tip = HONEST.map(|index| cluster.chain(index).tip().0).into_iter().max().unwrap();
    cluster.wait_height(&HONEST, tip + 2).await;
    cluster.stop_all().await;
    assert_eq!(fork(&cluster, NODES), None, "seed {seed}: two certified blocks at one height");
    cluster.check_chains();
    let evidence = Vec::from_iter(HONEST.iter().flat_map(|index| cluster.chain(*index).evidence()));
    for proof in &evidence {
        assert_eq!(
            cluster.index_of(proof.signer),
            TWINS[0],
            "seed {seed}: an honest node is accused"
        );
    }
    println!("seed {seed}: {} blocks, {} proofs of equivocation", tip + 2, evidence.len());
}

/// `cargo xtask twins` sets `TWINS_SEEDS` to a longer range, such as `0..200`.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn twins_with_a_quarter_of_the_stake_cannot_fork_the_chain() {
    let seeds = std::env::var("TWINS_SEEDS").unwrap_or_else(|_| "0..3".to_owned());
    let (first, end) = seeds.split_once("..").unwrap();
    let seeds: Range<u64> = first.parse().unwrap()..end.parse().unwrap();
    assert!(!seeds.is_empty());
    futures::stream::iter(seeds).for_each_concurrent(AT_ONCE, run).await;
}

/// Shows that the test above can fail: with half of the stake, twins do make a fork.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn twins_with_half_of_the_stake_fork_the_chain() {
    let cluster = start(2);
    partition(&cluster, &[true, false, true, true, false, false], 0);
    cluster.wait_for("a fork", |cluster| fork(cluster, 6).is_some()).await;
}
