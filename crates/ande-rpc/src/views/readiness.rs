//! Whether a node should get clients, and why.

use std::time::Duration;

use ande_clock::now_ms;
use ande_consensus::EnginePhase;
use ande_execution::ClientHealth;
use ande_primitives::{EpochSet, Member};
use serde::Serialize;

use crate::context::Context;

/// Time for the database to answer.
const DB_TIMEOUT: Duration = Duration::from_secs(1);

/// The single checks behind [`Readiness`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Checks {
    /// The database answers.
    pub(crate) db: bool,
    /// Not more blocks behind than the limit.
    pub(crate) synced: bool,
    /// The engine runs.
    pub(crate) engine: bool,
    /// The clock is near enough to those of the other validators for them to take its transactions.
    pub(crate) clock: bool,
    /// The settlement chain was read lately, or there is none. Only warns: blocks and reads go on
    /// without it, and taking every node out of the load balancer because of it would be the real
    /// outage.
    pub(crate) l1: bool,
    /// The external execution client gives verdicts, or there is none. Only warns: without it the
    /// node does not vote, but it follows the chain and answers.
    pub(crate) execution_client: bool,
    /// The node is about to stop, or an operator took it out of the load balancer.
    pub(crate) draining: bool,
    /// An operator has paused the node. Only warns: it follows the chain and answers.
    pub(crate) paused: bool,
}

/// Whether the node should get clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Readiness {
    /// The answer.
    pub(crate) ready: bool,
    /// Why.
    pub(crate) checks: Checks,
    /// Blocks between the highest height known of and the latest block here.
    pub(crate) lag_blocks: u64,
    /// What an operator should look at although the node is ready.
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
            // It has what the process before had, and serves as that did.
            EnginePhase::Starting => services.info.is_successor,
            EnginePhase::Halted(reason) => {
                warnings.push(format!("the engine stopped: {reason}"));
                false
            }
            EnginePhase::CutOff => {
                warnings.push("no source of blocks answers: there may be newer ones".into());
                false
            }
            EnginePhase::WaitingForSet => {
                warnings.push("the next validator set is not final on the settlement chain".into());
                true
            }
            EnginePhase::Idle | EnginePhase::Deciding | EnginePhase::Following => true,
        };
        let clock = set.as_ref().is_none_or(|set| has_their_time(context, set));
        if !clock {
            warnings.push("most validators refuse this node: its clock is far from theirs".into());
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
                    warnings.push("the execution client was not asked yet".into());
                    false
                }
                Some(ClientHealth::Down(reason)) => {
                    warnings.push(format!(
                        "this node does not vote: its execution client gives no verdicts: {reason}"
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
            warnings.push("paused: this node makes no blocks until `ande resume`".into());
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

/// Whether the settlement chain was read of late. Warns of each part of it that is not.
fn reads_settlement(context: &Context, warnings: &mut Vec<String>) -> bool {
    let services = &context.services;
    let view = services.l1.borrow();
    let fresh = view.last_ok.is_some_and(|at| at.elapsed() <= services.limits.l1_stale_after);
    if !fresh {
        let reason = view.error.as_deref().unwrap_or("not read yet");
        warnings.push(format!("the settlement chain is not read: {reason}"));
    }
    if let Some(reason) = &view.final_error {
        warnings.push(format!(
            "what is final on the settlement chain is not read, and no new validator set \
             comes: {reason}; use an endpoint that keeps older states"
        ));
    }
    if let Some(reason) = &view.forced_error {
        warnings.push(format!(
            "the forced queue is not read, and blocks with its next entry get no vote: {reason}; use \
             endpoints that keep the logs of the contracts"
        ));
    }
    fresh
}

/// Whether at least half of the stake takes requests of this node, as far as clocks go. A follower sends none.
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
