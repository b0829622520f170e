//! `admin_*`: node identity, peers, draining, restarting, leadership transfer and pausing.

use std::sync::Arc;

use alloy_primitives::Address;
use ande_consensus_api::Successor;
use ande_primitives::{EpochSet, Height, NodeId};
use serde::Serialize;

use super::args::Args;
use crate::{RpcError, context::Context};

/// This node.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct NodeView {
    id: NodeId,
    name: String,
    version: String,
    mode: &'static str,
    executor: String,
    signer: Option<Address>,
    chain_id: u64,
    settlement_chain_id: u64,
}

pub(crate) async fn node_info(context: Arc<Context>, _: Args) -> Result<NodeView, RpcError> {
    let info = &context.services.info;
    let set = context.current_set().await?;
    Ok(NodeView {
        id: info.node_id,
        name: info.name.clone(),
        version: format!("{}-{}", info.version, info.git_sha),
        mode: info.mode(set.as_deref()),
        executor: info.executor.clone(),
        signer: info.signer,
        chain_id: info.l2_chain_id,
        settlement_chain_id: info.l1_chain_id,
    })
}

/// Another node, in its own words.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct PeerView {
    id: NodeId,
    name: Option<String>,
    signer: Option<Address>,
    height: Height,
    connected: bool,
}

pub(crate) async fn peers(context: Arc<Context>, _: Args) -> Result<Vec<PeerView>, RpcError> {
    let view = context.services.view.borrow().clone();
    let peers = context.services.peers.borrow();
    Ok(peers
        .values()
        .map(|hello| PeerView {
            id: hello.node_id,
            name: hello.plain_name().map(str::to_owned),
            signer: hello.signer,
            height: hello.height,
            connected: view.peers.contains(&hello.node_id),
        })
        .collect())
}

/// Tells load balancers and clients to leave, until [`undrain`] or the next start.
pub(crate) async fn drain(context: Arc<Context>, _: Args) -> Result<bool, RpcError> {
    tracing::info!("draining at an operator's request: leaving the load balancer");
    Ok(context.services.draining.ask(true))
}

/// Takes clients again. True if the node is out all the same: it stops.
pub(crate) async fn undrain(context: Arc<Context>, _: Args) -> Result<bool, RpcError> {
    tracing::info!("draining cancelled by an operator: rejoining the load balancer");
    Ok(context.services.draining.ask(false))
}

/// Replaces the node's process by a new one, which reads the configuration again and keeps the
/// listening sockets. Returns true.
pub(crate) async fn restart(context: Arc<Context>, _: Args) -> Result<bool, RpcError> {
    context.services.restart.cancel();
    Ok(true)
}

/// Whether one operator has all validators.
fn is_operators(set: Option<&EpochSet>) -> bool {
    set.is_some_and(|set| set.quorum.is_majority())
}

/// Makes no block and votes for none, until [`resume`] and over restarts. A block that was begun is
/// finished.
pub(crate) async fn pause(context: Arc<Context>, _: Args) -> Result<bool, RpcError> {
    set_paused(&context, true).await
}

/// Makes blocks again.
pub(crate) async fn resume(context: Arc<Context>, _: Args) -> Result<bool, RpcError> {
    set_paused(&context, false).await
}

/// Returns whether the node is paused now.
async fn set_paused(context: &Context, paused: bool) -> Result<bool, RpcError> {
    let store = &context.services.store;
    // A node that was paused before the chain switched to mode contract must be able to resume.
    let goes_on = *store.paused().borrow() && !paused;
    if !goes_on && !is_operators(context.current_set().await?.as_deref()) {
        let reason = "in mode contract only the guardian pauses the chain, in the contract; a \
            node cannot pause itself";
        return Err(RpcError::Failed(reason.to_owned()));
    }
    store.set_paused(paused).await?;
    tracing::info!(paused, "an operator paused or resumed block production on this node");
    Ok(paused)
}

/// Transfers leadership from the next block on, to the next validator in the schedule. If one
/// operator runs all validators, the caller may choose one by address or name. Returns true, or an
/// error with the reason.
pub(crate) async fn transfer(context: Arc<Context>, args: Args) -> Result<bool, RpcError> {
    let wanted: Option<String> = args.optional(0)?;
    let me = context.services.info.signer;
    let proposer = context.services.view.borrow().proposer;
    if me.is_none() || proposer != me {
        let leader = context.proposer_name().unwrap_or_else(|| "nobody".to_owned());
        return Err(RpcError::Failed(format!("this node does not lead: {leader} does")));
    }
    let set = context.current_set().await?;
    let others = || {
        let committee = set.iter().map(|set| &set.committee);
        let proposers = committee
            .flat_map(|all| all.proposers().into_iter().map(|index| all.members()[index].signer));
        proposers.filter(|signer| Some(*signer) != me)
    };
    let may_choose = is_operators(set.as_deref());
    let successor = match wanted {
        Some(_) if !may_choose => {
            let reason = "in this mode only the next validator in the schedule can take over";
            return Err(RpcError::Failed(reason.to_owned()));
        }
        Some(wanted) => {
            let named = |signer: &Address| {
                let peers = context.services.peers.borrow();
                let mut peers = peers.values().filter(|peer| peer.signer == Some(*signer));
                wanted.parse() == Ok(*signer)
                    || peers.any(|peer| peer.plain_name() == Some(&wanted))
            };
            let found = others().find(named).map(Successor::Named);
            found
                .ok_or_else(|| RpcError::Failed(format!("no other validator is called {wanted}")))?
        }
        None if others().next().is_some() => Successor::Next,
        None => return Err(RpcError::Failed("this node is the only validator".to_owned())),
    };
    tracing::info!(?successor, "transferring leadership at an operator's request");
    context.services.transfer.ask(successor);
    Ok(true)
}
