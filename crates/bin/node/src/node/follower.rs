//! The follower engine, which takes certified blocks from other nodes instead of voting.
//!
//! A follower runs this engine for its whole life. A validator may use it to catch up before its
//! BFT engine starts. [`consensus`](super::consensus) runs whichever engine the node has.

use std::time::Duration;

use ande_membership::LeftBehind;
use ande_sync::follower::{FollowEngine, Sources};
use url::Url;

use super::{Node, chain::ChainServices};
use crate::error::NodeError;

/// Timeout for the hellos of the other nodes at start-up. A member that has restarted itself waits
/// for all of them, because a slow node may have caused the restart.
const HELLO_TIMEOUT: Duration = Duration::from_secs(1);

/// Creates a follower engine that fetches blocks from the `configured` sources, or from the
/// validators if there are none.
///
/// # Errors
/// The HTTP client cannot be set up.
pub(super) fn engine(node: &Node, configured: Vec<Url>) -> Result<FollowEngine, NodeError> {
    let sources = Sources::new(configured, node.directory.targets(), node.config.domain())?;
    Ok(FollowEngine::new(sources.with_policy(node.peer_client.policy())?))
}

/// Returns `None` unless the node votes in a `[[cluster]]`.
pub(super) fn left_behind(node: &Node) -> Option<LeftBehind> {
    (node.members.is_some() && node.signer.is_some())
        .then(|| LeftBehind { others: node.directory.book(), store: node.store.clone() })
}

/// Returns the work that must finish before the node's engine starts.
///
/// A validator fetches missing blocks with the follower engine if it has `follow.sources`. It also
/// does so if the others may have moved to the next phase or cluster, because their engines may
/// have left its consensus network. A follower first learns the validators' fork schedules.
///
/// # Errors
/// The HTTP client cannot be set up. The future fails if a block is invalid or the node is still
/// left behind.
pub(super) fn catch_up(
    node: &Node,
    chain: &ChainServices,
    is_successor: bool,
) -> Result<impl Future<Output = Result<(), NodeError>> + use<>, NodeError> {
    let Node { config, signer, .. } = node;
    let wanted =
        signer.is_some() && (!config.follow_sources.is_empty() || config.until().is_some());
    let configured = wanted.then(|| engine(node, config.follow_sources.clone())).transpose()?;
    let left_behind = match left_behind(node) {
        Some(left_behind) => Some((left_behind, engine(node, Vec::new())?)),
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
        let patience = if is_successor { Duration::MAX } else { HELLO_TIMEOUT };
        // `LeftBehind::watch` handles the members that respond later.
        let _ = tokio::time::timeout(patience, directory.hear(&members)).await;
        if left_behind.check().is_err() {
            of_members.catch_up(&*chain).await?;
        }
        Ok(left_behind.check()?)
    })
}

/// Waits until the fork outlook includes the validators' schedules. Otherwise a follower could take
/// the first block of a fork that it does not know, and exit because the block is invalid.
fn forks_heard(node: &Node, chain: &ChainServices) -> impl Future<Output = ()> + use<> {
    let (directory, mut l1) = (node.directory.clone(), node.l1.clone());
    let mut outlook = chain.outlook.subscribe();
    async move {
        let known = l1.wait_for(|view| !view.validators.is_empty()).await;
        let validators = known.map(|view| view.validators.clone()).unwrap_or_default();
        let _ = tokio::time::timeout(HELLO_TIMEOUT, directory.hear(&validators)).await;
        outlook.mark_unchanged();
        // The first update may have begun before the validators responded.
        for _ in 0..2 {
            let _ = outlook.changed().await;
        }
    }
}
