//! The service between the engine's actors and the application.
//!
//! One task owns the state and never waits: it answers the actors at once or hands the question,
//! with its reply port, to a task that reports back as a [`Report`]. The actors may wait for a reply
//! with nothing else going on, so a slow answer to one question must not hold up another.

mod calls;
mod decide;
mod delays;
mod leaders;
mod next_height;
mod peer_activity;
mod peer_heights;
mod proposals;
mod propose;
mod proposer_wait;
mod shares;
mod stake;
mod start;
mod state;
mod streamed;
mod sync;

use std::{sync::Arc, time::Duration};

use alloy_primitives::Address;
use ande_consensus::{Application, EngineError, PeerAddress, View};
use ande_primitives::{Domain, NodeId};
use bytes::Bytes;
use malachitebft_core_types::{Round, ValueOrigin};
use malachitebft_engine::{
    consensus::{ConsensusMsg, ConsensusRef},
    host::{HostMsg, ProposedValue},
    network::{NetworkMsg, NetworkRef},
    sync::SyncMsg,
    util::{
        output_port::OutputPort,
        streaming::{StreamContent, StreamId, StreamMessage},
    },
};
use tokio::{
    sync::{mpsc, watch},
    task::JoinSet,
    time::{Instant, MissedTickBehavior},
};
use tokio_util::sync::CancellationToken;
use tracing::{debug, error};

use crate::{
    BftConfig,
    actors::{Actors, Inboxes, Mailboxes, Observed},
    context::Ctx,
    height_sets::HeightSets,
    network::Progress,
    shares::ShareLinks,
    signing::{EngineSigner, EngineVerifier},
    wire::{ProposalPart, StreamKey},
};
use state::{Report, State};

/// How often the engine is asked whether it hangs itself.
const SAFETY_POLL: Duration = Duration::from_millis(500);
/// How long the engine library may take to ask for its first height.
const START_TIMEOUT: Duration = Duration::from_secs(20);
/// How long the block that we propose may take to be decided when the engine is asked to stop.
const TURN_GRACE: Duration = Duration::from_secs(1);
/// How long a running commit may take when the engine is asked to stop.
const COMMIT_GRACE: Duration = Duration::from_secs(10);

/// What tasks share.
pub(crate) struct Shared {
    pub app: Arc<dyn Application>,
    pub config: BftConfig,
    pub domain: Domain,
    pub address: Address,
    pub height_sets: HeightSets,
    pub signer: EngineSigner,
    pub verifier: EngineVerifier,
    pub consensus: ConsensusRef<Ctx>,
    pub network: NetworkRef<Ctx>,
    pub sync: Arc<OutputPort<SyncMsg<Ctx>>>,
    pub links: Option<Arc<dyn ShareLinks>>,
    pub view: watch::Sender<View>,
}

impl Shared {
    /// Publishes a part that is a whole message.
    fn publish(&self, key: StreamKey, part: ProposalPart) {
        let content = StreamContent::Data(part);
        let message = StreamMessage::new(StreamId::new(key.to_bytes()), 0, content);
        if self.network.cast(NetworkMsg::PublishProposalPart(message)).is_err() {
            debug!("the network stopped before a call or a share was sent");
        }
    }

    /// Gives the engine a judged block.
    fn deliver(&self, value: ProposedValue<Ctx>) {
        debug!(
            height = %value.height, round = %value.round, hash = %value.value,
            validity = ?value.validity, "block judged"
        );
        let message = ConsensusMsg::ReceivedProposedValue(value, ValueOrigin::Consensus);
        if self.consensus.cast(message).is_err() {
            debug!("the engine stopped before a judged block reached it");
        }
    }
}

/// What the service is made of.
pub(crate) struct Setup {
    pub app: Arc<dyn Application>,
    pub config: BftConfig,
    pub domain: Domain,
    pub address: Address,
    pub height_sets: HeightSets,
    pub signer: EngineSigner,
    pub verifier: EngineVerifier,
    pub mailboxes: Mailboxes,
    pub links: Option<Arc<dyn ShareLinks>>,
    pub handed: mpsc::Receiver<(NodeId, Bytes)>,
    pub inboxes: Inboxes,
    pub faults: mpsc::UnboundedReceiver<String>,
    pub peers: watch::Receiver<Vec<PeerAddress>>,
    pub progress: watch::Sender<Option<Progress>>,
    pub view: watch::Sender<View>,
}

/// See the module.
pub(crate) struct Service {
    shared: Arc<Shared>,
    state: State,
    /// Shares that other nodes hand over.
    handed: mpsc::Receiver<(NodeId, Bytes)>,
    inboxes: Inboxes,
    faults: mpsc::UnboundedReceiver<String>,
    reports: mpsc::UnboundedReceiver<Report>,
    report: mpsc::UnboundedSender<Report>,
    /// Work that may be dropped at any time.
    tasks: JoinSet<()>,
    /// Commits, which are waited for.
    commits: JoinSet<()>,
    peers: watch::Receiver<Vec<PeerAddress>>,
    /// Tells the network which height it can verify messages for.
    progress: watch::Sender<Option<Progress>>,
    /// Whether this node is paused.
    paused: watch::Receiver<bool>,
    /// Whether the engine has asked for its first height.
    asked: bool,
}

impl Service {
    pub(crate) fn new(setup: Setup) -> Self {
        let (report, reports) = mpsc::unbounded_channel();
        let Mailboxes { consensus, network, sync } = setup.mailboxes;
        let paused = setup.app.paused();
        let shared = Arc::new(Shared {
            app: setup.app,
            config: setup.config,
            domain: setup.domain,
            address: setup.address,
            height_sets: setup.height_sets,
            signer: setup.signer,
            verifier: setup.verifier,
            consensus,
            network,
            sync,
            links: setup.links,
            view: setup.view,
        });
        Self {
            shared,
            state: State::default(),
            handed: setup.handed,
            inboxes: setup.inboxes,
            faults: setup.faults,
            reports,
            report,
            tasks: JoinSet::new(),
            commits: JoinSet::new(),
            peers: setup.peers,
            progress: setup.progress,
            paused,
            asked: false,
        }
    }

    /// Serves the actors until `shutdown` or a fault.
    pub(crate) async fn run(
        mut self,
        actors: &mut Actors,
        shutdown: CancellationToken,
    ) -> Result<(), EngineError> {
        let mut safety = tokio::time::interval(SAFETY_POLL);
        safety.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let late = tokio::time::sleep(START_TIMEOUT);
        tokio::pin!(late);
        let leave = async {
            shutdown.cancelled().await;
            tokio::time::sleep(TURN_GRACE).await;
        };
        tokio::pin!(leave);
        let result = loop {
            // The others pass over who has left without a timeout, but not who leaves in its turn.
            if shutdown.is_cancelled() && !self.state.is_proposing(self.shared.address) {
                break Ok(());
            }
            let step = tokio::select! {
                biased;
                () = &mut leave => break Ok(()),
                () = shutdown.cancelled(), if !shutdown.is_cancelled() => Ok(()),
                Some(fault) = self.faults.recv() => Err(EngineError::Stopped(fault)),
                () = actors.died() => Err(stopped("the engine library ended by itself")),
                _ = safety.tick() => if actors.is_unsafe() {
                    Err(stopped("its log failed; do not delete the log, let the chain pass this height first"))
                } else {
                    Ok(())
                },
                () = &mut late, if !self.asked => Err(EngineError::Start(
                    "the engine library does not begin; see its log for the cause".to_owned(),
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
                    None => Err(stopped("the engine library stopped its actors")),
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

    /// Lets a running commit end; everything else is dropped.
    async fn finish(mut self, result: Result<(), EngineError>) -> Result<(), EngineError> {
        self.tasks.abort_all();
        let deadline = Instant::now() + COMMIT_GRACE;
        loop {
            match tokio::time::timeout_at(deadline, self.commits.join_next()).await {
                Ok(Some(_)) => {}
                Ok(None) => break,
                Err(_) => {
                    error!("a commit did not end in time");
                    break;
                }
            }
        }
        // A commit that failed while we stopped is still a failure.
        while let Ok(report) = self.reports.try_recv() {
            if let (Report::Failed(error), Ok(())) = (report, &result) {
                return Err(error);
            }
        }
        result
    }

    /// Runs a task that may be dropped.
    fn spawn(&mut self, task: impl Future<Output = ()> + Send + 'static) {
        self.tasks.spawn(task);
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
            Report::Committed(height) => self.on_committed(height),
        }
        Ok(())
    }

    fn on_host(&mut self, message: HostMsg<Ctx>) -> Result<(), EngineError> {
        match message {
            HostMsg::ConsensusReady { reply_to } => self.on_consensus_ready(reply_to),
            HostMsg::StartedRound { height, round, proposer, role: _, reply_to } => {
                // Judged blocks are delivered as they come, so there is nothing to hand over here.
                let _ = reply_to.send(Vec::new());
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
                // Blocks are delivered after they were judged; this port is not needed.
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
            // The policy of every height is `Disabled`; the engine asks neither.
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

    fn on_observed(&mut self, event: Observed) {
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

/// A round in the chain's terms. The engine has no messages of its nil round for the application.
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
