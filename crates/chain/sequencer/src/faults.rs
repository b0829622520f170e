//! A faulty [`Application`] for cluster tests.

use std::{ops::RangeInclusive, sync::Arc, time::Instant};

use alloy_primitives::Address;
use ande_consensus_api::{
    AppError, Application, Candidate, Evidence, Parent, StartHeight, Turn, Verdict,
};
use ande_primitives::{Block, Commit, Height};
use ande_util::failpoint::corrupts;
use async_trait::async_trait;
use tokio::sync::watch;

/// Wraps the chain of the validator `signer` if the fault `judge-lighter` is armed.
#[must_use]
pub fn with_faults(chain: Arc<dyn Application>, signer: Address) -> Arc<dyn Application> {
    if corrupts("judge-lighter") { Arc::new(BiasedVoter { chain, signer }) } else { chain }
}

/// Votes against all proposers with less weight than its own, but accepts certified blocks.
struct BiasedVoter {
    chain: Arc<dyn Application>,
    signer: Address,
}

#[async_trait]
impl Application for BiasedVoter {
    async fn validate(&self, start: &StartHeight, candidate: &Candidate) -> Verdict {
        let weight = |signer| start.set.committee.get(signer).map(|member| member.weight);
        if weight(candidate.block.header.proposer) < weight(self.signer) {
            return Verdict::Invalid("its proposer has less weight than this node".to_owned());
        }
        self.chain.validate(start, candidate).await
    }

    async fn objects(&self, start: &StartHeight, candidate: &Candidate) -> bool {
        self.chain.objects(start, candidate).await
    }

    async fn adopt(&self, start: &StartHeight, candidate: &Candidate) -> Verdict {
        self.chain.adopt(start, candidate).await
    }

    async fn start_height(&self) -> Result<StartHeight, AppError> {
        self.chain.start_height().await
    }

    async fn work(&self, parent: &Parent) {
        self.chain.work(parent).await;
    }

    fn paused(&self) -> watch::Receiver<bool> {
        self.chain.paused()
    }

    async fn build(&self, turn: &Turn, deadline: Instant) -> Result<Block, AppError> {
        self.chain.build(turn, deadline).await
    }

    async fn candidates(&self, height: Height) -> Result<Vec<Candidate>, AppError> {
        self.chain.candidates(height).await
    }

    async fn commit(&self, commit: Commit) -> Result<(), AppError> {
        self.chain.commit(commit).await
    }

    async fn commits(
        &self,
        range: RangeInclusive<Height>,
        max_bytes: usize,
    ) -> Result<Vec<Commit>, AppError> {
        self.chain.commits(range, max_bytes).await
    }

    async fn oldest_commit(&self) -> Result<Height, AppError> {
        self.chain.oldest_commit().await
    }

    async fn misbehaviour(&self, evidence: Evidence) {
        self.chain.misbehaviour(evidence).await;
    }
}
