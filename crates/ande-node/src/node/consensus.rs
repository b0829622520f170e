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
    Node, chain::ChainServices, follower, services::Services, share_links::PeerLinks,
    slashing_protection,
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
    let Some(signer) = &node.signer else {
        return Ok(Box::new(follower::engine(node, node.config.follow_sources.clone())?));
    };
    let config = bft_config(node);
    let engine = BftEngine::new(config, signer.clone(), node.directory.addresses())?;
    Ok(Box::new(engine.with_shares(Arc::new(PeerLinks::of(node)), handed)))
}

/// Runs the engine once the node has [caught up](follower::catch_up) and slashing protection has
/// closed the heights at which a vote is unsafe. `has_forgotten` says that the consensus WAL lacks
/// votes that the validator has signed.
///
/// # Errors
/// The HTTP client cannot be set up.
pub(super) fn start(
    node: &Node,
    chain: &ChainServices,
    engine: Box<dyn OrderingEngine>,
    is_successor: bool,
    has_forgotten: bool,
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
    let forgetful = node.signer.clone().filter(|_| has_forgotten);
    let (store, freeze) = (node.store.clone(), node.freeze.clone());
    let (posting, l1) = (node.signer.clone().filter(|_| node.config.settles()), node.l1.clone());
    services.spawn("consensus engine", async move {
        freeze.run_until_cancelled(catching_up).await.unwrap_or(Ok(()))?;
        caught_up.cancel();
        if let Some(signer) = posting {
            let closed = slashing_protection::close_posted_heights(&signer, &store, l1);
            freeze.run_until_cancelled(closed).await.unwrap_or(Ok(()))?;
        }
        if let Some(signer) = forgetful {
            let next = async {
                let start = application.start_height().await.map_err(EngineError::from)?;
                Ok(Some(start.set))
            };
            let closed = slashing_protection::close_forgotten_height(&signer, &store, next);
            stop.run_until_cancelled(closed).await.unwrap_or(Ok(()))?;
        }
        // A frozen node must not start the engine: it would create a new WAL, and the next start
        // would not notice that the old one was lost.
        if !freeze.is_cancelled() {
            engine.run(application, freeze.clone()).await?;
        }
        if freeze.is_cancelled() {
            stop.cancelled().await;
        }
        Ok::<_, NodeError>(())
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
