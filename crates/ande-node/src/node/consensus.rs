//! The consensus engine of a node.

use std::{sync::Arc, time::Duration};

use ande_consensus::{Application as _, EngineError, OrderingEngine};
use ande_consensus_bft::{BftConfig, BftEngine};
use ande_follow::{FollowEngine, Sources};
use ande_primitives::NodeId;
use bytes::Bytes;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use url::Url;

use super::{Node, chain::ChainServices, services::Services, share_links::PeerLinks, sign_guard};
use crate::{cluster::LeftBehind, data_dir::ENGINE_DIR, error::NodeError};

/// Longest wait of a node at its start for what the others say. A process that a member starts in its place waits for
/// all: one that answered late may be the reason.
const GREETING: Duration = Duration::from_secs(1);

/// The engine, not running yet. `handed` are the shares of blocks that other nodes bring.
///
/// # Errors
/// Settings that it cannot work with.
pub(super) fn engine(
    node: &Node,
    handed: mpsc::Receiver<(NodeId, Bytes)>,
) -> Result<Box<dyn OrderingEngine>, NodeError> {
    let Some(signer) = &node.signer else {
        return Ok(Box::new(follow_engine(node, node.config.follow_sources.clone())?));
    };
    let config = bft_config(node);
    let engine = BftEngine::new(config, signer.clone(), node.directory.addresses())?;
    Ok(Box::new(engine.with_shares(Arc::new(PeerLinks::of(node)), handed)))
}

/// Runs the engine when the node has [caught up](catching_up), and its sign guard has closed what it must.
/// `has_forgotten` says that the engine's log lacks what the signer is bound to.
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
    let catching_up = catching_up(node, chain, is_successor)?;
    let caught_up = CancellationToken::new();
    if let Some(left_behind) = left_behind(node) {
        let caught_up = caught_up.clone();
        let watch = async move {
            caught_up.cancelled().await;
            left_behind.watch().await
        };
        let watch = stop.clone().run_until_cancelled_owned(watch);
        services.spawn("other members", async { watch.await.map_or(Ok(()), Err) });
    }
    let forgetful = node.signer.clone().filter(|_| has_forgotten);
    let (store, freeze) = (node.store.clone(), node.freeze.clone());
    let (posting, l1) = (node.signer.clone().filter(|_| node.config.settles()), node.l1.clone());
    services.spawn("consensus engine", async move {
        freeze.run_until_cancelled(catching_up).await.unwrap_or(Ok(()))?;
        caught_up.cancel();
        if let Some(signer) = posting {
            let closed = sign_guard::close_posted_heights(&signer, &store, l1);
            freeze.run_until_cancelled(closed).await.unwrap_or(Ok(()))?;
        }
        if let Some(signer) = forgetful {
            let next = async {
                let start = application.start_height().await.map_err(EngineError::from)?;
                Ok(Some(start.set))
            };
            let closed = sign_guard::close_forgotten_height(&signer, &store, next);
            stop.run_until_cancelled(closed).await.unwrap_or(Ok(()))?;
        }
        // The engine would make a new log, and the next start would not know that one was lost.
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

/// None for who has no vote in a `[[cluster]]`.
fn left_behind(node: &Node) -> Option<LeftBehind> {
    (node.members.is_some() && node.signer.is_some())
        .then(|| LeftBehind { others: node.directory.book(), store: node.store.clone() })
}

/// Gives a validator what others have before its own engine starts, if it has `follow.sources`. Or if others may
/// have gone over to the next phase or cluster meanwhile: their engines may not be on its network any more.
/// A follower hears of their forks first.
///
/// # Errors
/// The HTTP client cannot be set up. In the end: a block fails, or the node is still left behind.
fn catching_up(
    node: &Node,
    chain: &ChainServices,
    is_successor: bool,
) -> Result<impl Future<Output = Result<(), NodeError>> + use<>, NodeError> {
    let Node { config, signer, .. } = node;
    let wanted =
        signer.is_some() && (!config.follow_sources.is_empty() || config.until().is_some());
    let configured =
        wanted.then(|| follow_engine(node, config.follow_sources.clone())).transpose()?;
    let left_behind = match left_behind(node) {
        Some(left_behind) => Some((left_behind, follow_engine(node, Vec::new())?)),
        None => None,
    };
    let (directory, members) = (node.directory.clone(), node.l1.borrow().validators.clone());
    let greets = signer.is_none() && config.follow_sources.is_empty();
    let forks_heard = greets.then(|| forks_heard(node, chain));
    let chain = chain.chain.clone();
    Ok(async move {
        if let Some(heard) = forks_heard {
            heard.await;
        }
        if let Some(mut sources) = configured {
            sources.catch_up(&*chain).await?;
        }
        let Some((left_behind, mut of_members)) = left_behind else { return Ok(()) };
        let patience = if is_successor { Duration::MAX } else { GREETING };
        // Who answers later is heard by the watch.
        let _ = tokio::time::timeout(patience, directory.hear(&members)).await;
        if left_behind.check().is_err() {
            of_members.catch_up(&*chain).await?;
        }
        left_behind.check()
    })
}

/// Until the outlook has what the validators say. Without that a follower takes the first block of a fork that it lacks,
/// and ends because the block is invalid.
fn forks_heard(node: &Node, chain: &ChainServices) -> impl Future<Output = ()> + use<> {
    let (directory, mut l1) = (node.directory.clone(), node.l1.clone());
    let mut outlook = chain.outlook.subscribe();
    async move {
        let known = l1.wait_for(|view| !view.validators.is_empty()).await;
        let validators = known.map(|view| view.validators.clone()).unwrap_or_default();
        let _ = tokio::time::timeout(GREETING, directory.hear(&validators)).await;
        outlook.mark_unchanged();
        // The first one may have been begun before they answered.
        for _ in 0..2 {
            let _ = outlook.changed().await;
        }
    }
}

/// Without `configured` sources it asks the validators.
fn follow_engine(node: &Node, configured: Vec<Url>) -> Result<FollowEngine, NodeError> {
    let sources = Sources::new(configured, node.directory.targets(), node.config.domain())?;
    Ok(FollowEngine::new(sources.with_policy(node.peer_client.policy())?))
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
