//! The readiness checks behind `/readyz` and `/lbz`.

use std::time::Duration;

use ande_clock::now_ms;
use ande_consensus_api::EnginePhase;
use ande_execution::ClientHealth;
use ande_primitives::{EpochSet, Member};
use serde::Serialize;

use crate::context::Context;

/// Timeout for the database probe.
const DB_TIMEOUT: Duration = Duration::from_secs(1);

/// The individual checks behind [`Readiness`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Checks {
    /// The database responds.
    pub(crate) db: bool,
    /// The node's lag is within the limit.
    pub(crate) synced: bool,
    /// The consensus engine is running.
    pub(crate) engine: bool,
    /// The clock is close enough to the other validators' clocks for them to accept this node's
    /// requests.
    pub(crate) clock: bool,
    /// L1 was read recently, or the chain has no L1. A failure only warns: blocks and reads
    /// continue without L1, and taking every node out of the load balancer would cause an outage.
    pub(crate) l1: bool,
    /// The external execution client works, or there is none. A failure only warns: the node does
    /// not vote, but it follows the chain and serves clients.
    pub(crate) execution_client: bool,
    /// The node is about to stop, or an operator took it out of the load balancer.
    pub(crate) draining: bool,
    /// An operator has paused the node. This only warns: the node follows the chain and serves
    /// clients.
    pub(crate) paused: bool,
}

/// Whether the node should get clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Readiness {
    /// Whether all required checks pass.
    pub(crate) ready: bool,
    /// The individual results.
    pub(crate) checks: Checks,
    /// Distance from the latest local block to the highest known height.
    pub(crate) lag_blocks: u64,
    /// Problems that an operator should look at even if the node is ready.
    pub(crate) warnings: Vec<String>,
}

impl Readiness {
    pub(crate) async fn of(context: &Context) -> Self {
        let services = &context.services;
        let limits = &services.limits;
        let set = tokio::time::timeout(DB_TIMEOUT, context.current_set()).await;
        let probe = tokio::time::timeout(DB_TIMEOUT, services.store.meta("health")).await;
        let db = matches!(set, Ok(Ok(_))) && matches!(probe, Ok(Ok(_)));
        let set = set.ok().and_then(Result::ok).flatten();
        let lag_blocks =
            context.known_height(set.as_deref()).0.saturating_sub(context.heads().latest.0);
        let mut warnings = Vec::new();
        let engine = match &services.view.borrow().phase {
            // A process that replaced its predecessor has the same data, and keeps serving.
            EnginePhase::Starting => services.info.is_successor,
            EnginePhase::Halted(reason) => {
                warnings.push(format!("the consensus engine stopped: {reason}"));
                false
            }
            EnginePhase::CutOff => {
                warnings.push("no block source responds: this node may be behind".into());
                false
            }
            EnginePhase::WaitingForSet => {
                warnings.push("the next validator set is not final on L1".into());
                true
            }
            EnginePhase::Idle | EnginePhase::Deciding | EnginePhase::Following => true,
        };
        let clock = set.as_ref().is_none_or(|set| has_their_time(context, set));
        if !clock {
            warnings.push(
                "most validators reject this node's requests: its clock is far from theirs".into(),
            );
        }
        let l1 = !services.info.settles || reads_settlement(context, &mut warnings);
        if let Some(set) = set.filter(|_| services.info.signer.is_some()) {
            let latest = context.heads().latest;
            warnings.extend(context.with_claims(&set, |claims| claims.history_warning(latest)));
        }
        let execution_client =
            match services.client.as_ref().map(|client| client.borrow().health.clone()) {
                None | Some(ClientHealth::Up) => true,
                Some(ClientHealth::Starting) => {
                    warnings.push("the execution client has not been contacted yet".into());
                    false
                }
                Some(ClientHealth::Down(reason)) => {
                    warnings.push(format!(
                        "this node does not vote: its execution client cannot validate blocks: \
                         {reason}"
                    ));
                    false
                }
                Some(ClientHealth::Disagrees(reason)) => {
                    warnings.push(format!("this node did not vote for a block: {reason}"));
                    false
                }
            };
        let paused = *services.store.paused().borrow();
        if paused {
            warnings.push("paused: this node produces no blocks until `ande resume`".into());
        }
        warnings.extend(services.forks.borrow().warning(now_ms() / 1_000));
        let synced = lag_blocks <= limits.ready_lag;
        let draining = services.draining.is_on();
        Self {
            ready: db && synced && engine && clock && !draining,
            checks: Checks { db, synced, engine, clock, l1, execution_client, draining, paused },
            lag_blocks,
            warnings,
        }
    }
}

/// Returns whether L1 was read recently, and adds a warning for each kind of L1 read that fails.
fn reads_settlement(context: &Context, warnings: &mut Vec<String>) -> bool {
    let services = &context.services;
    let view = services.l1.borrow();
    let fresh = view.last_ok.is_some_and(|at| at.elapsed() <= services.limits.l1_stale_after);
    if !fresh {
        let reason = view.error.as_deref().unwrap_or("not read yet");
        warnings.push(format!("cannot read L1: {reason}"));
    }
    if let Some(reason) = &view.final_error {
        warnings.push(format!(
            "cannot read the final L1 state, so no new validator set arrives: {reason}; use an \
             endpoint that keeps older states"
        ));
    }
    if let Some(reason) = &view.forced_error {
        warnings.push(format!(
            "cannot read the forced transaction queue, so this node cannot vote for blocks with \
             its next transaction: {reason}; use endpoints that keep the contracts' logs"
        ));
    }
    warnings
        .extend(view.endpoints.iter().filter_map(|it| Some(it.size_limit.as_ref()?.with_remedy())));
    fresh
}

/// Returns whether validators with at least half of the stake accept this node's clock. Always true
/// for a follower, which sends no signed requests.
fn has_their_time(context: &Context, set: &EpochSet) -> bool {
    let services = &context.services;
    let (l1, peers) = (services.l1.borrow(), services.peers.borrow());
    let differs = |member: &&Member| {
        let hello = l1.endpoint_of(member).and_then(|it| peers.get(&it.node_id));
        hello.is_some_and(|it| it.clock_differs)
    };
    let weight: u64 = set.committee.members().iter().filter(differs).map(|it| it.weight).sum();
    services.info.signer.is_none() || weight <= set.committee.total_weight() / 2
}
