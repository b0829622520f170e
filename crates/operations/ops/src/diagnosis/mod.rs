//! Diagnoses whether the chain has stalled, and why.

mod cause;
mod clocks;
mod facts;
mod format;
mod launch;
mod missing;
mod posters;
mod reports;
mod settings;
mod stalled;
#[cfg(test)]
mod tests;
mod verdict;

use std::fmt::Write as _;

use self::{
    facts::{Facts, progress},
    launch::not_launched,
    missing::missing,
    stalled::{why_paused, why_stalled},
};
use crate::nodes::{Asked, NodeStatus, Phase};

pub use self::{
    cause::Cause,
    format::{named, time, trouble},
    launch::diagnose_launch,
    verdict::Diagnosis,
};
pub(crate) use self::{
    clocks::CLOCK_SKEW_MS,
    reports::{silent, what},
    settings::differences,
};

/// Maximum delay between the requests to the first and the last node, in milliseconds.
const QUERY_SPREAD_MS: u64 = 1_000;

/// Diagnoses the chain from simultaneous status responses. A block may be `tolerance_ms` late before
/// the chain counts as stalled.
pub fn diagnose(nodes: &[Asked], tolerance_ms: u64) -> Diagnosis {
    let answers: Vec<&NodeStatus> =
        nodes.iter().filter_map(|asked| asked.answer.as_ref().ok()).collect();
    // On a tie the first node wins, because the configured node also shows its private facts.
    let Some(best) = answers.iter().copied().rev().max_by_key(|node| progress(node)) else {
        return no_answer(nodes);
    };
    let latest = answers.iter().map(|node| node.chain.latest).max().unwrap_or(0);
    let differences = differences(&answers);
    if let Some(progress) =
        best.l1.as_ref().filter(|l1| l1.up && latest == 0).and_then(|l1| l1.launch)
    {
        return Diagnosis { differences, ..not_launched(progress) };
    }
    let due = if best.queue.pending > 0 {
        best.chain.block_time_ms
    } else {
        best.chain.heartbeat_ms.max(best.chain.block_time_ms)
    };
    let age = head_age_ms(&answers, latest);
    let ahead = clocks::block_ahead(&answers);
    let stalled = age > due.saturating_add(tolerance_ms)
        || ahead.is_some()
        || best.consensus.phase == Phase::WaitingForSet;
    // On a healthy chain the fastest node is sometimes a block ahead, and some nodes are queried
    // slightly later.
    let near = if stalled { 0 } else { 1 + QUERY_SPREAD_MS / best.chain.block_time_ms.max(1) };
    let missing = missing(nodes, &answers, best, near);
    let facts = Facts { nodes, answers: &answers, best, missing, ahead };
    let (cause, reason) = if let Some(reason) = why_paused(&facts, latest, age) {
        (Cause::Paused, reason)
    } else if stalled {
        why_stalled(&facts, latest, age)
    } else if let Some(unusable) = reports::unusable(&answers) {
        unusable
    } else {
        (Cause::NotStalled, not_stalled(&facts, latest, age))
    };
    Diagnosis {
        stalled: !matches!(cause, Cause::NotStalled | Cause::Paused),
        cause,
        height: latest,
        round: best.consensus.round,
        missing: facts.missing.iter().map(|it| (it.validator.id, it.why.clone())).collect(),
        reason,
        problems: reports::lines(&answers),
        differences,
    }
}

/// Returns the age of the newest block. A node that catches up receives that block late, so the
/// node that received it first decides.
fn head_age_ms(answers: &[&NodeStatus], latest: u64) -> u64 {
    let by_timestamp = answers.iter().map(|node| node.timestamp_age_ms()).min().unwrap_or(0);
    let at_head = answers.iter().filter(|node| node.chain.latest == latest);
    let held = at_head.filter_map(|node| node.chain.since_block_ms).max();
    by_timestamp.min(held.unwrap_or(u64::MAX))
}

fn no_answer(nodes: &[Asked]) -> Diagnosis {
    let mut reason = format!("none of {} nodes responds", nodes.len());
    for asked in nodes {
        if let Err(error) = &asked.answer {
            let _ = write!(reason, "; {}: {error}", asked.shown_url());
        }
    }
    Diagnosis::before_blocks(Cause::NoAnswer, reason)
}

/// Describes a chain that produces blocks, and any problems it has nevertheless.
fn not_stalled(facts: &Facts<'_>, latest: u64, age_ms: u64) -> String {
    let best = facts.best;
    let mut text = format!("not stalled: block {latest} is {} old", time(age_ms));
    if best.consensus.phase == Phase::Idle {
        let _ = write!(text, ", no pending transactions");
    }
    if !facts.missing.is_empty() {
        let _ = write!(text, "; but {}", facts.who());
    }
    if let Some(l1) = best.l1.as_ref().filter(|l1| !l1.up) {
        let _ = write!(text, "; but L1 does not respond: {}", trouble(l1));
    }
    if let Some(rejection) = reports::rejected_batch(facts.answers) {
        let _ = write!(text, "; but {rejection}");
    }
    if let Some(unfunded) = posters::unfunded(facts.answers) {
        let waiting = best.posting.as_ref().map_or(0, |posting| posting.pending);
        let _ = write!(text, "; but {unfunded}; batches waiting: {waiting}");
    }
    if let Some(skew) = facts.clock_skew() {
        let _ = write!(text, "; but clocks differ: {skew}");
    }
    text
}
