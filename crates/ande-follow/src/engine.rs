//! The ordering engine of a node that has no vote.

use std::{convert::Infallible, sync::Arc, time::Duration};

use ande_clock::now_ms;
use ande_consensus::{
    AppError, Application, Candidate, EngineError, EnginePhase, OrderingEngine, SET_PATIENCE,
    StartHeight, Verdict, View,
};
use ande_primitives::Commit;
use async_trait::async_trait;
use tokio::{sync::watch, time::Instant};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use crate::sources::{Newer, Sources};

/// Pause between two questions to the sources meanwhile.
const LISTEN: Duration = Duration::from_secs(2);
/// How long a validator waits at its start for the next block of its sources, or the set for it.
const CATCH_UP: Duration = Duration::from_secs(10);
/// Pause before something is tried again that does not work now.
const RETRY: Duration = Duration::from_millis(500);

/// Takes the blocks that others decided.
#[derive(Debug)]
pub struct FollowEngine {
    sources: Sources,
    view: watch::Sender<View>,
}

impl FollowEngine {
    /// An engine that takes blocks from `sources`.
    #[must_use]
    pub fn new(sources: Sources) -> Self {
        Self { sources, view: watch::Sender::default() }
    }

    /// Takes what the sources have now. For a validator before it votes: where others lost blocks or
    /// have them without votes, its own engine finds none.
    ///
    /// # Errors
    /// As of the engine.
    pub async fn catch_up(&mut self, app: &dyn Application) -> Result<(), EngineError> {
        let mut until = Instant::now() + CATCH_UP;
        let began = Instant::now();
        loop {
            // Without a set there is nothing to verify blocks with; the own engine waits for it, or fails.
            let limit = until.max(Instant::now() + SET_PATIENCE);
            let Ok(Ok(start)) = tokio::time::timeout_at(limit, app.start_height()).await else {
                return Ok(());
            };
            match self.sources.newer(&start).await {
                Newer::Block(commit) => {
                    let age = now_ms().saturating_sub(commit.block.header.timestamp_ms);
                    take(app, self.adopted(app, &start, *commit).await?).await?;
                    // On a busy chain some source always has a newer block.
                    if began.elapsed() > CATCH_UP && Duration::from_millis(age) < CATCH_UP {
                        return Ok(());
                    }
                    until = Instant::now() + CATCH_UP;
                }
                Newer::Nothing => return Ok(()),
                Newer::Unknown if Instant::now() > until => {
                    warn!("no source of blocks answers; going on without them");
                    return Ok(());
                }
                Newer::Unknown => tokio::time::sleep(RETRY).await,
            }
        }
    }

    /// Shows what the sources last said, and this phase unless they are silent.
    fn show(&self, phase: EnginePhase) {
        let phase = if self.sources.are_silent() { EnginePhase::CutOff } else { phase };
        let heard = self.sources.heard();
        self.view.send_if_modified(|view| {
            let differs = (&view.phase, view.heard) != (&phase, heard);
            (view.phase, view.heard) = (phase, heard);
            differs
        });
    }

    /// The next block, judged and not yet part of the chain.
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

    /// A certified block that executes here to what it says.
    async fn adopted(
        &self,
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
                "block {height} is certified and does not execute here: {reason}"
            ))
        };
        loop {
            match app.adopt(start, &candidate).await {
                Verdict::Valid => return Ok(commit),
                Verdict::Unknown(reason) => {
                    warn!(
                        height = start.height.0,
                        reason, "a certified block cannot be judged yet"
                    );
                    tokio::time::sleep(RETRY).await;
                }
                Verdict::Invalid(reason) => {
                    return Err(failed(&format!(
                        "{reason}; have the validators a fork that this program or its genesis file lacks?"
                    )));
                }
                Verdict::Damaged(reason) => return Err(failed(&reason)),
            }
        }
    }

    async fn start(&mut self, app: &dyn Application) -> Result<StartHeight, EngineError> {
        loop {
            let mut start = app.start_height();
            let asked = match tokio::time::timeout(SET_PATIENCE, &mut start).await {
                Ok(start) => start,
                Err(_) => tokio::select! {
                    start = start => start,
                    never = self.listen() => match never {},
                },
            };
            match asked {
                Err(AppError::Unavailable(reason)) => {
                    warn!(reason, "the next height cannot start yet");
                    tokio::time::sleep(RETRY).await;
                }
                other => return Ok(other?),
            }
        }
    }

    /// The chain may go on while only this node lacks the set.
    async fn listen(&mut self) -> Infallible {
        loop {
            self.sources.listen().await;
            self.show(EnginePhase::WaitingForSet);
            tokio::time::sleep(LISTEN).await;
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
            // Never dropped half-way.
            take(&*app, next?).await?;
        }
        Ok(())
    }
}

async fn take(app: &dyn Application, commit: Commit) -> Result<(), EngineError> {
    let (height, hash) = (commit.block.header.height.0, commit.certificate.block_hash);
    app.commit(commit).await?;
    info!(height, %hash, "block taken");
    Ok(())
}
