//! The engine against the consensus API's conformance suite.
#![allow(clippy::unwrap_used)]

mod byzantine_peers;
mod leaders;
mod links;
mod shares;
mod slow_disk;

use std::{sync::Arc, time::Duration};

use ande_consensus_api::{
    OrderingEngine,
    conformance::{self, Cluster, EngineFactory, Member, Options},
};
use ande_consensus_bft::{BftConfig, BftEngine, recover_log};
use ande_primitives::VoteKind;

struct Bft;

impl EngineFactory for Bft {
    fn engine(&self, member: &Member) -> Box<dyn OrderingEngine> {
        Box::new(Self::of(member))
    }
}

impl Bft {
    fn of(member: &Member) -> BftEngine {
        Self::with(member, Self::config(member))
    }

    fn with(member: &Member, config: BftConfig) -> BftEngine {
        BftEngine::new(config, member.signer.clone(), member.peers.clone()).unwrap()
    }

    fn config(member: &Member) -> BftConfig {
        BftConfig {
            timing: ande_consensus_bft::Timing {
                block_time: member.block_time,
                propose_timeout: member.propose_timeout,
                propose_delta: Duration::from_millis(500),
                vote_timeout: Duration::from_millis(500),
                vote_delta: Duration::from_millis(250),
            }
            .into(),
            ..BftConfig::new(
                member.dir.clone(),
                member.listen,
                member.node_key.clone(),
                format!("node-{}", member.index),
                member.l2_chain_id,
                member.block_time,
            )
        }
    }
}

fn factory() -> Arc<dyn EngineFactory> {
    // A second test in the process keeps the first one's subscriber.
    let _ = tracing_subscriber::fmt()
        .with_env_filter(tracing_subscriber::EnvFilter::from_default_env())
        .with_test_writer()
        .try_init();
    Arc::new(Bft)
}

macro_rules! scenarios {
    ($($name:ident),* $(,)?) => {$(
        #[tokio::test(flavor = "multi_thread", worker_threads = 4)]
        async fn $name() {
            conformance::$name(factory()).await;
        }
    )*};
}

scenarios!(
    orders_blocks,
    recovers_after_a_restart,
    restarts_as_a_whole,
    idles_without_work,
    passes_over_a_silent_proposer,
    waits_for_nobody_who_is_gone,
    goes_on_with_a_majority,
    stands_while_a_majority_is_paused,
    changes_the_set_at_a_boundary,
    waits_for_the_set_at_a_boundary,
    stops_when_a_commit_fails,
    keeps_what_was_committed,
    catches_up_what_it_could_not_judge,
    catches_up_past_forged_blocks,
    catches_up_among_many_who_are_behind,
    catches_up_with_a_paused_node,
    votes_for_a_late_block_that_is_proposed_again,
    adds_peers_at_runtime,
    wakes_without_its_proposer,
    abstains_when_the_signer_refuses,
    stops_when_the_guard_fails,
    reports_a_double_signer,
    carries_large_blocks,
);

/// An engine on a machine that has lost its power whenever it starts.
struct AfterPowerCut;

impl EngineFactory for AfterPowerCut {
    fn engine(&self, member: &Member) -> Box<dyn OrderingEngine> {
        let path = member.dir.join("engine.wal");
        if let Ok(log) = std::fs::read(&path) {
            // Half an entry, then zeros.
            std::fs::write(&path, [&log[..], &log[12..52], &[0; 600]].concat()).unwrap();
            assert!(recover_log(&member.dir, None).unwrap().is_some());
            assert_eq!(std::fs::read(&path).unwrap(), log, "the votes are kept");
        }
        Bft.engine(member)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_height_goes_on_from_a_log_that_ends_with_zeros() {
    let mut cluster = Cluster::new(Arc::new(AfterPowerCut), Options::four());
    let proposer = cluster.scheduled(1);
    cluster.start(proposer);
    cluster.wait_for("its own vote", |it| it.signer(proposer).has_signed(VoteKind::Prevote)).await;
    cluster.stop_all().await;
    (0..4).for_each(|index| cluster.start(index));
    cluster.wait_height(&[0, 1, 2, 3], 2).await;
    cluster.stop_all().await;
    cluster.check();
}

/// As in a rolling restart: who has just caught up is ready before the block is due, and the
/// proposer leaves before that.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn a_node_that_has_just_caught_up_waits_for_nobody_who_leaves() {
    let (block_time, propose_timeout) = (Duration::from_secs(3), Duration::from_secs(40));
    let options =
        Options { block_time, propose_timeout, rotation_interval: 1_000, ..Options::four() };
    let mut cluster = Cluster::new(factory(), options);
    let proposer = cluster.scheduled(1);
    let stay = [1, 2, 3].map(|step| (proposer + step) % 4);
    let [first, second, late] = stay;
    [proposer, first, second].into_iter().for_each(|index| cluster.start(index));
    cluster.wait_height(&[proposer, first, second], 2).await;
    cluster.start(late);
    let tip = cluster.chain(first).tip().0;
    let is_ready = |cluster: &Cluster| {
        let view = cluster.view(late);
        view.height.0 > tip && view.peers.len() == 3
    };
    cluster.wait_for("the late node to be ready for the next block", is_ready).await;
    cluster.stop(proposer).await.unwrap();
    tokio::time::timeout(propose_timeout / 2, cluster.wait_height(&stay, tip + 2))
        .await
        .expect("nobody waits for who has left");
    cluster.stop_all().await;
    cluster.check();
}
