//! Creates and runs the engine of a node: the BFT engine for a validator, or the [follower
//! engine](super::follower) for any other node.

use std::sync::Arc;

use ande_consensus_api::{Application, EngineError, EnginePhase, OrderingEngine, View};
use ande_consensus_bft::{BftConfig, BftEngine, Timing};
use ande_primitives::NodeId;
use ande_signing::slashing_protection::{GatedSigner, start_up, watch_key};
use ande_sync::{data_dir::ENGINE_DIR, follower::FollowEngine};
use bytes::Bytes;
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;

use super::{
    Node,
    chain::ChainServices,
    follower,
    services::Services,
    share_links::PeerLinks,
    slashing_protection::NodeHost,
    standby::{LOST_SIGNER, Standby},
    voting_key::VotingKey,
};
use crate::error::NodeError;

/// Creates the engine without starting it. `handed` receives the block shares that other nodes
/// send.
///
/// # Errors
/// The engine rejects the settings.
pub(super) fn engine(
    node: &Node,
    handed: mpsc::Receiver<(NodeId, Bytes)>,
) -> Result<Box<dyn OrderingEngine>, NodeError> {
    let view = node.view.clone();
    let Some(key) = &node.signer else {
        let engine = follower::engine(node, node.config.follow_sources.clone())?;
        return Ok(Box::new(engine.with_view(view)));
    };
    let engine = BftEngine::new(bft_config(node), node.signer(), node.directory.addresses())?;
    let engine = engine.with_seen_votes(key.gate.seen().clone());
    Ok(Box::new(engine.with_shares(Arc::new(PeerLinks::new(node)), handed).with_view(view)))
}

/// Runs the engine once the node has [caught up](follower::catch_up), a remote signer has granted
/// it the [lease](Standby), and slashing protection has found it [safe to sign](start_up).
///
/// # Errors
/// The HTTP client cannot be set up.
pub(super) fn start(
    node: &Node,
    chain: &ChainServices,
    engine: Box<dyn OrderingEngine>,
    is_successor: bool,
    services: &mut Services,
) -> Result<(), NodeError> {
    let stop = node.stop.clone();
    let application: Arc<dyn Application> = chain.chain.clone();
    #[cfg(feature = "failpoints")]
    let application = ande_sequencer::faults::with_faults(application, node.signer().address());
    let catching_up = follower::catch_up(node, chain, is_successor)?;
    let caught_up = CancellationToken::new();
    if let Some(left_behind) = follower::left_behind(node) {
        let caught_up = caught_up.clone();
        let watch = async move {
            caught_up.cancelled().await;
            left_behind.watch().await
        };
        let watch = stop.clone().run_until_cancelled_owned(watch);
        services.spawn_era_watch("other members", watch);
    }
    let start_up = node.signer.as_ref().map(|key| StartUp::new(node, key, services)).transpose()?;
    let (freeze, key) = (node.freeze.clone(), node.signer());
    services.spawn("consensus engine", async move {
        freeze.run_until_cancelled(catching_up).await.unwrap_or(Ok(()))?;
        caught_up.cancel();
        let running = async {
            if let Some(start_up) = start_up {
                start_up.run(application.clone(), &freeze).await?;
            }
            // A frozen node must not start the engine: it would create a new WAL, and the next start
            // would not notice that the old one was lost.
            if !freeze.is_cancelled() {
                engine.run(application, freeze.clone()).await?;
            }
            Ok(())
        };
        match running.await {
            // The start of the engine needs the signer.
            Err(NodeError::Sign(_) | NodeError::Engine(EngineError::Start(_)))
                if !key.is_active() =>
            {
                return Err(LOST_SIGNER);
            }
            ended => ended?,
        }
        if freeze.is_cancelled() {
            stop.cancelled().await;
        }
        Ok(())
    });
    Ok(())
}

/// The steps between a validator's catch-up and the start of its BFT engine.
struct StartUp {
    standby: Option<Standby>,
    host: Arc<NodeHost>,
    gate: Arc<GatedSigner>,
    follower: FollowEngine,
    view: watch::Sender<View>,
}

impl StartUp {
    /// Also starts the service that restarts the node when another process votes with its key.
    fn new(node: &Node, key: &VotingKey, services: &mut Services) -> Result<Self, NodeError> {
        let (host, gate) = (Arc::new(NodeHost::new(node, key)), key.gate.clone());
        let (watched, stop) = ((host.clone(), gate.clone()), node.stop.clone());
        services.spawn("key watch", async move {
            let found = stop.run_until_cancelled(watch_key(&*watched.0, &watched.1)).await;
            found.map_or(Ok(()), |()| Err(NodeError::Restart("another process uses the key")))
        });
        let standby = key.remote().map(|signer| Standby::start(node, signer.clone(), services));
        let (follower, view) = (follower::engine(node, Vec::new())?, node.view.clone());
        let follower = follower.with_view(view.clone());
        Ok(Self { standby: standby.transpose()?, host, gate, follower, view })
    }

    /// Follows the chain for as long as the node must not vote. Returns early if `freeze` is cancelled.
    async fn run(
        self,
        chain: Arc<dyn Application>,
        freeze: &CancellationToken,
    ) -> Result<(), NodeError> {
        let Self { standby, host, gate, follower, view } = self;
        if let Some(standby) = standby {
            standby.follow(chain.clone()).await?;
        }
        let done = freeze.child_token();
        let check = async {
            let checked = done.run_until_cancelled(start_up(&host, &gate)).await;
            done.cancel();
            checked.unwrap_or(Ok(()))
        };
        let follow = async {
            let is_waiting = async {
                drop(view.subscribe().wait_for(|view| view.abstention.is_some()).await);
            };
            if done.run_until_cancelled(is_waiting).await.is_some() {
                Box::new(follower).run(chain, done.clone()).await?;
            }
            Ok(())
        };
        tokio::try_join!(check, follow)?;
        view.send_modify(|view| {
            if view.phase != EnginePhase::Starting {
                view.phase = EnginePhase::Idle;
            }
            (view.heard, view.refusal, view.abstention) = Default::default();
        });
        Ok(())
    }
}

fn bft_config(node: &Node) -> BftConfig {
    let Node { config, keys, .. } = node;
    BftConfig {
        timing: node
            .scheduled(|it| Timing::new(it.block_time, it.timeouts.propose, it.timeouts.vote)),
        transfer: node.transfer.clone(),
        metrics: node.metrics.clone(),
        endpoints: node.peer_client.policy().clone(),
        ..BftConfig::new(
            config.data_dir.join(ENGINE_DIR),
            config.p2p.listen,
            keys.node.clone(),
            config.name.clone(),
            config.chain.l2_chain_id,
            config.chain.block_time,
        )
    }
}
