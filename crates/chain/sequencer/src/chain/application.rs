//! The chain's implementation of the consensus API.

use std::{ops::RangeInclusive, time::Instant};

use ande_consensus_api::{
    AppError, Application, Candidate, Evidence, Parent, StartHeight, Turn, Verdict,
};
use ande_primitives::{Block, Commit, Height, with_causes};
use ande_util::telemetry::Histogram;
use async_trait::async_trait;
use tokio::sync::watch;
use tracing::warn;

use super::{Chain, fatal, stage::Stage, unavailable};

#[async_trait]
impl Application for Chain {
    async fn start_height(&self) -> Result<StartHeight, AppError> {
        let mut l1 = self.parts.l1.clone();
        let mut told = false;
        loop {
            l1.borrow_and_update();
            let parent = self.tip.lock().parent;
            let height = parent.height.next();
            let is_ours = self.parts.until.is_none_or(|until| height < until);
            // Once the store has a later era than this chain was opened in, no further height
            // starts.
            if is_ours
                && (self.parts.membership.is_some() || self.parts.store.era() == self.parts.era)
                && let Some(set) = self
                    .parts
                    .store
                    .set_at(height)
                    .await
                    .map_err(fatal("reading a validator set"))?
            {
                return Ok(StartHeight::after(parent, set));
            }
            if !told {
                told = true;
                warn!(
                    height = height.0,
                    final_l1_block = l1.borrow().final_block,
                    "the validator set of this height is not final on L1; waiting"
                );
            }
            if l1.changed().await.is_err() {
                return Err(AppError::Unavailable("the L1 reader stopped".into()));
            }
        }
    }

    async fn work(&self, parent: &Parent) {
        let (since, consumed) = {
            let tip = self.tip.lock();
            if tip.parent.height != parent.height {
                return;
            }
            (tip.since, tip.forced.up_to)
        };
        let heartbeat =
            tokio::time::sleep_until((since + self.parts.config.heartbeat.now()).into());
        tokio::select! {
            () = heartbeat => {}
            () = self.parts.pool.wait_for_transactions() => {}
            () = self.wait_for_forced(consumed) => {}
            () = self.wait_for_report() => {}
            () = self.wait_for_set_change(parent.height.next()) => {}
        }
    }

    fn paused(&self) -> watch::Receiver<bool> {
        self.parts.store.paused()
    }

    async fn build(&self, turn: &Turn, deadline: Instant) -> Result<Block, AppError> {
        let metrics = &self.parts.metrics;
        let building = timed(&metrics.block_build, self.build_once(turn, deadline));
        self.parallel_timed(&metrics.block_build_parallel, building).await
    }

    async fn validate(&self, start: &StartHeight, candidate: &Candidate) -> Verdict {
        let metrics = &self.parts.metrics;
        let validating =
            timed(&metrics.block_validate, self.validate_block(start, candidate, Stage::Candidate));
        match self.parallel_timed(&metrics.block_validate_parallel, validating).await {
            Ok(()) => Verdict::Valid,
            Err(verdict) => {
                warn!(
                    height = candidate.block.header.height.0,
                    round = candidate.round.0,
                    proposer = %candidate.proposer,
                    ?verdict,
                    "not voting for the proposed block"
                );
                verdict
            }
        }
    }

    async fn objects(&self, start: &StartHeight, candidate: &Candidate) -> bool {
        self.objects_to(start, &candidate.block).await
    }

    async fn adopt(&self, start: &StartHeight, candidate: &Candidate) -> Verdict {
        match self.validate_block(start, candidate, Stage::Certified).await {
            Ok(()) => Verdict::Valid,
            Err(verdict) => {
                let height = candidate.block.header.height;
                // Consensus may have committed the height meanwhile, which is no fault.
                if self.tip.lock().parent.height < height {
                    warn!(height = height.0, ?verdict, "cannot import the certified block");
                }
                verdict
            }
        }
    }

    async fn candidates(&self, height: Height) -> Result<Vec<Candidate>, AppError> {
        self.parts.store.candidates(height).await.map_err(fatal("reading proposed blocks"))
    }

    async fn commit(&self, commit: Commit) -> Result<(), AppError> {
        timed(&self.parts.metrics.block_commit, self.append(&commit)).await
    }

    async fn commits(
        &self,
        range: RangeInclusive<Height>,
        max_bytes: usize,
    ) -> Result<Vec<Commit>, AppError> {
        self.parts.store.commits(range, max_bytes).await.map_err(unavailable)
    }

    async fn oldest_commit(&self) -> Result<Height, AppError> {
        self.parts.store.votes_from().await.map_err(unavailable)
    }

    async fn misbehaviour(&self, evidence: Evidence) {
        if !evidence.is_proof(&self.parts.domain) {
            warn!(signer = %evidence.signer, "dropped invalid equivocation evidence");
            return;
        }
        warn!(
            signer = %evidence.signer,
            height = evidence.first.vote.height.0,
            round = evidence.first.vote.round.0,
            kind = ?evidence.first.vote.kind,
            "equivocation: a validator signed two conflicting messages"
        );
        self.parts.metrics.consensus_equivocations.inc();
        if let Err(error) = self.parts.store.put_evidence(&evidence).await {
            warn!(error = with_causes(&error), "evidence could not be stored");
        }
    }
}

impl Chain {
    /// Records the parallelizable time of a step. Competing blocks that execute concurrently count
    /// each other's time.
    async fn parallel_timed<T>(&self, times: &Histogram, step: impl Future<Output = T>) -> T {
        let before = self.parts.executor.parallel_time();
        let result = step.await;
        times.observe(self.parts.executor.parallel_time().saturating_sub(before));
        result
    }
}

async fn timed<T>(durations: &Histogram, step: impl Future<Output = T>) -> T {
    let start = Instant::now();
    // Also record cancelled steps, which are the slowest.
    scopeguard::defer!(durations.observe(start.elapsed()));
    step.await
}
