//! Leaders of an operator's own nodes that are at work and bring no block, or bring it late.

use std::{
    ops::RangeInclusive,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use ande_consensus_api::{
    AppError, Application, Candidate, EngineError, Evidence, OrderingEngine, Parent, StartHeight,
    Turn, Verdict, View,
    conformance::{Cluster, EngineFactory, Member, Options, SignerMode},
};
use ande_primitives::{Block, Commit, Height};
use async_trait::async_trait;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::{Bft, factory};

const ALL: [usize; 3] = [0, 1, 2];
/// Longer than a test may wait for a leader.
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(30);

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn replaces_a_leader_that_brings_no_block() {
    let options = Options { propose_timeout: PROPOSE_TIMEOUT, ..Options::three() };
    let mut cluster = Cluster::started(factory(), options);
    cluster.wait_height(&ALL, 10).await;
    // It says that it is at work, and its block never leaves.
    cluster.signer(0).set_mode(SignerMode::Refusing);
    let tip = cluster.chain(1).tip().0;
    tokio::time::timeout(PROPOSE_TIMEOUT / 2, cluster.wait_height(&[1, 2], tip + 5))
        .await
        .expect("nobody waits for the timeout");
    cluster.stop_all().await;
    cluster.check();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn keeps_a_leader_whose_blocks_suddenly_take_long() {
    let slow = Arc::new(AtomicBool::new(false));
    let options = Options {
        // Blocks take more than the 40 % of it that they should.
        propose_timeout: Duration::from_secs(7),
        block_time: Duration::from_secs(1),
        ..Options::three()
    };
    let mut cluster = Cluster::started(Arc::new(Slow(slow.clone())), options);
    cluster.wait_height(&ALL, 5).await;
    slow.store(true, Ordering::Relaxed);
    let tip = cluster.chain(0).tip().0;
    cluster.wait_height(&ALL, tip + 4).await;
    cluster.stop_all().await;
    cluster.check();
    let commits = cluster.chain(1).all();
    let led = commits.iter().filter(|commit| commit.block.height().0 >= tip);
    let mut leaders: Vec<_> = led.map(|commit| commit.block.header.proposer).collect();
    leaders.dedup();
    assert_eq!(leaders.len(), 1, "slow is not gone");
}

/// Engines whose application takes long to build a block once it is told to.
struct Slow(Arc<AtomicBool>);

impl EngineFactory for Slow {
    fn engine(&self, member: &Member) -> Box<dyn OrderingEngine> {
        Box::new(SlowEngine { engine: Bft.engine(member), slow: self.0.clone() })
    }
}

struct SlowEngine {
    engine: Box<dyn OrderingEngine>,
    slow: Arc<AtomicBool>,
}

#[async_trait]
impl OrderingEngine for SlowEngine {
    fn view(&self) -> watch::Receiver<View> {
        self.engine.view()
    }

    async fn run(
        self: Box<Self>,
        app: Arc<dyn Application>,
        shutdown: CancellationToken,
    ) -> Result<(), EngineError> {
        self.engine.run(Arc::new(SlowChain { app, slow: self.slow }), shutdown).await
    }
}

struct SlowChain {
    app: Arc<dyn Application>,
    slow: Arc<AtomicBool>,
}

#[async_trait]
impl Application for SlowChain {
    async fn start_height(&self) -> Result<StartHeight, AppError> {
        self.app.start_height().await
    }

    async fn work(&self, parent: &Parent) {
        self.app.work(parent).await;
    }

    fn paused(&self) -> watch::Receiver<bool> {
        self.app.paused()
    }

    async fn build(&self, turn: &Turn, deadline: Instant) -> Result<Block, AppError> {
        if self.slow.load(Ordering::Relaxed) {
            tokio::time::sleep(Duration::from_secs(3)).await;
        }
        self.app.build(turn, deadline).await
    }

    async fn validate(&self, start: &StartHeight, candidate: &Candidate) -> Verdict {
        self.app.validate(start, candidate).await
    }

    async fn candidates(&self, height: Height) -> Result<Vec<Candidate>, AppError> {
        self.app.candidates(height).await
    }

    async fn commit(&self, commit: Commit) -> Result<(), AppError> {
        self.app.commit(commit).await
    }

    async fn commits(
        &self,
        range: RangeInclusive<Height>,
        max_bytes: usize,
    ) -> Result<Vec<Commit>, AppError> {
        self.app.commits(range, max_bytes).await
    }

    async fn oldest_commit(&self) -> Result<Height, AppError> {
        self.app.oldest_commit().await
    }

    async fn misbehaviour(&self, evidence: Evidence) {
        self.app.misbehaviour(evidence).await;
    }
}
