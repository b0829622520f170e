//! The consensus engine of a node.

use std::{sync::Arc, time::Duration};

use ande_consensus::OrderingEngine;
use ande_consensus_bft::{BftConfig, BftEngine};
use ande_follow::{FollowEngine, Sources};
use ande_primitives::NodeId;
use bytes::Bytes;
use tokio::sync::mpsc;
use url::Url;

use super::{Node, chain::ChainServices, share_links::PeerLinks};
use crate::{cluster::LeftBehind, eras, error::NodeError};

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

/// None for who has no vote in a `[[cluster]]`.
pub(super) fn left_behind(node: &Node) -> Option<LeftBehind> {
    (node.members.is_some() && node.signer.is_some())
        .then(|| LeftBehind { others: node.directory.book(), store: node.store.clone() })
}

/// Gives a validator what others have before its own engine starts, if it has `follow.sources`. Or if others may
/// have gone over to the next phase or cluster meanwhile: their engines may not be on its network any more.
/// A follower hears of their forks first.
///
/// # Errors
/// The HTTP client cannot be set up. In the end: a block fails, or the node is still left behind.
pub(super) fn catching_up(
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
    Ok(FollowEngine::new(sources))
}

fn bft_config(node: &Node) -> BftConfig {
    let Node { config, keys, .. } = node;
    BftConfig {
        propose_timeout: config.timeouts.propose,
        propose_delta: config.timeouts.propose / 4,
        vote_timeout: config.timeouts.vote,
        vote_delta: config.timeouts.vote / 2,
        transfer: node.transfer.clone(),
        ..BftConfig::new(
            config.data_dir.join(eras::ENGINE_DIR),
            config.p2p.listen,
            keys.node.clone(),
            config.name.clone(),
            config.chain.l2_chain_id,
            config.chain.block_time,
        )
    }
}
