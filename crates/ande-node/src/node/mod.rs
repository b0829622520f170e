//! Puts a node together, runs it, and takes it down in order.

mod alarm;
mod batches;
mod bridge_watch;
mod chain;
mod consensus;
mod crypto;
mod departure;
mod follow;
mod forced_watch;
mod fork_contract;
mod fork_watch;
mod history;
mod keys;
mod listeners;
mod observe;
mod peer_service;
mod services;
mod share_links;
mod shutdown;
mod sign_guard;
mod storage;
mod surface;

use std::{sync::Arc, time::Duration};

use ande_consensus::{ConsensusSigner, EnginePhase, NoSigner, Transfer, View};
use ande_execution::Payload;
use ande_l1::L1View;
use ande_peer::{PeerClient, PeerTimeouts};
use ande_primitives::{Era, NodeId};
use ande_sequencer::PeerDirectory;
use ande_store::{GuardedSigner, Store};
use ande_telemetry::{Metrics, init_tracing};
use bytes::Bytes;
use chain::ChainServices;
use fork_watch::ForkWatch;
pub(crate) use keys::Keys;
use listeners::Listeners;
pub(crate) use listeners::Sockets;
use observe::{Observed, observe};
use services::Services;
use shutdown::Shutdown;
use storage::Storage;
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

use crate::{
    cluster::Members,
    config::{ExecutorConfig, NodeConfig},
    contract_start,
    error::NodeError,
    execution::Genesis,
    fallback,
    findings::is_held,
    phases,
    settlement::Settlement,
};

/// Version shown to clients and peers.
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Shares of blocks that wait for the consensus engine.
const WAITING_SHARES: usize = 256;

/// How long a node whose engine has halted shows that to Prometheus, which asks every five seconds.
const LAST_SCRAPE: Duration = Duration::from_secs(6);

/// Longest time between the order to stop and the end of the process.
const STOP_LIMIT: Duration = Duration::from_secs(20);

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
    crypto::self_test();
    let listeners = Listeners::bind(&config, sockets)?;
    let Shutdown { asked, stop, .. } = shutdown.clone();
    let outcome = tokio::select! {
        outcome = assemble(config, trusts_fallback, keys, listeners, shutdown) => outcome,
        // Stopped before the services were up: nothing is half-done. After a failure the supervisor must see one.
        () = async { stop.cancelled().await; tokio::time::sleep(STOP_LIMIT).await } => {
            if asked.is_cancelled() { Ok(()) } else { Err(NodeError::Service("a service")) }
        }
    };
    let outcome = match outcome {
        // A fresh process would know nothing of the signal. The next start begins the era.
        Err(NodeError::NewEra(_)) if asked.is_cancelled() => Ok(()),
        outcome => outcome,
    };
    match &outcome {
        Ok(()) => info!("stopped"),
        Err(NodeError::NewEra(era)) => info!(era = era.0, "starting again in a new era"),
        Err(error) => error!(%error, "stopped by a failure"),
    }
    outcome
}

/// Starts one service after the other, each with what the ones before gave.
async fn assemble(
    config: NodeConfig,
    trusts_fallback: bool,
    keys: Keys,
    listeners: Listeners,
    shutdown: Shutdown,
) -> Result<(), NodeError> {
    let Shutdown { draining, stop, .. } = shutdown;
    let configured = config.clone();
    let config = contract_start::begin(config, &stop).await?;
    let is_held = is_held(&config.data_dir);
    let config = if is_held { config } else { fallback::begin(config, trusts_fallback).await? };
    phases::fit_guard(&configured, &config, keys.validator.as_ref())?;
    let mut services = Services::new(stop.clone());
    let genesis = Genesis::read(&config)?;
    let block_zero = genesis.payload();
    let mut storage = Storage::open(&config, &keys, block_zero.hash()).await?;
    let has_forgotten = storage.has_forgotten;
    let validators =
        Validators::open(&config, &keys, &genesis, &mut storage, &mut services, &stop).await?;
    let (shares, handed) = mpsc::channel(WAITING_SHARES);
    let node = Node::new(config, keys, block_zero, storage, &validators, shares, stop.clone())?;
    let engine = consensus::engine(&node, handed)?;
    let view = engine.view();
    let chain = chain::open(&node, genesis, view.clone()).await?;
    let checkpoints = match validators {
        Validators::OfContract(settlement) => {
            Some(batches::start(&node, &chain, settlement, draining.clone(), &mut services).await?)
        }
        Validators::Configured(_) => None,
    };
    start_steady(&node, &chain, view.clone(), &mut services);
    let is_successor = listeners.are_given;
    let close_ops = surface::start(
        &node,
        &chain,
        view.clone(),
        checkpoints,
        draining,
        listeners,
        &mut services,
    )?;
    if let Some(until) = node.config.until().filter(|_| !is_held) {
        services.spawn("phase", phases::watch_height(node.store.clone(), until, stop.clone()));
        if node.signer.is_some() {
            let (others, l1, store) = (node.directory.clone(), node.l1.clone(), node.store.clone());
            services.spawn("others", phases::watch_others(others, l1, store, until, stop.clone()));
        }
    }
    consensus::start(&node, &chain, engine, is_successor, has_forgotten, &mut services)?;

    let outcome = services.supervise().await;
    // What was committed is on disk before the process ends; what is not would be replayed.
    chain.execution.close().await;
    if matches!(view.borrow().phase, EnginePhase::Halted(_)) {
        node.metrics.consensus_halted.set_flag(true);
        tokio::time::sleep(LAST_SCRAPE).await;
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
    let observed = Observed::of(node, chain, view);
    services.spawn_steady("observer", observe(observed, stop.clone()));
    services.spawn_steady("forks", ForkWatch::of(node, chain).run(stop.clone()));
    if let (Some(evm), ExecutorConfig::Evm { blocks, .. }) =
        (chain.execution.reader(), &node.config.chain.executor)
    {
        let keeping = history::keep(node.store.clone(), evm, *blocks, stop.clone());
        services.spawn_steady("history", keeping);
    }
    let directory = node.directory.clone();
    if node.signer.is_none() {
        // Who names its sources speaks to nobody else.
        let greets = node.config.follow_sources.is_empty();
        services
            .spawn_steady("peer directory", directory.list(node.l1.clone(), greets, stop.clone()));
    } else {
        services.spawn_steady("peer directory", directory.run(node.l1.clone(), stop.clone()));
    }
}

/// Who says who the validators are.
enum Validators {
    OfContract(Settlement),
    Configured(Arc<Members>),
}

impl Validators {
    /// Takes the signer out of the `storage` of a node that is no member of its cluster, or whose validator has departed.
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
                && departure::has_departed(&storage.store, signer).await?
            {
                warn!("this validator has exited or was tombstoned: its node follows the chain");
                storage.signer = None;
            }
            Self::OfContract(settlement)
        } else {
            let members = Arc::new(Members::open(config, storage.store.clone()).await?);
            let own = keys.signer().map(|signer| (signer, keys.node.id()));
            if own.is_some_and(|(signer, node_id)| !members.has_place(signer, node_id)) {
                warn!(
                    "no member of the cluster has the keys of this node: it follows until `ande cluster add` names it"
                );
                storage.signer = None;
            }
            services.spawn("members", members.clone().run(own, stop.clone()));
            Self::Configured(members)
        })
    }
}

/// What most services of a node need.
struct Node {
    config: NodeConfig,
    keys: Keys,
    block_zero: Payload,
    store: Store,
    /// The era that the store was opened in.
    era: Era,
    /// None for a follower.
    signer: Option<Arc<GuardedSigner>>,
    /// Who the validators are, and what else the settlement chain says where there is one.
    l1: watch::Receiver<L1View>,
    /// None where a contract names the validators.
    members: Option<Arc<Members>>,
    peer_client: Arc<PeerClient>,
    /// Where the other nodes are.
    directory: Arc<PeerDirectory>,
    /// Takes the shares of blocks that they hand over.
    shares: mpsc::Sender<(NodeId, Bytes)>,
    metrics: Metrics,
    /// Asks the consensus engine to hand over.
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
        Ok(Self {
            config,
            keys,
            block_zero,
            store,
            era,
            signer,
            l1,
            members,
            peer_client,
            directory: Arc::new(directory),
            shares,
            metrics: Metrics::new(),
            transfer: Transfer::default(),
            freeze: stop.child_token(),
            stop,
        })
    }

    /// Signs for the validator, or refuses to.
    fn signer(&self) -> Arc<dyn ConsensusSigner> {
        match &self.signer {
            Some(signer) => signer.clone(),
            None => Arc::new(NoSigner(self.config.domain())),
        }
    }
}
