//! Why there are no blocks: the first cause that explains it, with who is missing, which round and
//! which timer.

use std::fmt::Write as _;

use super::{
    cause::Cause,
    clocks::PARENT_AHEAD_MS,
    facts::Facts,
    missing::Missing,
    words::{named, time, trouble},
};
use crate::{
    nodes::{Phase, Validator},
    output::{plain, printable},
};

/// Who is paused, where the others are too few to decide.
pub(super) fn why_paused(facts: &Facts<'_>, latest: u64, age_ms: u64) -> Option<String> {
    let paused =
        || facts.missing.iter().filter(|it| it.kind == Cause::Paused).map(|it| it.validator);
    let total = weight(facts.best.validators());
    let there = total.saturating_sub(weight(paused()));
    if paused().next().is_none() || facts.quorum().is_reached(there, total) {
        return None;
    }
    let who: Vec<String> = paused().map(named).collect();
    Some(format!(
        "paused: no block after {latest} for {}: an operator paused {}; `ande resume` lets them go on",
        time(age_ms),
        who.join(", ")
    ))
}

/// Why there are no blocks.
pub(super) fn why_stalled(facts: &Facts<'_>, latest: u64, age_ms: u64) -> (Cause, String) {
    let best = facts.best;
    let consensus = &best.consensus;
    let since = format!("no block after {latest} for {}", time(age_ms));
    if consensus.phase == Phase::WaitingForSet || best.validators.is_none() {
        return waiting_for_set(facts, &since);
    }
    let at = format!("{since}: height {}, round {}", consensus.height, consensus.round);
    if let Some(refusal) = best.forks.refusal(best.time_ms / 1_000) {
        let (name, refusal) = (plain(&best.node.name), printable(&refusal));
        return (
            Cause::ForkNotReady,
            format!("not ready for a fork: {at}; {name} says: {refusal}"),
        );
    }
    if let Some(ahead) = facts.ahead {
        let reason = format!(
            "clocks went back: no block after {latest}, which is {} ahead of the nodes' clocks; \
             none votes for the next one before that is {}; height {}, round {}",
            time(ahead),
            time(PARENT_AHEAD_MS),
            consensus.height,
            consensus.round
        );
        return (Cause::ClockSkew, reason);
    }
    let (quorum, total) = (facts.quorum(), weight(best.validators()));
    let there = total.saturating_sub(weight(facts.missing.iter().map(|it| it.validator)));
    if !quorum.is_reached(there, total) {
        let all = |kind| facts.missing.iter().all(|it| it.kind == kind);
        let (cause, name) = if all(Cause::Halted) {
            (Cause::Halted, "halted")
        } else if all(Cause::ExecutionClientDown) {
            (Cause::ExecutionClientDown, "execution clients down")
        } else if all(Cause::BlocksRefused) {
            (Cause::BlocksRefused, "blocks refused")
        } else {
            (Cause::QuorumMissing, "quorum missing")
        };
        let reason = format!(
            "{name}: {at}; {}; weight {there} of {total} takes part, more than {}/{} is \
             needed; {}",
            facts.who(),
            quorum.num,
            quorum.den,
            facts.timer()
        );
        return (cause, reason);
    }
    if let Some(groups) = facts.partition(quorum, total) {
        let reason = format!("partitioned: {at}; {groups}; {}", facts.timer());
        return (Cause::Partitioned, reason);
    }
    let proposes = |it: &&Missing<'_>| {
        Some(it.validator.signer) == consensus.proposer && it.kind != Cause::BlocksRefused
    };
    if let Some(gone) = facts.missing.iter().find(proposes) {
        let reason = format!(
            "proposer down: {at}; {} {}; {}; then the next in the schedule proposes",
            named(gone.validator),
            gone.why,
            facts.timer()
        );
        return (Cause::ProposerDown, reason);
    }
    if let Some(skew) = facts.clock_skew() {
        return (Cause::ClockSkew, format!("clocks differ: {at}; {skew}; {}", facts.timer()));
    }
    let mut reason = format!("unknown: {at}; a quorum answers; {}", facts.timer());
    if !facts.missing.is_empty() {
        let _ = write!(reason, "; but {}", facts.who());
    }
    for warning in &best.warnings {
        let _ = write!(reason, "; {}", plain(warning));
    }
    (Cause::Unknown, reason)
}

fn weight<'a>(validators: impl IntoIterator<Item = &'a Validator>) -> u64 {
    validators.into_iter().map(|it| it.weight).fold(0, u64::saturating_add)
}

fn waiting_for_set(facts: &Facts<'_>, since: &str) -> (Cause, String) {
    let best = facts.best;
    let Some(l1) = &best.l1 else {
        return (
            Cause::WaitingForSet,
            format!("waiting for set: {since}: the node knows no members"),
        );
    };
    if l1.up && !l1.launched && l1.era > 0 {
        let reason = format!(
            "contract halted: {since}: era {} waits without a timer until somebody, whoever it \
             is, sends relaunch() to {}, which takes enough validators that said they are there; \
             with overdue forced transactions read docs/eras.md first",
            l1.era, l1.consensus
        );
        return (Cause::ContractHalted, reason);
    }
    let own = best.consensus.epoch.saturating_add(u64::from(best.validators.is_some()));
    // A node that has started again shows epoch 0 until it decides.
    let needed = l1.last_frozen_epoch.map_or(own, |epoch| epoch.saturating_add(1));
    let frozen = l1.last_frozen_epoch.map_or("none".to_owned(), |epoch| epoch.to_string());
    let wait = format!(
        "{since}: waits without a timer for the set of epoch {needed}, frozen and final is \
         {frozen}"
    );
    if !l1.up {
        let reason = format!("settlement chain down: {wait}; {}", trouble(l1));
        return (Cause::SettlementDown, reason);
    }
    // Those whose turn it was to post know.
    let posted = facts.answers.iter().filter_map(|node| node.settlement.as_ref());
    if let Some(error) = posted.filter_map(|it| it.last_error.as_deref()).next() {
        let reason = format!(
            "batches refused: {wait}, and the contract freezes one when it takes a batch: {}",
            plain(error)
        );
        return (Cause::BatchesRefused, reason);
    }
    let (latest, last) = (l1.latest, l1.final_block);
    let reason =
        format!("waiting for set: {wait}; the settlement chain is at block {latest}, final {last}");
    (Cause::WaitingForSet, reason)
}
