//! The readiness checks behind `/readyz` and `/lbz`.

use std::time::Duration;

use ande_clock::now_ms;
use ande_consensus_api::EnginePhase;
use ande_execution::ClientHealth;
use ande_l1::LaunchProgress;
use ande_primitives::{EpochSet, Member};
use ande_signing::Role;
use serde::Serialize;

use crate::context::Context;

/// Timeout for the database probe.
const DB_TIMEOUT: Duration = Duration::from_secs(1);

const CLOCK_DIFFERS: &str =
    "most validators reject this node's requests: its clock is far from theirs";

/// The individual checks behind [`Readiness`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Checks {
    /// The database responds.
    pub(crate) db: bool,
    /// The node's lag is within the limit, and the chain has not left the node behind at a fork.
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

/// A failed check that makes the node not ready.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Reason {
    /// The name of the check in [`Checks`].
    check: &'static str,
    what: String,
    remedy: &'static str,
}

/// Whether the node should get clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Readiness {
    /// Whether all required checks pass, which means that `reasons` is empty.
    pub(crate) ready: bool,
    /// Why the node is not ready. `ande doctor` prints these.
    pub(crate) reasons: Vec<Reason>,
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
        let (phase, refusal) = {
            let view = services.view.borrow();
            (view.phase.clone(), view.refusal.clone())
        };
        let engine_fault = engine_fault(context, &phase, refusal.as_deref(), &mut warnings);
        let engine = engine_fault.is_none();
        let clock = set.as_ref().is_none_or(|set| has_their_time(context, set));
        if !clock {
            warnings.push(CLOCK_DIFFERS.into());
        }
        let l1 = !services.info.settles || reads_settlement(context, &mut warnings);
        let pruned = set.filter(|_| services.info.signer.is_some()).and_then(|set| {
            let latest = context.heads().latest;
            context.with_claims(&set, |claims| claims.history_warning(latest))
        });
        warnings.extend(pruned.clone());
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
        if let Some(Role::Unavailable(reason)) =
            services.signer.as_ref().map(|signer| signer.borrow().role.clone())
        {
            warnings.push(format!("this node does not vote: {reason}"));
        }
        let paused = *services.store.paused().borrow();
        if paused {
            warnings.push("paused: this node produces no blocks until `ande resume`".into());
        }
        let (forks, now) = (services.forks.borrow().clone(), now_ms() / 1_000);
        warnings.extend(forks.warning(now));
        // A node that has stopped at a fork never catches up, so any lag counts. Without lag the
        // whole chain may have stopped, and its nodes must keep serving reads.
        let fork_stop = forks.stop.filter(|stop| stop.time <= now).map(|stop| stop.to_string());
        let synced = lag_blocks <= if fork_stop.is_some() { 0 } else { limits.ready_lag };
        let draining = services.draining.is_on();
        let reasons = [
            (!db).then(|| Reason {
                check: "db",
                what: "the database does not respond".into(),
                remedy: "check the disk for load, errors and free space",
            }),
            (!synced).then(|| behind(lag_blocks, fork_stop.or(pruned).or(refusal))),
            engine_fault,
            (!clock).then(|| Reason {
                check: "clock",
                what: CLOCK_DIFFERS.into(),
                remedy: "synchronise the clock with NTP",
            }),
            draining.then(|| drained(services.draining.is_stopping())),
        ];
        let reasons: Vec<Reason> = reasons.into_iter().flatten().collect();
        Self {
            ready: reasons.is_empty(),
            reasons,
            checks: Checks { db, synced, engine, clock, l1, execution_client, draining, paused },
            lag_blocks,
            warnings,
        }
    }
}

impl Context {
    /// Returns how far the chain is from its launch, or `None` once it has launched.
    pub(crate) fn launch(&self) -> Option<LaunchProgress> {
        let has_blocks = self.heads().latest.0 > 0;
        LaunchProgress::of(&self.services.l1.borrow()).filter(|_| !has_blocks)
    }
}

/// Returns why the engine makes the node not ready, if it does, and adds the engine's warnings.
fn engine_fault(
    context: &Context,
    phase: &EnginePhase,
    refusal: Option<&str>,
    warnings: &mut Vec<String>,
) -> Option<Reason> {
    let (what, remedy) = match phase {
        EnginePhase::Starting | EnginePhase::WaitingForSet
            if let Some(progress) = context.launch() =>
        {
            (format!("the chain has not launched: {progress}"), progress.remedy())
        }
        // A process that replaced its predecessor has the same data, and keeps serving.
        EnginePhase::Starting if context.services.info.is_successor => return None,
        EnginePhase::Starting => (
            "the consensus engine has not started yet".to_owned(),
            "wait; the log says what the node is waiting for",
        ),
        EnginePhase::Halted(reason) => (
            format!("the consensus engine stopped: {reason}"),
            "remove the cause, and restart the node",
        ),
        EnginePhase::CutOff => (
            refusal.unwrap_or("no block source responds: this node may be behind").to_owned(),
            "check the network, or list a node that has the next block in follow.sources",
        ),
        EnginePhase::WaitingForSet => {
            warnings.push("the next validator set is not final on L1".into());
            return None;
        }
        EnginePhase::Idle | EnginePhase::Deciding | EnginePhase::Following => return None,
    };
    if *phase != EnginePhase::Starting {
        warnings.push(what.clone());
    }
    Some(Reason { check: "engine", what, remedy })
}

fn behind(lag_blocks: u64, cause: Option<String>) -> Reason {
    let what = format!("the node is {lag_blocks} blocks behind");
    let (what, remedy) = match cause {
        Some(cause) => (format!("{what}: {cause}"), "remove the cause; the node then catches up"),
        None => (what, "wait while the lag shrinks; otherwise see docs/runbooks/AndeNodeStuck.md"),
    };
    Reason { check: "synced", what, remedy }
}

fn drained(is_stopping: bool) -> Reason {
    let (what, remedy) = if is_stopping {
        ("the node is shutting down, or has detected a bridge forgery", "read the node's log")
    } else {
        (
            "an operator has drained the node",
            "run `ande drain --undo` when the node should get clients",
        )
    };
    Reason { check: "draining", what: what.into(), remedy }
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
