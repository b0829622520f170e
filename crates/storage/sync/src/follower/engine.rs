//! The consensus engine of a follower, which imports certified blocks and does not vote.

use std::{sync::Arc, time::Duration};

use ande_consensus_api::{
    AppError, Application, Candidate, EngineError, EnginePhase, OrderingEngine, SET_WAIT_NOTICE,
    StartHeight, Verdict, View,
};
use ande_primitives::Commit;
use ande_util::clock::now_ms;
use async_trait::async_trait;
use tokio::{sync::watch, time::Instant};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::follower::sources::{Newer, Sources};

/// Interval between height requests to the sources while the node cannot import blocks.
const HEIGHT_POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Timeout at a validator's startup for the next block from its sources, or for that block's
/// validator set.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(10);
/// Delay before a retry after a transient failure.
const RETRY_DELAY: Duration = Duration::from_millis(500);

/// Imports the blocks that the validators have decided.
#[derive(Debug)]
pub struct FollowEngine {
    sources: Sources,
    view: watch::Sender<View>,
}

impl FollowEngine {
    /// Creates an engine that fetches blocks from `sources`.
    #[must_use]
    pub fn new(sources: Sources) -> Self {
        Self { sources, view: watch::Sender::default() }
    }

    /// Publishes the engine's view on `view`.
    #[must_use]
    pub fn with_view(self, view: watch::Sender<View>) -> Self {
        Self { view, ..self }
    }

    /// Imports the blocks that the sources have now. A validator calls this before it votes,
    /// because its BFT engine cannot sync blocks that the other validators have lost or hold
    /// without signed certificates.
    ///
    /// # Errors
    /// The same errors as [`OrderingEngine::run`].
    pub async fn catch_up(&mut self, app: &dyn Application) -> Result<(), EngineError> {
        let mut until = Instant::now() + CATCH_UP_TIMEOUT;
        let began = Instant::now();
        loop {
            // Blocks cannot be verified without the validator set. The BFT engine then waits for
            // that set, or fails.
            let limit = until.max(Instant::now() + SET_WAIT_NOTICE);
            let Ok(Ok(start)) = tokio::time::timeout_at(limit, app.start_height()).await else {
                return Ok(());
            };
            match self.sources.newer(&start).await {
                Newer::Block(commit) => {
                    let age = now_ms().saturating_sub(commit.block.header.timestamp_ms);
                    take(app, self.adopted(app, &start, *commit).await?).await?;
                    // On a busy chain some source always has a newer block.
                    if began.elapsed() > CATCH_UP_TIMEOUT
                        && Duration::from_millis(age) < CATCH_UP_TIMEOUT
                    {
                        return Ok(());
                    }
                    until = Instant::now() + CATCH_UP_TIMEOUT;
                }
                Newer::Nothing => return Ok(()),
                Newer::Unknown if Instant::now() > until => {
                    warn!("no block source responds; continuing without catching up");
                    return Ok(());
                }
                Newer::Unknown => tokio::time::sleep(RETRY_DELAY).await,
            }
        }
    }

    /// Publishes the height that the sources last reported, and `phase` unless the sources supply
    /// no blocks.
    fn show(&self, phase: EnginePhase) {
        let outage = self.sources.outage();
        let phase = if outage.is_some() { EnginePhase::CutOff } else { phase };
        let (heard, confirmed) = (self.sources.heard(), self.sources.has_confirmed_head());
        self.view.send_if_modified(|view| {
            let differs = (&view.phase, view.heard) != (&phase, heard)
                || (confirmed && !view.source_confirmed_head);
            view.source_confirmed_head |= confirmed;
            if outage.is_some() || view.phase == EnginePhase::CutOff {
                view.refusal = outage;
            }
            (view.phase, view.heard) = (phase, heard);
            differs
        });
    }

    /// Returns the next block, validated but not committed.
    async fn next(&mut self, app: &dyn Application) -> Result<Commit, EngineError> {
        let start = self.start(app).await?;
        self.view.send_modify(|view| {
            view.phase = EnginePhase::Following;
            view.height = start.height;
            view.epoch = start.set.epoch;
            view.skip = start.skip_base;
            view.proposer = Some(start.proposer(view.round));
        });
        loop {
            let commit = self.sources.block(&start).await;
            self.show(EnginePhase::Following);
            if let Some(commit) = commit {
                return self.adopted(app, &start, commit).await;
            }
        }
    }

    /// Executes a certified block and checks its results.
    async fn adopted(
        &mut self,
        app: &dyn Application,
        start: &StartHeight,
        commit: Commit,
    ) -> Result<Commit, EngineError> {
        let round = commit.certificate.round;
        let candidate = Candidate {
            block: commit.block.clone(),
            round,
            valid_round: None,
            proposer: start.proposer(round),
        };
        let failed = |reason: &str| {
            let height = start.height;
            EngineError::Stopped(format!(
                "block {height} is certified, but this node cannot execute it: {reason}"
            ))
        };
        let view = self.view.clone();
        let adopt = async {
            loop {
                match app.adopt(start, &candidate).await {
                    Verdict::Valid => return Ok(commit),
                    Verdict::Unknown(reason) => {
                        let height = start.height.0;
                        warn!(height, reason, "cannot validate a certified block yet");
                        view.send_modify(|view| view.refusal = Some(reason));
                        tokio::time::sleep(RETRY_DELAY).await;
                    }
                    Verdict::Invalid(reason) => {
                        return Err(failed(&format!(
                            "{reason}; check whether the validators run a hard fork that this binary or its genesis file lacks"
                        )));
                    }
                    Verdict::Damaged(reason) => return Err(failed(&reason)),
                }
            }
        };
        // The chain may advance while this node is blocked, and readiness must show the lag.
        let mut changes = view.subscribe();
        let measure_lag = async {
            let _ = changes.wait_for(|view| view.refusal.is_some()).await;
            self.sources.blocked_at(start.height);
            self.show(EnginePhase::Following);
            self.listen(EnginePhase::Following).await
        };
        let adopted = tokio::select! {
            adopted = adopt => adopted,
            never = measure_lag => match never {},
        };
        view.send_if_modified(|view| view.refusal.take().is_some());
        adopted
    }

    async fn start(&mut self, app: &dyn Application) -> Result<StartHeight, EngineError> {
        loop {
            let mut start = app.start_height();
            let asked = match tokio::time::timeout(SET_WAIT_NOTICE, &mut start).await {
                Ok(start) => start,
                Err(_) => tokio::select! {
                    start = start => start,
                    never = self.listen(EnginePhase::WaitingForSet) => match never {},
                },
            };
            match asked {
                Err(AppError::Unavailable(reason)) => {
                    warn!(reason, "the next height cannot start yet");
                    tokio::time::sleep(RETRY_DELAY).await;
                }
                other => return Ok(other?),
            }
        }
    }

    /// Polls the sources' height, because the chain may advance while only this node cannot
    /// import blocks.
    async fn listen(&mut self, phase: EnginePhase) -> ! {
        loop {
            let next = self.view.borrow().height;
            self.sources.listen(next).await;
            self.show(phase.clone());
            tokio::time::sleep(HEIGHT_POLL_INTERVAL).await;
        }
    }
}

#[async_trait]
impl OrderingEngine for FollowEngine {
    fn view(&self) -> watch::Receiver<View> {
        self.view.subscribe()
    }

    async fn run(
        mut self: Box<Self>,
        app: Arc<dyn Application>,
        shutdown: CancellationToken,
    ) -> Result<(), EngineError> {
        while let Some(next) = shutdown.run_until_cancelled(self.next(&*app)).await {
            // The commit is never cancelled halfway.
            take(&*app, next?).await?;
        }
        Ok(())
    }
}

async fn take(app: &dyn Application, commit: Commit) -> Result<(), EngineError> {
    let (height, hash) = (commit.block.header.height.0, commit.certificate.block_hash);
    app.commit(commit).await?;
    info!(height, %hash, "block imported");
    Ok(())
}
