//! The consensus engine of a node.

use std::sync::Arc;

use ande_consensus::OrderingEngine;
use ande_consensus_bft::{BftConfig, BftEngine};
use ande_follow::{FollowEngine, Sources};
use ande_primitives::NodeId;
use bytes::Bytes;
use tokio::sync::mpsc;

use super::{Node, share_links::PeerLinks};
use crate::{eras, error::NodeError};

/// The engine, not running yet. `handed` are the shares of blocks that other nodes bring.
///
/// # Errors
/// Settings that it cannot work with.
pub(super) fn engine(
    node: &Node,
    handed: mpsc::Receiver<(NodeId, Bytes)>,
) -> Result<Box<dyn OrderingEngine>, NodeError> {
    let Some(signer) = &node.signer else { return Ok(Box::new(follow_engine(node)?)) };
    let config = bft_config(node);
    let engine = BftEngine::new(config, signer.clone(), node.directory.addresses())?;
    Ok(Box::new(engine.with_shares(Arc::new(PeerLinks::of(node)), handed)))
}

/// Gives a validator what others have before its own engine starts, if it has `follow.sources`. Or if others may
/// have gone over to the next phase meanwhile: their engines are not on its network any more.
///
/// # Errors
/// The HTTP client cannot be set up.
pub(super) fn catching_up(node: &Node) -> Result<Option<FollowEngine>, NodeError> {
    let Node { config, signer, .. } = node;
    let wanted = !config.follow_sources.is_empty() || config.until().is_some();
    let wanted = wanted && signer.is_some();
    wanted.then(|| follow_engine(node)).transpose()
}

fn follow_engine(node: &Node) -> Result<FollowEngine, NodeError> {
    let configured = node.config.follow_sources.clone();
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
