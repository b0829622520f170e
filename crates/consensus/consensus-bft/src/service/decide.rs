//! Commits each decided block once, in order and with its certificate, then reports equivocations
//! and prepares the next height.

use alloy_primitives::keccak256;
use ande_consensus_api::{AppError, EngineError, Evidence};
use ande_primitives::{Commit, Height};
use ande_util::failpoint::corrupts;
use malachitebft_core_consensus::{MisbehaviorEvidence, SignedConsensusMsg};
use malachitebft_core_types::{CommitCertificate, NilOrVal, VoteType};
use malachitebft_engine::{host::Next, network::NetworkMsg};
use malachitebft_signing::Signer as _;
use ractor::RpcReplyPort;
use tracing::{debug, warn};

use super::{
    Service,
    propose::stored_block,
    shared::Shared,
    state::{Report, StartPort},
};
use crate::{
    certificate::to_chain,
    context::{BlockHash, Ctx, Vote},
    evidence::from_engine,
    validator_address::Address,
};

impl Service {
    /// Handles Malachite's decision. The commit runs in a task that shutdown waits for.
    pub(super) fn on_decided(
        &mut self,
        decided: &CommitCertificate<Ctx>,
        reply: RpcReplyPort<()>,
    ) -> Result<(), EngineError> {
        let height: Height = decided.height.into();
        let Some(running) = self.state.open(height) else {
            return Err(AppError::Fatal(format!(
                "the engine decided height {height}, which is not running or is already decided"
            ))
            .into());
        };
        running.decided = true;
        let hash = decided.value_id.0;
        let known = running.valid(&hash);
        let set = running.start.set.clone();
        // The remaining steps of this height do not need the candidate blocks.
        running.blocks.clear();
        running.unclaimed.clear();
        running.ahead.clear();
        let certificate =
            to_chain(decided, set.era, set.epoch).map_err(|error| fatal(height, error))?;
        if corrupts("sign-twice") {
            let (shared, decided) = (self.shared.clone(), decided.clone());
            self.tasks.spawn(async move { contradict(&shared, &decided).await });
        }
        let (shared, report) = (self.shared.clone(), self.report.clone());
        self.commits.spawn(async move {
            let committed = async {
                shared
                    .verifier
                    .check_certificate(&certificate, &set)
                    .map_err(|error| fatal(height, &error.to_string()))?;
                let block = match known {
                    Some(block) => block,
                    None => stored_block(&shared, height, hash)
                        .await
                        .ok_or_else(|| fatal(height, "the decided block is not stored"))?,
                };
                let round = certificate.round.0;
                let block = std::sync::Arc::unwrap_or_clone(block);
                let transactions = block.transactions.len();
                shared.app.commit(Commit { block, certificate }).await?;
                debug!(height = height.0, round, %hash, transactions, "block committed");
                Ok::<_, EngineError>(())
            };
            let done = match committed.await {
                Ok(()) => {
                    // After this reply Malachite offers the block to peers that catch up.
                    let _ = reply.send(());
                    Report::Committed(height)
                }
                Err(error) => Report::Failed(error),
            };
            let _ = report.send(done);
        });
        Ok(())
    }

    pub(super) fn on_committed(&mut self, height: Height) {
        self.state.streams.prune(height.next());
        self.prepare_next(height);
    }

    /// Handles the end of a height: reports its evidence and starts the next height if that is due.
    pub(super) fn on_finalized(
        &mut self,
        height: Height,
        evidence: &MisbehaviorEvidence<Ctx>,
        reply: RpcReplyPort<Next<Ctx>>,
    ) {
        if !evidence.is_empty() {
            warn!(height = height.0, "validators equivocated");
        }
        let shared = self.shared.clone();
        let evidence = from_engine(&shared.domain, &shared.height_sets, evidence);
        self.report_evidence(evidence);
        self.state.port = Some(StartPort::Next(reply));
        self.show_idle();
        self.start_if_due();
    }

    pub(super) fn report_evidence(&mut self, evidence: impl IntoIterator<Item = Evidence>) {
        for evidence in evidence {
            warn!(
                signer = %evidence.signer, height = evidence.first.vote.height.0,
                round = evidence.first.vote.round.0, kind = ?evidence.first.vote.kind,
                "equivocation: a validator signed two votes for one slot"
            );
            let shared = self.shared.clone();
            // Shutdown waits for this task as for a commit, because evidence is seen only once.
            self.commits.spawn(async move { shared.app.misbehaviour(evidence).await });
        }
    }
}

/// Test fault: equivocates by also precommitting for another block.
async fn contradict(shared: &Shared, decided: &CommitCertificate<Ctx>) {
    let other = BlockHash(keccak256(decided.value_id.0));
    let vote = Vote {
        kind: VoteType::Precommit,
        height: decided.height,
        round: decided.round,
        value: NilOrVal::Val(other),
        signer: Address(shared.address),
    };
    if let Ok(vote) = shared.signer.sign_vote(vote).await {
        let message = SignedConsensusMsg::Vote(vote);
        let _ = shared.network.cast(NetworkMsg::PublishConsensusMsg(message));
    }
}

fn fatal(height: Height, reason: &str) -> EngineError {
    AppError::Fatal(format!("height {height} cannot be committed: {reason}")).into()
}
