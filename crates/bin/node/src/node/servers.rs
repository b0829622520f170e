//! Starts the servers of a node: JSON-RPC, the peer API, and metrics and status.

use std::sync::Arc;

use ande_config::{ExecutorConfig, Genesis, Mode, NodeConfig};
use ande_consensus_api::View;
use ande_net::peer::{Hello, PeerAuth};
use ande_preflight::configured_admin_token;
use ande_primitives::{Height, forks::ForkSchedule, with_causes};
use ande_rpc::{Draining, NodeInfo, OpsAccess, Portal, RpcServices, Threads};
use ande_signing::keys::own_admin_token;
use tokio::sync::watch;
use tokio_util::{sync::CancellationToken, task::AbortOnDropHandle};

use super::{
    Node, VERSION, acceptances, batches::Signers, chain::ChainServices, index,
    listeners::Listeners, peer_service::PeerService, services::Services, tx_relay,
};
use crate::error::NodeError;

/// Starts serving on the listeners. The server for metrics and status outlives the other services,
/// and the returned future stops it.
///
/// # Errors
/// The transaction relay or the server threads cannot be set up.
pub(super) fn start(
    node: &Node,
    chain: &ChainServices,
    view: watch::Receiver<View>,
    Signers { checkpoints, attester }: Signers,
    draining: Draining,
    listeners: Listeners,
    services: &mut Services,
) -> Result<impl Future<Output = ()> + use<>, NodeError> {
    let Node { config, keys, store, stop, .. } = node;
    let ingress = tx_relay::ingress(node, chain, services)?;
    let acceptances = acceptances::collector(node, chain)?;
    let rpc = RpcServices {
        info: NodeInfo { is_successor: listeners.are_given, ..node_info(node) },
        store: store.clone(),
        view,
        l1: node.l1.clone(),
        peers: node.directory.book(),
        forks: chain.outlook.subscribe(),
        inclusion: chain.chain.inclusion_view(),
        finances: node.finances.subscribe(),
        bridge: node.bridge.subscribe(),
        evm: chain.execution.reader(),
        index: index::start(node, chain, services),
        client: chain.execution.client(),
        signer: node.signer_state(),
        attester,
        acceptances: acceptances.clone(),
        apis: config.rpc.apis.clone(),
        access: ops_access(config)?,
        ingress,
        metrics: node.metrics.clone(),
        engine_metrics: Some(ande_consensus_bft::export_metrics),
        draining,
        transfer: node.transfer.clone(),
        restart: restart_on_request(stop, services),
        limits: config.rpc.limits,
        trusted_proxies: config.rpc.trusted_proxies.clone(),
    };
    let peers = ande_net::peer::router(
        PeerAuth::new(keys.node.clone(), config.chain.l2_chain_id, node.directory.allowed()),
        Arc::new(PeerService {
            hello: hello(node),
            view: node.view.subscribe(),
            seen: node.signer.as_ref().map(|key| key.gate.seen().clone()).unwrap_or_default(),
            l1: node.l1.clone(),
            store: store.clone(),
            forks: chain.outlook.subscribe(),
            reports: chain.reports.subscribe(),
            ingress: chain.ingress.clone(),
            chain: chain.chain.clone(),
            shares: node.shares.clone(),
            checkpoints,
            acceptances,
        }),
    )
    .merge(ande_sync::follower::router(chain.chain.clone(), store.heads(), genesis_file(config)))
    .merge(chain.execution.reader().map(ande_sync::follower::state_router).unwrap_or_default())
    .merge(portal(config).map(Portal::router).unwrap_or_default());
    let last = CancellationToken::new();
    let ops = ande_rpc::serve_ops(listeners.ops, rpc.clone(), last.clone());
    let ops = AbortOnDropHandle::new(tokio::spawn(ops.map_err(NodeError::Runtime)?));
    let rpc = RpcServices { store: store.clone().for_clients(), ..rpc };
    let threads = Threads::start().map_err(NodeError::Runtime)?;
    let (sockets, clients) = (vec![listeners.rpc, listeners.ws], threads.clients.clone());
    let public = ande_rpc::serve_public(sockets, rpc, peers, clients, stop.clone());
    let public = threads.listeners.spawn(public.map_err(NodeError::Runtime)?);
    let public = AbortOnDropHandle::new(public);
    services.spawn("public listener", async {
        public.await.map_err(|_| NodeError::Service("public listener"))
    });
    Ok(async move {
        drop(threads);
        last.cancel();
        drop(ops.await);
    })
}

/// Returns who may use the operators' endpoints. Generates a token in the data directory if none is
/// configured.
fn ops_access(config: &NodeConfig) -> Result<OpsAccess, NodeError> {
    let token = match config.admin_token_file {
        Some(_) => configured_admin_token(config)?,
        None => own_admin_token(&config.own_admin_token_file())
            .inspect_err(|error| {
                tracing::warn!(
                    error = with_causes(error),
                    "no admin token: rejecting all admin_* calls"
                );
            })
            .ok(),
    };
    Ok(OpsAccess::new(token.as_deref().map(String::as_str), config.rpc.serve_status))
}

/// Returns the token whose cancellation restarts the node.
fn restart_on_request(stop: &CancellationToken, services: &mut Services) -> CancellationToken {
    let restart = CancellationToken::new();
    let requested = stop.clone().run_until_cancelled_owned(restart.clone().cancelled_owned());
    services.spawn("restart requests", async {
        requested.await.map_or(Ok(()), |()| Err(NodeError::Restart("an operator asked for it")))
    });
    restart
}

/// Loads the configured portal. The node runs without a portal that it cannot load.
fn portal(config: &NodeConfig) -> Option<Portal> {
    let dir = config.rpc.portal_dir.as_deref()?;
    Portal::load(dir)
        .inspect_err(|error| {
            let dir = dir.display();
            tracing::warn!(%dir, %error, "cannot serve the portal; fix rpc.portal_dir and restart");
        })
        .ok()
}

fn genesis_file(config: &NodeConfig) -> Option<ande_sync::follower::ReadGenesis> {
    let ExecutorConfig::Evm { genesis, .. } = config.chain.executor.clone() else { return None };
    Some(Arc::new(move || Ok(std::mem::take(&mut *Genesis::text(&genesis)?))))
}

fn node_info(node: &Node) -> NodeInfo {
    let Node { config, keys, .. } = node;
    NodeInfo {
        name: config.name.clone(),
        version: VERSION,
        git_sha: env!("ANDE_GIT_SHA"),
        mode: config.clusters.last().map_or(config.mode, |cluster| cluster.mode).name(),
        mode_of_set: |set| Mode::from_set(set).name(),
        settles: config.settles(),
        executor: config.chain.executor.name().into(),
        node_id: keys.node.id(),
        signer: keys.signer(),
        l1_chain_id: config.l1.chain_id,
        consensus: config.l1.consensus,
        former_contract: config.former_contract,
        coordinator: config.l1.coordinator,
        l2_chain_id: config.chain.l2_chain_id,
        genesis: node.block_zero.header.clone(),
        block_time: node.scheduled(|it| it.block_time),
        heartbeat: node.scheduled(|it| it.heartbeat),
        settings: config.shared_settings(),
        batcher_enabled: config.batcher.enabled,
        is_successor: false,
        kept_blocks: match config.chain.executor {
            ExecutorConfig::Evm { blocks, .. } => blocks,
            ExecutorConfig::None => None,
        },
        pool_capacity: config.pool.max_transactions,
    }
}

fn hello(node: &Node) -> Hello {
    let Node { config, keys, .. } = node;
    Hello {
        name: config.name.clone(),
        node_id: keys.node.id(),
        signer: keys.signer(),
        p2p_address: config.p2p.advertise.clone(),
        version: VERSION.into(),
        l2_chain_id: config.chain.l2_chain_id,
        height: Height(0),
        forks: ForkSchedule::default(),
        forced: 0,
        reports: Vec::new(),
        votes_from: Height(0),
        takes_shares: node.signer.is_some(),
        time_ms: 0,
        clock_differs: false,
        era: node.era,
    }
}
