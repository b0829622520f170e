//! The event loop, which dispatches Malachite's requests, network events and task reports.

use std::time::Duration;

use ande_consensus_api::EngineError;
use malachitebft_core_types::Round;
use malachitebft_engine::host::HostMsg;
use tokio::time::{Instant, MissedTickBehavior};
use tokio_util::sync::CancellationToken;
use tracing::error;

use super::{Service, state::Report};
use crate::{
    actors::{Actors, Observed},
    context::Ctx,
};

/// Interval between checks of whether Malachite has stopped itself for safety.
const SAFETY_POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Timeout for Malachite to request its first height.
const START_TIMEOUT: Duration = Duration::from_secs(20);
/// At shutdown, timeout for this node's own proposal to be decided.
const PROPOSAL_DRAIN_TIMEOUT: Duration = Duration::from_secs(1);
/// At shutdown, timeout for a running commit to finish.
const COMMIT_DRAIN_TIMEOUT: Duration = Duration::from_secs(10);

impl Service {
    /// Serves the actors until `shutdown` or a fault.
    pub(crate) async fn run(
        mut self,
        actors: &mut Actors,
        shutdown: CancellationToken,
    ) -> Result<(), EngineError> {
        let mut safety = tokio::time::interval(SAFETY_POLL_INTERVAL);
        safety.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let late = tokio::time::sleep(START_TIMEOUT);
        tokio::pin!(late);
        let leave = async {
            shutdown.cancelled().await;
            tokio::time::sleep(PROPOSAL_DRAIN_TIMEOUT).await;
        };
        tokio::pin!(leave);
        let result = loop {
            // Peers skip an offline proposer at once, but wait for a timeout if the proposer leaves
            // during its turn. So this node finishes its turn first.
            let has_turn =
                || self.state.is_proposing(self.shared.address) && self.shared.signer.is_active();
            if shutdown.is_cancelled() && !has_turn() {
                break Ok(());
            }
            let step = tokio::select! {
                biased;
                () = &mut leave => break Ok(()),
                () = shutdown.cancelled(), if !shutdown.is_cancelled() => Ok(()),
                Some(fault) = self.faults.recv() => Err(EngineError::Stopped(fault)),
                () = actors.died() => Err(stopped("Malachite stopped unexpectedly")),
                _ = safety.tick() => if actors.is_unsafe() {
                    Err(stopped("the consensus WAL failed; do not delete the WAL, let the chain pass this height first"))
                } else {
                    Ok(())
                },
                () = &mut late, if !self.asked => Err(EngineError::Start(
                    "Malachite did not start; see the earlier log messages for the cause".to_owned(),
                )),
                Some(report) = self.reports.recv() => self.on_report(report),
                Some(ended) = self.tasks.join_next() => check_task(ended),
                Some(ended) = self.commits.join_next() => check_task(ended),
                Ok(()) = self.paused.changed() => {
                    self.start_if_due();
                    Ok(())
                }
                // Malachite's requests come before everything that peers can send.
                message = self.inboxes.host.recv() => match message {
                    Some(message) => self.on_host(message),
                    None => Err(stopped("Malachite stopped its actors")),
                },
                Some(event) = self.inboxes.network.recv() => {
                    self.on_observed(event);
                    Ok(())
                }
                Some((from, share)) = self.handed.recv() => {
                    self.on_handed(from, share);
                    Ok(())
                }
            };
            if let Err(error) = step {
                break Err(error);
            }
        };
        actors.release();
        self.finish(result).await
    }

    /// Waits for running commits and aborts all other tasks.
    async fn finish(mut self, result: Result<(), EngineError>) -> Result<(), EngineError> {
        self.tasks.abort_all();
        let deadline = Instant::now() + COMMIT_DRAIN_TIMEOUT;
        loop {
            match tokio::time::timeout_at(deadline, self.commits.join_next()).await {
                Ok(Some(_)) => {}
                Ok(None) => break,
                Err(_) => {
                    error!("timed out waiting for a block commit to finish");
                    break;
                }
            }
        }
        // A commit that failed during shutdown is still a failure.
        while let Ok(report) = self.reports.try_recv() {
            if let (Report::Failed(error), Ok(())) = (report, &result) {
                return Err(error);
            }
        }
        result
    }

    fn on_report(&mut self, report: Report) -> Result<(), EngineError> {
        match report {
            Report::Failed(error) => return Err(error),
            Report::Prepared(start) => self.on_prepared(start),
            Report::Ready { height, own_work } => self.on_ready(height, own_work),
            Report::Waited(height) => self.on_waited(height),
            Report::Unheard(height) => self.on_unheard(height),
            Report::Stored { height, candidates } => self.on_stored(height, candidates),
            Report::Streamed(opened) => self.on_streamed_block(*opened),
            Report::Validated { height, hash, block, verdict } => {
                self.on_validated(height, hash, block, verdict);
            }
            Report::Built { height, block } => self.on_built(height, block),
            Report::Unvalidated { reply, reason } => self.on_unvalidated(reply, &reason),
            Report::Committed(height) => self.on_committed(height),
        }
        Ok(())
    }

    fn on_host(&mut self, message: HostMsg<Ctx>) -> Result<(), EngineError> {
        match message {
            HostMsg::ConsensusReady { reply_to } => self.on_consensus_ready(reply_to),
            HostMsg::StartedRound { height, round, proposer, role: _, reply_to } => {
                // Blocks are delivered as soon as they are validated, so none is pending here.
                let _ = reply_to.send(Vec::new());
                self.state.overtaken.on_started(height.into());
                self.on_started_round(height.into(), chain_round(round), proposer.0);
            }
            HostMsg::GetValue { height, round, timeout, reply_to } => {
                self.on_get_value(height.into(), chain_round(round), timeout, reply_to);
            }
            HostMsg::RestreamValue { height, round, valid_round, address, value_id } => {
                self.on_restream(
                    height.into(),
                    chain_round(round),
                    valid_round.as_u32().map(ande_primitives::Round),
                    address.0,
                    value_id.0,
                );
            }
            HostMsg::ReceivedProposalPart { from, published_by, part, reply_to } => {
                // `Shared::deliver` sends the block after validation, so the port is not needed.
                drop(reply_to);
                self.on_part(published_by.unwrap_or(from), part);
            }
            HostMsg::Decided { certificate, extensions: _, reply_to } => {
                self.on_decided(&certificate, reply_to)?;
            }
            HostMsg::Finalized { certificate, extensions: _, evidence, reply_to } => {
                self.on_finalized(certificate.height.into(), &evidence, reply_to);
            }
            HostMsg::GetHistoryMinHeight { reply_to } => self.on_oldest(reply_to),
            HostMsg::GetDecidedValues { range, reply_to } => self.on_commits(range, reply_to),
            HostMsg::ProcessSyncedValue { height, round, proposer, value_bytes, reply_to } => {
                self.on_synced(
                    height.into(),
                    chain_round(round),
                    proposer.0,
                    value_bytes,
                    reply_to,
                );
            }
            // Vote extensions are disabled at every height, so Malachite sends neither request.
            HostMsg::ExtendVote { reply_to, .. } => {
                let _ = reply_to.send(None);
            }
            HostMsg::VerifyVoteExtensions { extensions, reply_to, .. } => {
                use malachitebft_core_consensus::VoteExtensionError::InvalidVoteExtension;
                let refused = extensions
                    .into_iter()
                    .map(|(address, _)| (address, Err(InvalidVoteExtension)))
                    .collect();
                let _ = reply_to.send(refused);
            }
        }
        Ok(())
    }

    pub(super) fn on_observed(&mut self, event: Observed) {
        match event {
            Observed::Peer { peer, connected } => self.on_connection(&peer, connected),
            Observed::Vote(vote) => self.on_observed_vote(vote),
            Observed::Proposal(proposal) => self.on_observed_proposal(proposal),
            Observed::Part(part) => self.on_observed_part(&part),
            Observed::Polka(height, hash) => self.on_polka(height.into(), hash.0),
            Observed::Synced(certificates) => self.on_synced_certificates(certificates),
            Observed::Status(peer, tip) => self.on_status(&peer, tip.into()),
        }
    }
}

/// Converts Malachite's round. Malachite never sends the application a message with the nil round.
fn chain_round(round: Round) -> ande_primitives::Round {
    ande_primitives::Round(round.as_u32().unwrap_or(0))
}

fn stopped(reason: &str) -> EngineError {
    EngineError::Stopped(reason.to_owned())
}

fn check_task(ended: Result<(), tokio::task::JoinError>) -> Result<(), EngineError> {
    match ended {
        Err(error) if error.is_panic() => Err(stopped(&format!("a task panicked: {error}"))),
        _ => Ok(()),
    }
}
