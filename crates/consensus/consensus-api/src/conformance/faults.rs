//! What engines do when a validator, its signer or its chain fails.

use std::{sync::Arc, time::Duration};

use ande_primitives::{Commit, Height, Round, Skip};

use super::{Cluster, CommitFault, EngineFactory, Judge, Options, SignerMode};
use crate::{EngineError, EnginePhase};

const ALL: [usize; 4] = [0, 1, 2, 3];
const THREE: [usize; 3] = [0, 1, 2];

/// A proposer that is gone costs one timeout in its window and not one per block.
pub async fn passes_over_a_silent_proposer(factory: Arc<dyn EngineFactory>) {
    let options = Options { rotation_interval: 8, ..Options::four() };
    let mut cluster = Cluster::started(factory, options);
    cluster.wait_height(&ALL, 2).await;
    // The proposer of window 2 stops before its window.
    let silent = cluster.scheduled(16);
    cluster.stop(silent).await.expect("a clean stop");
    let others: Vec<usize> = ALL.into_iter().filter(|index| *index != silent).collect();
    cluster.wait_height(&others, 24).await;
    let timeouts: Vec<u64> = others.iter().map(|i| cluster.view(*i).timeouts).collect();
    cluster.stop_all().await;
    cluster.check();
    let commits = cluster.chain(others[0]).all();
    let window: Vec<Skip> = commits
        .iter()
        .filter(|commit| (16..24).contains(&commit.block.height().0))
        .map(|commit| commit.block.header.skip)
        .collect();
    assert!(window.iter().all(|skip| *skip >= Skip(1)), "{window:?} passes the silent one over");
    assert!(window.is_sorted(), "{window:?} only grows");
    let skipped: u32 = (0..3)
        .map(|w| {
            let last = commits.iter().rfind(|c| c.block.height().0 / 8 == w);
            last.map_or(0, |commit| commit.block.header.skip.0)
        })
        .sum();
    for count in timeouts {
        assert!(count <= u64::from(skipped) + 2, "{count} timeouts for {skipped} skips");
    }
}

/// Who has left is passed over without a timeout.
pub async fn waits_for_nobody_who_is_gone(factory: Arc<dyn EngineFactory>) {
    let propose_timeout = Duration::from_secs(30);
    let options = Options { propose_timeout, ..Options::three() };
    let mut cluster = Cluster::started(factory, options);
    cluster.wait_height(&THREE, 3).await;
    cluster.stop(0).await.expect("a clean stop");
    let tip = cluster.chain(1).tip().0;
    tokio::time::timeout(propose_timeout / 2, cluster.wait_height(&[1, 2], tip + 5))
        .await
        .expect("nobody waits for who has left");
    cluster.start(0);
    cluster.wait_height(&THREE, tip + 8).await;
    cluster.stop_all().await;
    cluster.check();
    let commits = cluster.chain(1).all();
    let led = |commit: &Commit| cluster.index_of(commit.block.header.proposer);
    assert_eq!(commits.last().map(led), Some(1), "the next one leads");
}

/// Watches a node that is left alone, and returns its tip. The others may have voted for the block after their last.
async fn stands(cluster: &Cluster, index: usize, last: Height, block_time: Duration) -> Height {
    tokio::time::sleep(block_time * 20).await;
    let tip = cluster.chain(index).tip();
    assert!(tip <= last.next(), "one of three has decided up to {tip}, the others left at {last}");
    tip
}

/// Where a majority decides, two of three go on and one does not. Who leads does so until it stops,
/// and not again when it is back.
pub async fn goes_on_with_a_majority(factory: Arc<dyn EngineFactory>) {
    let options = Options::three();
    let block_time = options.block_time;
    let mut cluster = Cluster::started(factory, options);
    cluster.wait_height(&THREE, 3).await;
    cluster.stop(0).await.expect("a clean stop");
    let away = cluster.chain(0).tip().0;
    cluster.wait_height(&[1, 2], away + 5).await;
    cluster.start(0);
    cluster.wait_height(&THREE, away + 8).await;
    for index in [0, 2] {
        cluster.stop(index).await.expect("a clean stop");
    }
    let last = cluster.chain(0).tip().max(cluster.chain(2).tip());
    let tip = stands(&cluster, 1, last, block_time).await;
    cluster.start(2);
    cluster.wait_height(&[1, 2], tip.0 + 2).await;
    cluster.stop_all().await;
    cluster.check();
    let commits = cluster.chain(1).all();
    let skips: Vec<Skip> = commits.iter().map(|commit| commit.block.header.skip).collect();
    assert!(skips.is_sorted(), "{skips:?}: a leader that was replaced does not lead again");
    assert!(skips.last().is_some_and(|skip| *skip >= Skip(1)), "{skips:?}");
}

/// Who is paused follows the others, also after a restart, and the chain stands when too few are left.
pub async fn stands_while_a_majority_is_paused(factory: Arc<dyn EngineFactory>) {
    let options = Options::three();
    let block_time = options.block_time;
    let mut cluster = Cluster::started(factory, options);
    cluster.wait_height(&THREE, 3).await;
    let pause = |cluster: &Cluster, index: usize| {
        cluster.chain(index).set_paused(true);
        cluster.chain(index).tip().0
    };
    let first = pause(&cluster, 0);
    cluster.wait_height(&THREE, first + 5).await;
    cluster.stop(0).await.expect("a clean stop");
    cluster.start(0);
    let second = pause(&cluster, 1);
    cluster.wait_height(&[0], second).await;
    let tip = stands(&cluster, 2, Height(second), block_time).await;
    let rests = |cluster: &Cluster| {
        [0, 1].iter().all(|index| cluster.view(*index).phase == EnginePhase::Idle)
    };
    cluster.wait_for("the paused nodes to rest", rests).await;
    for index in [0, 1] {
        cluster.chain(index).set_paused(false);
    }
    cluster.wait_height(&THREE, tip.0 + 3).await;
    cluster.stop_all().await;
    cluster.check();
    let commits = cluster.chain(2).all();
    let led = |commit: &Commit| cluster.index_of(commit.block.header.proposer);
    let meanwhile = |commit: &&Commit| (first + 2..=tip.0).contains(&commit.block.height().0);
    assert!(commits.iter().filter(meanwhile).all(|commit| led(commit) != 0), "it made a block");
}

/// Nodes that were away together catch up with a quiet chain, although they outnumber those who have its blocks.
pub async fn catches_up_among_many_who_are_behind(factory: Arc<dyn EngineFactory>) {
    let mut cluster = left_behind(factory, 4).await;
    let has_links = |it: &Cluster| (1..4).all(|index| it.view(index).peers.len() == 2);
    cluster.wait_for("links among those who are behind", has_links).await;
    catch_up(&mut cluster, &ALL).await;
}

/// A node that starts paused has blocks for others.
pub async fn catches_up_with_a_paused_node(factory: Arc<dyn EngineFactory>) {
    let mut cluster = left_behind(factory, 2).await;
    cluster.chain(0).set_paused(true);
    catch_up(&mut cluster, &[0, 1]).await;
}

/// The only validator is stopped. All others run, and lack most of its blocks.
async fn left_behind(factory: Arc<dyn EngineFactory>, nodes: usize) -> Cluster {
    let options = Options { nodes, committees: vec![vec![0]], ..Options::four() };
    let mut cluster = Cluster::started(factory, options);
    cluster.wait_height(&ALL[..nodes], 2).await;
    cluster.stop_all().await;
    cluster.start(0);
    cluster.wait_height(&[0], cluster.chain(0).tip().0 + 10).await;
    cluster.stop_all().await;
    (0..nodes).for_each(|index| cluster.chain(index).set_busy(false));
    (1..nodes).for_each(|index| cluster.start(index));
    cluster
}

async fn catch_up(cluster: &mut Cluster, nodes: &[usize]) {
    let tip = cluster.chain(0).tip().0;
    cluster.start(0);
    cluster.wait_height(nodes, tip).await;
    cluster.stop_all().await;
    cluster.check();
}

/// A commit that fails stops the engine with an error; what was committed is not lost or repeated.
pub async fn stops_when_a_commit_fails(factory: Arc<dyn EngineFactory>) {
    let mut cluster = Cluster::started(factory, Options::four());
    cluster.wait_height(&ALL, 2).await;
    cluster.chain(2).set_commit_fault(Some(CommitFault::AfterStoring));
    let halt = cluster.next_halt().await;
    std::assert_matches!(halt, (2, EngineError::Application(_)));
    cluster.chain(2).set_commit_fault(None);
    let tip = cluster.chain(2).tip().0;
    cluster.wait_height(&[0, 1, 3], tip + 2).await;
    cluster.start(2);
    cluster.wait_height(&ALL, tip + 5).await;
    cluster.stop_all().await;
    cluster.check();
}

/// Commits fail at all nodes. The chain goes on with the decided block, whether all, some or none could store it.
pub async fn keeps_what_was_committed(factory: Arc<dyn EngineFactory>) {
    use CommitFault::{AfterStoring as Kept, BeforeStoring as Lost};
    let mut cluster = Cluster::started(factory, Options::four());
    cluster.wait_height(&ALL, 2).await;
    for faults in [[Kept; 4], [Kept, Kept, Lost, Lost], [Lost; 4]] {
        for index in ALL {
            cluster.chain(index).set_commit_fault(Some(faults[index]));
        }
        // Only two are sure to decide: who halts may take its last vote with it, and two are no quorum.
        let halted = [cluster.next_halt().await.0, cluster.next_halt().await.0];
        for index in ALL.into_iter().filter(|index| !halted.contains(index)) {
            let end = cluster.stop(index).await;
            std::assert_matches!(end, Ok(()) | Err(EngineError::Application(_)));
        }
        for index in ALL {
            cluster.chain(index).set_commit_fault(None);
            cluster.start(index);
        }
        cluster.wait_height(&ALL, cluster.chain(0).tip().0 + 4).await;
    }
    cluster.stop_all().await;
    cluster.check();
}

/// A node that cannot judge blocks does not hold up the others, and catches up when it can.
pub async fn catches_up_what_it_could_not_judge(factory: Arc<dyn EngineFactory>) {
    let mut cluster = Cluster::started(factory, Options::four());
    cluster.wait_height(&ALL, 2).await;
    let slow = 3;
    cluster.chain(slow).set_judge(Judge::NotYet);
    cluster.wait_height(&[0, 1, 2], 8).await;
    let behind = cluster.chain(slow).tip();
    assert!(behind < Height(8), "it committed what it could not judge");
    cluster.chain(slow).set_judge(Judge::Honestly);
    cluster.wait_height(&ALL, 14).await;
    cluster.stop_all().await;
    cluster.check();
}

/// Two are locked on a block and the third of its prevoters has failed. The fourth got the block too late to vote for it,
/// and must do so when it is proposed again.
pub async fn votes_for_a_late_block_that_is_proposed_again(factory: Arc<dyn EngineFactory>) {
    let mut cluster = Cluster::started(factory, Options { busy: false, ..Options::four() });
    cluster.wait_height(&ALL, 1).await;
    let is_connected = |cluster: &Cluster, index| cluster.view(index).peers.len() == 3;
    cluster.wait_for("all links", |it| ALL.into_iter().all(|index| is_connected(it, index))).await;
    let first = cluster.index_of(cluster.chain(0).all()[0].block.header.proposer);
    let (late, failing) = ((first + 2) % 4, (first + 3) % 4);
    cluster.chain(late).set_judge(Judge::Late);
    cluster.signer(failing).set_mode(SignerMode::FirstPrevotes);
    cluster.submit(&ALL, "work");
    cluster.wait_height(&[first], 2).await;
    assert!(cluster.chain(first).all()[1].certificate.round > Round(0));
    cluster.stop_all().await;
    cluster.check();
}

/// A certificate with a block that is not the certified one keeps nobody from catching up.
pub async fn catches_up_past_forged_blocks(factory: Arc<dyn EngineFactory>) {
    let mut cluster = Cluster::new(factory, Options::four());
    for index in THREE {
        cluster.start(index);
    }
    cluster.wait_height(&THREE, 4).await;
    THREE.into_iter().for_each(|index| cluster.chain(index).forge_next_answer());
    cluster.start(3);
    cluster.wait_height(&ALL, 8).await;
    cluster.stop_all().await;
    cluster.check();
}

/// A signer that refuses costs its vote and nothing else.
pub async fn abstains_when_the_signer_refuses(factory: Arc<dyn EngineFactory>) {
    let mut cluster = Cluster::started(factory, Options::four());
    cluster.wait_height(&ALL, 2).await;
    let mute = 3;
    cluster.signer(mute).set_mode(SignerMode::Refusing);
    let from = ALL.into_iter().map(|index| cluster.chain(index).tip().0).max().unwrap() + 2;
    // Long enough that the mute one has a turn.
    cluster.wait_height(&ALL, from + 20).await;
    cluster.signer(mute).set_mode(SignerMode::Guarded);
    let until = cluster.chain(0).tip().0;
    let signs = |cluster: &Cluster, from: u64, to: u64| {
        cluster
            .chain(0)
            .all()
            .iter()
            .filter(|commit| (from..to).contains(&commit.block.height().0))
            .flat_map(|commit| commit.certificate.signatures.clone())
            .any(|entry| cluster.index_of(entry.signer) == mute)
    };
    assert!(!signs(&cluster, from, until), "it signs although it must not");
    cluster.wait_for("the signer to be heard again", |c| signs(c, until, u64::MAX)).await;
    cluster.stop_all().await;
    cluster.check();
}

/// A guard that cannot be written stops the engine before anything is signed.
pub async fn stops_when_the_guard_fails(factory: Arc<dyn EngineFactory>) {
    let mut cluster = Cluster::started(factory, Options::four());
    cluster.wait_height(&ALL, 2).await;
    cluster.signer(1).set_mode(SignerMode::Broken);
    let halt = cluster.next_halt().await;
    std::assert_matches!(halt, (1, EngineError::Stopped(_)));
    let tip = cluster.chain(0).tip().0;
    cluster.wait_height(&[0, 2, 3], tip + 3).await;
    cluster.signer(1).set_mode(SignerMode::Guarded);
    cluster.start(1);
    cluster.wait_height(&ALL, tip + 6).await;
    cluster.stop_all().await;
    cluster.check();
}

/// Two nodes with one validator key: the honest ones agree and hold proof against the key.
pub async fn reports_a_double_signer(factory: Arc<dyn EngineFactory>) {
    let options = Options { nodes: 5, twins: 1, rotation_interval: 2, ..Options::four() };
    let honest = [0, 1, 2];
    let mut cluster = Cluster::new(factory, options);
    // Otherwise a twin that is a little late only repeats what it has seen of the other.
    cluster.chain(3).set_twin(cluster.chain(4));
    cluster.chain(4).set_twin(cluster.chain(3));
    for index in 0..5 {
        cluster.start(index);
    }
    cluster
        .wait_for("proof", |cluster| {
            let tip = cluster.chain(0).tip();
            cluster.submit(&[3], &format!("after {tip}"));
            cluster.submit(&[4], &format!("otherwise after {tip}"));
            honest.into_iter().any(|index| !cluster.chain(index).evidence().is_empty())
        })
        .await;
    let tip = cluster.chain(0).tip().0;
    cluster.wait_height(&honest, tip + 3).await;
    for index in 0..5 {
        // A twin may see its own key contradict itself and stop; that is up to the engine.
        let _ = cluster.stop(index).await;
    }
    cluster.check_chains();
    for index in honest {
        for evidence in cluster.chain(index).evidence() {
            assert!(evidence.is_proof(cluster.domain()), "{evidence:?}");
            assert_eq!(cluster.index_of(evidence.signer), 3, "an honest node is accused");
        }
    }
}
