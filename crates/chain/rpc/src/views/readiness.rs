//! Decides whether a node is healthy. `/readyz`, `/lbz`, the status page, `ande doctor` and
//! `ande why-stalled` only show the result.

use std::{cmp::Reverse, time::Duration};

use ande_consensus_api::{EnginePhase, View};
use ande_l1::LaunchProgress;
use ande_primitives::{EpochSet, Member};
use ande_util::clock::now_ms;
use serde_json::{Value, json};

use super::{
    duties,
    problem::{Check, Problem, Problems, Severity},
};
use crate::context::{Audience, Context};

/// Timeout for the database probe.
const DB_TIMEOUT: Duration = Duration::from_secs(1);

/// The result of all health checks.
#[derive(Clone, Debug)]
pub(crate) struct Readiness {
    /// The failed checks, the most severe first.
    pub(crate) problems: Vec<Problem>,
    /// Distance from the latest local block to the highest known height.
    pub(crate) lag_blocks: u64,
}

impl Readiness {
    pub(crate) async fn evaluate(context: &Context, audience: Audience) -> Self {
        let services = &context.services;
        let mut problems = Problems::new(audience);
        let set = tokio::time::timeout(DB_TIMEOUT, context.current_set()).await;
        let probe = tokio::time::timeout(DB_TIMEOUT, duties::batch_problem(context)).await;
        if !matches!((&set, &probe), (Ok(Ok(_)), Ok(Ok(_)))) {
            let remedy = "check the disk for load, errors and free space";
            problems.add(Check::Db, "the database does not respond", remedy);
        }
        let set = set.ok().and_then(Result::ok).flatten();
        let (set, batch) = (set.as_deref(), probe.ok().and_then(Result::ok).flatten());
        let view = services.view.borrow().clone();
        let lag_blocks = context.known_height(set).0.saturating_sub(context.heads().latest.0);

        sync(context, &view, set, lag_blocks, &mut problems);
        engine(context, &view, &mut problems);
        let is_explained = problems.found.iter().any(Problem::is_fault);
        if !is_explained && !context.knows_head(set) {
            problems.add(
                Check::Head,
                "this node does not know the head of the chain: no block source and no quorum of \
                 validators has confirmed it since the node started",
                "start the other validators, or check the connections to them and to \
                 follow.sources",
            );
        }
        if set.is_some_and(|set| !has_their_time(context, set)) {
            problems.add(
                Check::Clock,
                "most validators reject this node's requests: its clock is far from theirs",
                "synchronise the clock with NTP",
            );
        }
        draining(context, &mut problems);
        duties::voting(context, &view, set, &mut problems);
        duties::transactions(context, batch.as_deref(), &mut problems);
        duties::settlement(context, &mut problems);

        let mut problems = problems.found;
        problems.sort_by_key(|problem| Reverse(problem.severity));
        Self { problems, lag_blocks }
    }

    pub(crate) fn is_ready(&self) -> bool {
        !self.problems.iter().any(Problem::is_fault)
    }

    /// Whether a load balancer may send clients to the node.
    pub(crate) fn serves_reads(&self) -> bool {
        self.problems.iter().all(|problem| problem.severity < Severity::Down)
    }

    pub(crate) fn has(&self, check: Check) -> bool {
        self.problems.iter().any(|problem| problem.check == check)
    }

    /// Returns the main checks as flags for scripts.
    pub(crate) fn checks(&self) -> Value {
        json!({
            "db": !self.has(Check::Db),
            "synced": !self.has(Check::Synced),
            "engine": !self.has(Check::Engine),
            "clock": !self.has(Check::Clock),
            "l1": !self.has(Check::L1),
            "execution_client": !self.has(Check::ExecutionClient),
            "draining": self.has(Check::Draining),
            "paused": self.has(Check::Paused),
        })
    }

    /// Returns the text of every problem.
    pub(crate) fn warnings(&self) -> Vec<&str> {
        self.problems.iter().map(|problem| problem.what.as_str()).collect()
    }

    /// Returns the body of `/readyz`.
    pub(crate) fn body(&self) -> Value {
        json!({
            "ready": self.is_ready(),
            "reasons": Vec::from_iter(self.problems.iter().filter(|problem| problem.is_fault())),
            "checks": self.checks(),
            "lag_blocks": self.lag_blocks,
            "warnings": self.warnings(),
        })
    }
}

impl Context {
    /// Returns how far the chain is from its launch, or `None` once it has launched.
    pub(crate) fn launch(&self) -> Option<LaunchProgress> {
        let has_blocks = self.heads().latest.0 > 0;
        LaunchProgress::from_view(&self.services.l1.borrow()).filter(|_| !has_blocks)
    }
}

/// Checks the lag, and what can keep the node from catching up.
fn sync(context: &Context, view: &View, set: Option<&EpochSet>, lag: u64, problems: &mut Problems) {
    let services = &context.services;
    let catches_up = "remove the cause; the node then catches up";
    let latest = context.heads().latest;
    let pruned = set
        .filter(|_| services.info.signer.is_some())
        .and_then(|set| context.with_claims(set, |claims| claims.history_warning(latest)));
    if let Some(pruned) = &pruned {
        problems.add(Check::History, pruned, "see docs/operators/state-sync.md");
    }
    let (forks, now) = (services.forks.borrow().clone(), now_ms() / 1_000);
    if let Some(warning) = forks.warning(now) {
        problems.add(Check::Fork, warning, "see docs/runbooks/AndeStopsAtFork.md");
    }
    // A node that has stopped at a fork never catches up, so any lag counts. Without lag the whole
    // chain may have stopped, and its nodes must keep serving reads.
    let fork_stop = forks.stop.filter(|stop| stop.time <= now).map(|stop| stop.to_string());
    if lag <= if fork_stop.is_some() { 0 } else { services.limits.ready_lag } {
        return;
    }
    let what = format!("the node is {lag} blocks behind");
    match (fork_stop.or(pruned), &view.refusal) {
        (Some(cause), _) => problems.add(Check::Synced, format!("{what}: {cause}"), catches_up),
        (None, Some(cause)) => problems.add_caused(Check::Synced, &what, cause, catches_up),
        (None, None) => {
            let remedy = "wait while the lag shrinks; otherwise see docs/runbooks/AndeNodeStuck.md";
            problems.add(Check::Synced, what, remedy);
        }
    }
}

fn engine(context: &Context, view: &View, problems: &mut Problems) {
    match &view.phase {
        EnginePhase::Starting | EnginePhase::WaitingForSet
            if let Some(progress) = context.launch() =>
        {
            let what = format!("the chain has not launched: {progress}");
            problems.add(Check::Engine, what, progress.remedy());
        }
        // A process that replaced its predecessor has the same data, and keeps serving.
        EnginePhase::Starting if context.services.info.is_successor => {}
        EnginePhase::Starting => problems.add(
            Check::Engine,
            "the consensus engine has not started yet",
            "wait; the log says what the node is waiting for",
        ),
        EnginePhase::Halted(cause) => problems.add_caused(
            Check::Engine,
            "the consensus engine stopped",
            cause,
            "remove the cause, and restart the node",
        ),
        EnginePhase::CutOff => problems.add_caused(
            Check::Engine,
            "this node gets no blocks",
            view.refusal.as_deref().unwrap_or("no block source responds"),
            "check the network, or list a node that has the next block in follow.sources",
        ),
        EnginePhase::WaitingForSet => problems.add(
            Check::ValidatorSet,
            "the next validator set is not final on L1",
            "see docs/runbooks/AndeWaitingForSet.md",
        ),
        EnginePhase::Idle | EnginePhase::Deciding | EnginePhase::Following => {}
    }
}

fn draining(context: &Context, problems: &mut Problems) {
    let draining = &context.services.draining;
    if draining.is_stopping() {
        let what = "the node is shutting down, or has detected a bridge forgery";
        problems.add(Check::Draining, what, "read the node's log");
    } else if draining.is_on() {
        let remedy = "run `ande drain --undo` when the node should get clients";
        problems.add(Check::Draining, "an operator has drained the node", remedy);
    }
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
