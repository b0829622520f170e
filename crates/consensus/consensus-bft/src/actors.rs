//! Starts, links and stops Malachite's actors, so that the engine can restart in the same process
//! and directory.

use std::{path::PathBuf, sync::Arc, time::Duration};

use ande_consensus_api::{EngineError, PeerAddress};
use async_trait::async_trait;
use malachitebft_app::spawn::{spawn_node_actor, spawn_sync_actor};
use malachitebft_config::ConsensusConfig;
use malachitebft_core_types::{CommitCertificate, SignedMessage, ThresholdParams, ValuePayload};
use malachitebft_engine::{
    consensus::{Consensus, ConsensusParams, ConsensusRef},
    host::{HostMsg, HostRef},
    network::{NetworkEvent, NetworkIdentity, NetworkMsg, NetworkRef},
    node::NodeRef,
    sync::SyncMsg,
    util::{
        events::TxEvent,
        output_port::{OutputPort, OutputPortSubscriberTrait as _},
        streaming::StreamContent,
    },
};
use malachitebft_metrics::{Metrics, SharedRegistry};
use malachitebft_sync::{PeerId, Response};
use ractor::{Actor, ActorCell, ActorProcessingErr, ActorRef};
use tokio::{
    sync::{
        mpsc::{self, error::TrySendError},
        watch,
    },
    task::JoinHandle,
    time::Instant,
};
use tracing::warn;

use crate::{
    codec::Codec,
    config::BftConfig,
    context::{BlockHash, Ctx, Height, Proposal, Vote},
    network::{Network, Progress, QUEUED_PER_HEIGHT},
    platform::Machine,
    signing::{EngineSigner, EngineVerifier, LoggedSigner, ReplayFilter},
    validator_address::Address,
    wire::ProposalPart,
};

/// How long an actor may take to stop before it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// Interval between attempts to lock the WAL while its thread exits.
const LOCK_POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Capacity of the service's inbox for network events: several rounds of the largest validator set.
const OBSERVED_CAPACITY: usize = 16 * ande_primitives::MAX_COMMITTEE;

/// A network event that the service needs also while Malachite waits between heights. The network
/// has verified all signatures except those of `Synced`.
#[derive(Clone, Debug)]
pub(crate) enum Observed {
    Peer {
        peer: PeerId,
        connected: bool,
    },
    Vote(SignedMessage<Ctx, Vote>),
    Proposal(SignedMessage<Ctx, Proposal>),
    Part(ProposalPart),
    /// A quorum has prevoted for this block.
    Polka(Height, BlockHash),
    Status(PeerId, Height),
    /// The certificates of the blocks that a peer sent in response to a sync request.
    Synced(Vec<CommitCertificate<Ctx>>),
}

/// Forwards Malachite's host messages to the service, in order.
struct Forward(mpsc::UnboundedSender<HostMsg<Ctx>>);

#[async_trait]
impl Actor for Forward {
    type Msg = HostMsg<Ctx>;
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: HostRef<Ctx>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }

    async fn handle(
        &self,
        _: HostRef<Ctx>,
        message: Self::Msg,
        (): &mut (),
    ) -> Result<(), ActorProcessingErr> {
        self.0.send(message).map_err(|_| "the service has stopped".into())
    }
}

/// Sees all network events, also while the engine waits between heights.
struct Watcher;

#[async_trait]
impl Actor for Watcher {
    type Msg = NetworkEvent<Ctx>;
    type State = mpsc::Sender<Observed>;
    type Arguments = mpsc::Sender<Observed>;

    async fn pre_start(
        &self,
        _myself: ActorRef<Self::Msg>,
        inbox: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        Ok(inbox)
    }

    async fn handle(
        &self,
        _myself: ActorRef<Self::Msg>,
        event: Self::Msg,
        inbox: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        let observed = match event {
            NetworkEvent::PeerConnected(peer) => Observed::Peer { peer, connected: true },
            NetworkEvent::PeerDisconnected(peer) => Observed::Peer { peer, connected: false },
            NetworkEvent::Vote(_, vote) => Observed::Vote(vote),
            NetworkEvent::Proposal(_, proposal) => Observed::Proposal(proposal),
            NetworkEvent::ProposalPart(_, _, part) => match part.content {
                // Streams reach the service through Malachite.
                StreamContent::Data(ProposalPart::Init(_) | ProposalPart::Data(_))
                | StreamContent::Fin => return Ok(()),
                StreamContent::Data(part) => Observed::Part(part),
            },
            NetworkEvent::PolkaCertificate(_, polka) => {
                Observed::Polka(polka.height, polka.value_id)
            }
            NetworkEvent::SyncResponse(_, _, Some(Response::ValueResponse(response))) => {
                let values = response.values.iter();
                Observed::Synced(values.map(|it| it.certificate.trim_vote_extensions()).collect())
            }
            NetworkEvent::Status(peer, status) => Observed::Status(peer, status.tip_height),
            _ => return Ok(()),
        };
        // Waiting for every event would only move the backlog into this actor's unbounded mailbox.
        // A lost message costs a round at worst, but a lost connection event would never be
        // repaired.
        let is_closed = match observed {
            Observed::Peer { .. } => inbox.send(observed).await.is_err(),
            _ => matches!(inbox.try_send(observed), Err(TrySendError::Closed(_))),
        };
        if is_closed { Err("the service has stopped".into()) } else { Ok(()) }
    }
}

/// The channels on which the service receives from Malachite.
pub(crate) struct Inboxes {
    pub host: mpsc::UnboundedReceiver<HostMsg<Ctx>>,
    pub network: mpsc::Receiver<Observed>,
}

/// The running actors.
pub(crate) struct Actors {
    node: NodeRef,
    node_task: JoinHandle<()>,
    /// The actors, in shutdown order.
    cells: Vec<ActorCell>,
    log_path: PathBuf,
    pub metrics: Metrics,
    pub mailboxes: Mailboxes,
}

/// The actor references through which the service sends to Malachite.
#[derive(Clone)]
pub(crate) struct Mailboxes {
    pub consensus: ConsensusRef<Ctx>,
    pub network: NetworkRef<Ctx>,
    pub sync: Arc<OutputPort<SyncMsg<Ctx>>>,
}

/// Arguments for starting the actors.
pub(crate) struct Parts {
    pub platform: Arc<dyn Machine>,
    pub config: BftConfig,
    pub peers: watch::Receiver<Vec<PeerAddress>>,
    pub progress: watch::Receiver<Option<Progress>>,
    pub identity: NetworkIdentity,
    pub address: Address,
    pub verifier: EngineVerifier,
    pub signer: EngineSigner,
}

impl Actors {
    /// Starts all actors.
    pub(crate) async fn start(parts: Parts) -> Result<(Self, Inboxes), EngineError> {
        let registry = SharedRegistry::global().with_moniker(&parts.config.moniker);
        let metrics = Metrics::register(&registry);
        let (node, node_task) = spawn_node_actor(metrics.clone()).await.map_err(start_error)?;
        let log_path = parts.config.log_path();
        let mut cells = Vec::new();
        match spawn(parts, &node, &metrics, &registry, &mut cells).await {
            Ok((mailboxes, inboxes)) => {
                // Stop consumers before what they use: nothing is sent to a stopped actor.
                cells.reverse();
                let actors = Self { node, node_task, cells, log_path, metrics, mailboxes };
                Ok((actors, inboxes))
            }
            Err(error) => {
                cells.reverse();
                stop(&node, &cells).await;
                wait_unlocked(&log_path).await;
                Err(error)
            }
        }
    }

    /// Resolves when the engine's supervisor ends, which it does when an actor fails.
    pub(crate) async fn died(&mut self) {
        // An error means that the supervisor panicked, which also ends it.
        let _ = (&mut self.node_task).await;
    }

    /// Whether Malachite has stopped itself because its WAL cannot be trusted.
    pub(crate) fn is_unsafe(&self) -> bool {
        self.metrics.node_safety_failure.get() != 0
    }

    /// Simulates a WAL failure.
    #[cfg(test)]
    pub(crate) fn fail_safety(&self, reason: &str) {
        let failure = malachitebft_engine::node::NodeMsg::SafetyFailure(reason.to_owned());
        self.node.cast(failure).unwrap();
    }

    /// Ends supervision, so that an actor that fails for lack of a reply does not make the
    /// supervisor kill the others. Nothing would wait for a killed network actor to close its
    /// listener.
    pub(crate) fn release(&self) {
        release(&self.node, &self.cells);
    }

    /// Stops all actors and waits until the port and the WAL are released.
    pub(crate) async fn stop(self) {
        stop(&self.node, &self.cells).await;
        wait_unlocked(&self.log_path).await;
    }
}

fn start_error(error: impl core::fmt::Display) -> EngineError {
    EngineError::Start(error.to_string())
}

async fn spawn(
    parts: Parts,
    node: &NodeRef,
    metrics: &Metrics,
    registry: &SharedRegistry,
    cells: &mut Vec<ActorCell>,
) -> Result<(Mailboxes, Inboxes), EngineError> {
    let Parts { platform, config, peers, progress, identity, address, verifier, signer } = parts;
    let consensus_config = ConsensusConfig {
        value_payload: malachitebft_config::ValuePayload::ProposalAndParts,
        queue_per_height_capacity: QUEUED_PER_HEIGHT,
        ..ConsensusConfig::default()
    };
    let sync_config = config.value_sync();
    let mut keep = |cell: ActorCell| {
        cell.link(node.get_cell());
        cells.push(cell);
    };

    let log = config.log_path();
    let wal = platform.start_engine_wal(&log, registry, node.clone()).await.map_err(|error| {
        EngineError::Start(format!("cannot open the consensus WAL {}: {error}", log.display()))
    })?;
    keep(wal.get_cell());
    let earlier = signer.earlier().height().map(Height::from);
    let filter = ReplayFilter { wal, signer: address, earlier };
    let (wal, _) = Actor::spawn(None, filter, ()).await.map_err(start_error)?;
    keep(wal.get_cell());

    let network =
        Network::start(&*platform, &config, &identity, peers, progress, verifier.clone(), registry);
    let network = network.await.map_err(|error| {
        let listen = config.listen;
        EngineError::Start(format!("cannot start the network on {listen}: {error}"))
    })?;
    keep(network.get_cell());

    let (host_inbox, host_messages) = mpsc::unbounded_channel();
    let (host, _): (HostRef<Ctx>, _) =
        Actor::spawn(None, Forward(host_inbox), ()).await.map_err(start_error)?;
    keep(host.get_cell());

    let (watch_inbox, observed) = mpsc::channel(OBSERVED_CAPACITY);
    let (watcher, _) = Actor::spawn(None, Watcher, watch_inbox).await.map_err(start_error)?;
    keep(watcher.get_cell());
    network.cast(NetworkMsg::Subscribe(Box::new(watcher))).map_err(start_error)?;

    let sync_port = Arc::new(OutputPort::new());
    let params = ConsensusParams {
        address,
        // Always two thirds. `ValidatorSet` scales the weights to express other quorums.
        threshold_params: ThresholdParams::default(),
        value_payload: ValuePayload::ProposalAndParts,
        enabled: consensus_config.enabled,
    };
    let consensus = Consensus::spawn(
        Ctx,
        params,
        consensus_config,
        Box::new(verifier),
        Some(Box::new(LoggedSigner::new(signer, wal.clone()))),
        network.clone(),
        host.clone(),
        wal,
        sync_port.clone(),
        metrics.clone(),
        TxEvent::new(),
        node.clone(),
        tracing::Span::current(),
    )
    .await
    .map_err(start_error)?;
    keep(consensus.get_cell());

    let sync = spawn_sync_actor(
        Ctx,
        network.clone(),
        host,
        consensus.clone(),
        Codec,
        &sync_config,
        registry,
    )
    .await
    .map_err(start_error)?;
    if let Some(sync) = sync {
        keep(sync.get_cell());
        sync.subscribe_to_port(&sync_port);
    }
    let mailboxes = Mailboxes { consensus, network, sync: sync_port };
    Ok((mailboxes, Inboxes { host: host_messages, network: observed }))
}

fn release(node: &NodeRef, cells: &[ActorCell]) {
    for cell in cells {
        cell.unlink(node.get_cell());
    }
}

async fn stop(node: &NodeRef, cells: &[ActorCell]) {
    // Otherwise the supervisor would treat the stop as a failure.
    release(node, cells);
    for cell in cells {
        if cell.stop_and_wait(None, Some(STOP_TIMEOUT)).await.is_err() {
            // The actor does not respond (it may wait for a dead service, or hang on purpose) or
            // has already stopped.
            let _ = cell.kill_and_wait(Some(STOP_TIMEOUT)).await;
        }
    }
    let _ = node.stop_and_wait(None, Some(STOP_TIMEOUT)).await;
}

/// Waits until the WAL is unlocked. Its thread briefly outlives its actor, and the next opener must
/// not find it locked.
async fn wait_unlocked(log: &std::path::Path) {
    let deadline = Instant::now() + STOP_TIMEOUT;
    loop {
        match std::fs::File::options().read(true).write(true).open(log) {
            // Never created: nothing is locked.
            Err(_) => return,
            Ok(file) => {
                if file.try_lock().is_ok() {
                    return;
                }
            }
        }
        if Instant::now() >= deadline {
            warn!(path = %log.display(), "the consensus WAL is still locked");
            return;
        }
        tokio::time::sleep(LOCK_POLL_INTERVAL).await;
    }
}
