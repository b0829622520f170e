//! The consensus engine of a node.

use std::{sync::Arc, time::Duration};

use ande_consensus::{Application, OrderingEngine};
use ande_consensus_bft::{BftConfig, BftEngine};
use ande_follow::{FollowEngine, Sources};
use ande_primitives::NodeId;
use bytes::Bytes;
use tokio::sync::mpsc;
use url::Url;

use super::{Node, share_links::PeerLinks};
use crate::{cluster::LeftBehind, eras, error::NodeError};

/// Longest wait of a member at its first start for what the others say. A process that it starts in its place waits for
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
///
/// # Errors
/// The HTTP client cannot be set up. In the end: a block fails, or the node is still left behind.
pub(super) fn catching_up(
    node: &Node,
    chain: Arc<dyn Application>,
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
    Ok(async move {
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
