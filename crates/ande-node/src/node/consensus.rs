//! Creates and runs the engine of a node: the BFT engine for a validator, or the [follower
//! engine](super::follower) for any other node.

use std::sync::Arc;

use ande_consensus_api::{Application as _, EngineError, OrderingEngine};
use ande_consensus_bft::{BftConfig, BftEngine};
use ande_primitives::NodeId;
use ande_sync::data_dir::ENGINE_DIR;
use bytes::Bytes;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use super::{
    Node,
    chain::ChainServices,
    follower,
    services::Services,
    share_links::PeerLinks,
    slashing_protection,
    standby::{LOST_SIGNER, Standby},
    voting_key::Place,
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
    if node.signer.is_none() {
        let engine = follower::engine(node, node.config.follow_sources.clone())?;
        return Ok(Box::new(engine.with_view(view)));
    }
    let engine = BftEngine::new(bft_config(node), node.signer(), node.directory.addresses())?;
    Ok(Box::new(engine.with_shares(Arc::new(PeerLinks::of(node)), handed).with_view(view)))
}

/// Runs the engine once the node has [caught up](follower::catch_up), a remote signer has granted
/// it the [lease](Standby), and slashing protection has closed the heights at which a vote is unsafe.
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
    let application = chain.chain.clone();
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
    let (standby, mut has_forgotten) = match node.signer.as_ref().map(|key| key.place.clone()) {
        Some(Place::Remote(signer)) => (Some(Standby::start(node, signer, services)?), false),
        Some(Place::Local { has_forgotten }) => (None, has_forgotten),
        None => (None, false),
    };
    let signer = node.signer.as_ref().map(|key| key.consensus.clone());
    let (store, freeze, l1) = (node.store.clone(), node.freeze.clone(), node.l1.clone());
    let (settles, key) = (node.config.settles(), node.signer());
    services.spawn("consensus engine", async move {
        freeze.run_until_cancelled(catching_up).await.unwrap_or(Ok(()))?;
        caught_up.cancel();
        let running = async {
            if let Some(standby) = standby {
                has_forgotten = standby.follow(application.clone(), &freeze).await?;
            }
            if let Some(signer) = signer.as_ref().filter(|_| settles) {
                let closed = slashing_protection::close_posted_heights(signer, &store, l1);
                freeze.run_until_cancelled(closed).await.unwrap_or(Ok(()))?;
            }
            if let Some(signer) = signer.as_deref().filter(|_| has_forgotten) {
                let next = async {
                    let start = application.start_height().await.map_err(EngineError::from)?;
                    Ok(Some(start.set))
                };
                let closed = slashing_protection::close_forgotten_height(signer, &store, next);
                stop.run_until_cancelled(closed).await.unwrap_or(Ok(()))?;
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

fn bft_config(node: &Node) -> BftConfig {
    let Node { config, keys, .. } = node;
    BftConfig {
        propose_timeout: config.timeouts.propose,
        propose_delta: config.timeouts.propose / 4,
        vote_timeout: config.timeouts.vote,
        vote_delta: config.timeouts.vote / 2,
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
