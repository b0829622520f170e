//! Assembles a node, runs it, and shuts it down in order.

mod acceptances;
mod batches;
mod bridge;
mod chain;
mod consensus;
mod follower;
mod index;
mod keys;
mod l1;
mod listeners;
mod memory;
mod observe;
mod peer_service;
mod servers;
mod services;
mod share_links;
mod shutdown;
mod slashing_protection;
mod standby;
mod storage;
mod tx_relay;
mod validator_duties;
mod voting_key;

use std::{sync::Arc, time::Duration};

use ande_bridge::{AttesterHistory, is_held};
use ande_config::{Adjustable, ExecutorConfig, Genesis, NodeConfig};
use ande_consensus_api::{ConsensusSigner, EnginePhase, NoSigner, Transfer, View};
use ande_execution::Payload;
use ande_keeper::sample_fee_fund;
use ande_l1::L1View;
use ande_membership::{
    Members, begin_contract_phase, begin_fallback, has_departed, switch_guard, watch_height,
    watch_others,
};
use ande_net::peer::{PeerClient, PeerTimeouts};
use ande_primitives::{Era, NodeId, with_causes};
use ande_rpc::Finances;
use ande_sequencer::PeerDirectory;
use ande_signing::remote_signer::SignerState;
use ande_store::Store;
use ande_sync::{ForkWatch, Forks, LastFailure, data_dir::remove_wal, pruner};
use ande_util::{
    clock::Scheduled,
    secrets::without_secrets,
    telemetry::{Metrics, init_tracing},
};
use bytes::Bytes;
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

use self::{
    chain::ChainServices,
    l1::Settlement,
    listeners::Listeners,
    observe::{Observed, observe},
    services::Services,
    shutdown::Shutdown,
    storage::Storage,
    voting_key::VotingKey,
};
pub(crate) use self::{keys::Keys, listeners::Sockets};
use crate::error::NodeError;

/// Version shown to clients and peers.
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Capacity of the queue of block shares for the consensus engine.
const SHARE_QUEUE_CAPACITY: usize = 256;

/// Time for which a node whose engine has halted keeps serving metrics. Prometheus scrapes every
/// five seconds.
const LAST_SCRAPE_DELAY: Duration = Duration::from_secs(6);

/// Maximum time between the order to stop and the end of the process.
const STOP_TIMEOUT: Duration = Duration::from_secs(20);

/// Runs a node until it is told to stop. `trusts_fallback` is the flag `--trust-fallback`.
///
/// # Errors
/// [`NodeError`], whose exit code tells a supervisor whether a restart can help.
pub(crate) async fn run(
    config: NodeConfig,
    trusts_fallback: bool,
    sockets: &Sockets,
) -> Result<(), NodeError> {
    init_tracing(&config.log)?;
    let keys = Keys::read(&config)?;
    let shutdown = Shutdown::default();
    shutdown.on_signals(config.drain, sockets.clone()).map_err(NodeError::Runtime)?;
    info!(
        version = VERSION,
        name = config.name,
        validator = keys.signer().map_or("none, following".into(), |signer| signer.to_string()),
        node = %keys.node.id(),
        "starting"
    );
    ande_preflight::check_ports(&config)?;
    let listeners = Listeners::bind(&config, sockets)?;
    let Shutdown { asked, stop, .. } = shutdown.clone();
    let data_dir = config.data_dir.clone();
    let outcome = tokio::select! {
        outcome = assemble(config, trusts_fallback, keys, listeners, shutdown) => outcome,
        // The node was stopped before its services were up, so nothing is half-done. After a
        // failure the exit code must still show it.
        () = async { stop.cancelled().await; tokio::time::sleep(STOP_TIMEOUT).await } => {
            if asked.is_cancelled() { Ok(()) } else { Err(NodeError::Service("a service")) }
        }
    };
    let outcome = match outcome {
        // A restarted process would not know of the signal, so exit. The next start begins the era.
        Err(error) if error.is_restart() && asked.is_cancelled() => Ok(()),
        outcome => outcome,
    };
    match &outcome {
        Ok(()) => info!("stopped"),
        Err(NodeError::NewEra(era)) => info!(era = era.0, "restarting in a new era"),
        Err(NodeError::Restart(reason)) => info!(reason, "restarting"),
        Err(error) => {
            error!(%error, "stopped by a failure");
            if !error.is_about_foreign_data() {
                LastFailure::record(&data_dir, &without_secrets(&with_causes(error)));
            }
        }
    }
    outcome
}

/// Starts the services in the order of their dependencies, and supervises them until the node
/// stops.
async fn assemble(
    config: NodeConfig,
    trusts_fallback: bool,
    keys: Keys,
    listeners: Listeners,
    shutdown: Shutdown,
) -> Result<(), NodeError> {
    let Shutdown { draining, stop, .. } = shutdown;
    let configured = config.clone();
    let config = begin_contract_phase(config, &stop).await?;
    let is_held = is_held(&config.data_dir);
    let config =
        if is_held { config } else { begin_fallback(config, trusts_fallback, remove_wal).await? };
    switch_guard(&configured, &config, keys.local_validator())?;
    let mut services = Services::new(stop.clone());
    let genesis = Genesis::read(&config)?;
    ande_preflight::check_attester(&config, &genesis)?;
    memory::log_bound(&config, &genesis);
    let block_zero = genesis.payload();
    let mut storage = Storage::open(&config, &keys, block_zero.hash()).await?;
    AttesterHistory(&storage.store).check(config.attester.as_ref()).await?;
    let validators =
        Validators::open(&config, &keys, &genesis, &mut storage, &mut services, &stop).await?;
    let (shares, handed) = mpsc::channel(SHARE_QUEUE_CAPACITY);
    let node = Node::new(config, keys, block_zero, storage, &validators, shares, stop.clone())?;
    let engine = consensus::engine(&node, handed)?;
    let view = node.view.subscribe();
    let chain = chain::open(&node, genesis, view.clone()).await?;
    let signers = match validators {
        Validators::OfContract(settlement) => {
            batches::start(&node, &chain, settlement, draining.clone(), &mut services).await?
        }
        Validators::Configured(_) => batches::Signers::default(),
    };
    start_steady(&node, &chain, view.clone(), &mut services);
    let is_successor = listeners.are_given;
    let close_ops =
        servers::start(&node, &chain, view.clone(), signers, draining, listeners, &mut services)?;
    if let Some(until) = node.config.until().filter(|_| !is_held) {
        services.spawn_era_watch("phase", watch_height(node.store.clone(), until, stop.clone()));
        if node.signer.is_some() {
            let (others, l1, store) = (node.directory.clone(), node.l1.clone(), node.store.clone());
            services
                .spawn_era_watch("others", watch_others(others, l1, store, until, stop.clone()));
        }
    }
    consensus::start(&node, &chain, engine, is_successor, &mut services)?;
    LastFailure::clear(&node.config.data_dir);

    let outcome = services.supervise().await;
    // Flush the state before the process ends. Otherwise the next start replays blocks.
    chain.execution.close().await;
    let is_restart = outcome.as_ref().is_err_and(NodeError::is_restart);
    if matches!(view.borrow().phase, EnginePhase::Halted(_)) && !is_restart {
        node.metrics.consensus_halted.set_flag(true);
        tokio::time::sleep(LAST_SCRAPE_DELAY).await;
    }
    close_ops.await;
    node.store.close().await;
    outcome
}

/// Starts the services that only watch, prune or talk to other nodes.
fn start_steady(
    node: &Node,
    chain: &ChainServices,
    view: watch::Receiver<View>,
    services: &mut Services,
) {
    let stop = &node.stop;
    let observed = Observed::new(node, chain, view);
    services.spawn_steady("observer", observe(observed, stop.clone()));
    let forks = ForkWatch {
        config: node.config.clone(),
        signer: node.keys.signer(),
        store: node.store.clone(),
        evm: chain.execution.reader(),
        forks: node.forks.subscribe(),
        l1: node.l1.clone(),
        book: node.directory.book(),
        outlook: chain.outlook.clone(),
        metrics: node.metrics.clone(),
    };
    services.spawn_steady("forks", forks.run(stop.clone()));
    if let Some(evm) = chain.evm_with_fees() {
        services.spawn_until_stop(
            "fee fund",
            sample_fee_fund(node.store.clone(), evm, node.finances.clone()),
        );
    }
    if let (Some(retention), ExecutorConfig::Evm { blocks, .. }) =
        (chain.execution.retention(&node.config, &node.store), &node.config.chain.executor)
    {
        let pruning = pruner::run(node.store.clone(), retention, *blocks, stop.clone());
        services.spawn_steady("pruner", pruning);
    }
    let directory = node.directory.clone();
    if node.signer.is_none() {
        // A follower with configured sources contacts no other node.
        let greets = node.config.follow_sources.is_empty();
        services
            .spawn_steady("peer directory", directory.list(node.l1.clone(), greets, stop.clone()));
    } else {
        let (client, view) = (node.peer_client.clone(), node.view.subscribe());
        let delivery = chain.chain.clone().deliver_list(client, directory.targets(), view);
        services.spawn_until_stop("inclusion list", delivery);
        services.spawn_steady("peer directory", directory.run(node.l1.clone(), stop.clone()));
    }
}

/// The source of the validator sets.
enum Validators {
    OfContract(Settlement),
    Configured(Arc<Members>),
}

impl Validators {
    /// Removes the signer from `storage` if the node is not a member of its cluster, or if its
    /// validator has departed.
    async fn open(
        config: &NodeConfig,
        keys: &Keys,
        genesis: &Genesis,
        storage: &mut Storage,
        services: &mut Services,
        stop: &CancellationToken,
    ) -> Result<Self, NodeError> {
        Ok(if config.settles() {
            let settlement = Settlement::connect(config, &storage.store, genesis, stop).await?;
            if let Some(signer) = keys.signer()
                && has_departed(&storage.store, signer).await?
            {
                warn!("this validator has exited or was tombstoned: its node follows the chain");
                storage.signer = None;
            }
            Self::OfContract(settlement)
        } else {
            let members = Arc::new(Members::open(config, storage.store.clone()).await?);
            let own = keys.signer().map(|signer| (signer, keys.node.id()));
            if own.is_some_and(|(signer, node_id)| !members.has_seat(signer, node_id)) {
                warn!(
                    "no member of the cluster has the keys of this node: it runs as a follower \
                     until `ande cluster add` adds it"
                );
                storage.signer = None;
            }
            services.spawn_era_watch("members", members.clone().run(own, stop.clone()));
            Self::Configured(members)
        })
    }
}

/// The handles that most services of a node need.
struct Node {
    config: NodeConfig,
    keys: Keys,
    block_zero: Payload,
    store: Store,
    /// The era that the store was opened in.
    era: Era,
    /// None for a follower.
    signer: Option<VotingKey>,
    /// The state of whichever engine runs.
    view: watch::Sender<View>,
    /// The validators, and the rest of the L1 view if the chain has an L1.
    l1: watch::Receiver<L1View>,
    /// The schedule of hard forks and parameters. It is empty until the chain is opened.
    forks: watch::Sender<Forks>,
    /// None where a contract names the validators.
    members: Option<Arc<Members>>,
    peer_client: Arc<PeerClient>,
    /// The addresses of the other nodes.
    directory: Arc<PeerDirectory>,
    /// Receives the block shares that other nodes send.
    shares: mpsc::Sender<(NodeId, Bytes)>,
    metrics: Metrics,
    finances: watch::Sender<Finances>,
    bridge: watch::Sender<ande_rpc::BridgeProgress>,
    /// Asks the consensus engine to hand over the lead.
    transfer: Transfer,
    /// Stops the consensus engine alone.
    freeze: CancellationToken,
    stop: CancellationToken,
}

impl Node {
    fn new(
        config: NodeConfig,
        keys: Keys,
        block_zero: Payload,
        storage: Storage,
        validators: &Validators,
        shares: mpsc::Sender<(NodeId, Bytes)>,
        stop: CancellationToken,
    ) -> Result<Self, NodeError> {
        let Storage { store, era, signer, .. } = storage;
        let (l1, members) = match validators {
            Validators::OfContract(settlement) => (settlement.view.clone(), None),
            Validators::Configured(members) => (members.view(), Some(members.clone())),
        };
        let (key, l2_chain_id) = (keys.node.clone(), config.chain.l2_chain_id);
        let peer_client = Arc::new(PeerClient::new(key, l2_chain_id, PeerTimeouts::default())?);
        let directory =
            PeerDirectory::new(keys.node.id(), keys.signer(), peer_client.clone(), store.clone());
        let fee_recipient = keys.signer().map(|signer| config.fee_recipient.unwrap_or(signer));
        Ok(Self {
            config,
            keys,
            block_zero,
            store,
            era,
            signer,
            view: watch::Sender::default(),
            l1,
            forks: watch::Sender::default(),
            members,
            peer_client,
            directory: Arc::new(directory),
            shares,
            metrics: Metrics::new(),
            finances: watch::Sender::new(Finances { fee_recipient, ..Finances::default() }),
            bridge: watch::Sender::default(),
            transfer: Transfer::default(),
            freeze: stop.child_token(),
            stop,
        })
    }

    /// Returns a setting that follows the chain's parameters.
    fn scheduled<T: 'static>(&self, read: fn(Adjustable) -> T) -> Scheduled<T> {
        let (launch, forks) = (self.config.adjustable(), self.forks.subscribe());
        Scheduled::new(move |time| read(launch.overlaid(&forks.borrow().parameters().at(time))))
    }

    /// Watches whether the node has no seat, so that validators reject its signed requests.
    fn unseated(&self) -> watch::Receiver<bool> {
        match self.signer {
            Some(_) => self.directory.unseated(),
            None => watch::channel(true).1,
        }
    }

    /// Watches the remote signer, if the node votes through one.
    fn signer_state(&self) -> Option<watch::Receiver<SignerState>> {
        Some(self.signer.as_ref()?.remote()?.state())
    }

    /// Returns the validator's signer, or for a follower a signer that rejects every request.
    fn signer(&self) -> Arc<dyn ConsensusSigner> {
        match &self.signer {
            Some(key) => key.consensus.clone(),
            None => Arc::new(NoSigner(self.config.domain())),
        }
    }
}
