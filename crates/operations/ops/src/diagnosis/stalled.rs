//! Finds the first cause that explains a stall, and describes it in one line.

use std::fmt::Write as _;

use ande_client::text::{plain, printable};

use super::{
    cause::Cause,
    clocks::PARENT_AHEAD_MS,
    facts::Facts,
    format::{named, time, trouble},
    missing::Missing,
    posters, reports,
};
use crate::nodes::{Phase, Validator};

/// Names the paused validators if the remaining ones have no quorum.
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
        "paused: no block after {latest} for {}: an operator paused {}; run `ande resume` to \
         continue",
        time(age_ms),
        who.join(", ")
    ))
}

/// Returns the cause of a stall and its description.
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
            format!("not ready for a fork: {at}; {name} reports: {refusal}"),
        );
    }
    if let Some(ahead) = facts.ahead {
        let reason = format!(
            "clocks went back: no block after {latest}, which is {} ahead of the nodes' clocks; \
             validators vote again once that gap is at most {}; height {}, round {}",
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
        } else if all(Cause::SignerDown) {
            (Cause::SignerDown, "votes not signed")
        } else if all(Cause::BlocksRefused) {
            (Cause::BlocksRefused, "blocks rejected")
        } else {
            (Cause::QuorumMissing, "quorum missing")
        };
        let reason = format!(
            "{name}: {at}; {}; weight {there} of {total} participates, more than {}/{} is needed; \
             {}",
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
            "proposer down: {at}; {} {}; {}; then the next validator in the schedule proposes",
            named(gone.validator),
            gone.why,
            facts.timer()
        );
        return (Cause::ProposerDown, reason);
    }
    if let Some(skew) = facts.clock_skew() {
        return (Cause::ClockSkew, format!("clocks differ: {at}; {skew}; {}", facts.timer()));
    }
    if let Some(head) = reports::unknown_head(facts.answers) {
        return head;
    }
    let mut reason = format!("unknown: {at}; a quorum responds; {}", facts.timer());
    if !facts.missing.is_empty() {
        let _ = write!(reason, "; but {}", facts.who());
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
            format!("waiting for validator set: {since}: the node knows no members"),
        );
    };
    if l1.up && !l1.launched && l1.era > 0 {
        let reason = format!(
            "contract halted: {since}: era {} waits indefinitely until someone runs `ande recover \
             relaunch` for {}, which for up to 14 days requires a quorum to have confirmed its \
             presence; read docs/chain-owners/halt-and-relaunch.md first",
            l1.era, l1.consensus
        );
        return (Cause::ContractHalted, reason);
    }
    let own = best.consensus.epoch.saturating_add(u64::from(best.validators.is_some()));
    // A restarted node reports epoch 0 until it decides a block.
    let needed = l1.last_frozen_epoch.map_or(own, |epoch| epoch.saturating_add(1));
    let frozen = l1.last_frozen_epoch.map_or("none".to_owned(), |epoch| epoch.to_string());
    let wait = format!(
        "{since}: waiting indefinitely for the validator set of epoch {needed} (last frozen and \
         final epoch: {frozen})"
    );
    if !l1.up {
        let reason = format!("L1 down: {wait}; {}", trouble(l1));
        return (Cause::SettlementDown, reason);
    }
    if let Some(rejection) = reports::rejected_batch(facts.answers) {
        let reason = format!(
            "batches rejected: {wait}, and the contract freezes the next set only when it accepts \
             a batch: {rejection}"
        );
        return (Cause::BatchesRefused, reason);
    }
    let unfunded = posters::unfunded(facts.answers);
    if let Some(unfunded) = unfunded.as_ref().filter(|_| posters::block_posting(facts.answers)) {
        let reason = format!(
            "no ether for posting: {wait}, and the contract freezes the next set only when it \
             accepts a batch: {unfunded}"
        );
        return (Cause::PosterUnfunded, reason);
    }
    let (latest, last) = (l1.latest, l1.final_block);
    let mut reason =
        format!("waiting for validator set: {wait}; L1 is at block {latest}, final {last}");
    reason.extend(unfunded.map(|unfunded| format!("; {unfunded}")));
    (Cause::WaitingForSet, reason)
}
