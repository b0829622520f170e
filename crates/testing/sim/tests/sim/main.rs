//! The simulator's fixed seeds, and the properties of the simulator itself.
#![cfg(target_os = "linux")]

use std::{
    path::Path,
    process::{Command, Output},
};

use ande_sim::{Fault, Invariant, Scenario, Violation, shrink};
use serde_json::Value;

/// Faults and branches that the fixed seeds must reach. Without this list, a change could make the
/// runs harmless and leave them passing.
const REACHED: [&str; 52] = [
    "fault: L1 outage",
    "fault: L1 reorg",
    "fault: clock skew",
    "fault: crash",
    "fault: delay",
    "fault: flood",
    "fault: full disk",
    "fault: loss",
    "fault: loss of blocks",
    "fault: objections",
    "fault: parameter change",
    "fault: partition",
    "fault: permanent silence",
    "fault: power loss",
    "fault: reordering",
    "fault: restart",
    "fault: restored backup",
    "fault: signer outage",
    "fault: signer restart",
    "fault: slow disk",
    "fault: validator set change",
    "L1 rejects a repeated or outdated batch",
    "WAL of an ended era removed",
    "WAL replay",
    "abstention because of a timestamp",
    "batch reorged out of L1",
    "batch taken over by a later poster",
    "block beyond the horizon",
    "block proposed again",
    "block with changed parameters",
    "block with changed parameters reorged out",
    "blocks reorged out by a new era",
    "catch-up",
    "crash during a write",
    "evidence of equivocation",
    "exit because of a full disk",
    "forged lock round",
    "forged proposal of a later round",
    "lock carried into a later round",
    "new era",
    "objection",
    "parameter change reorged out of L1",
    "peer banned",
    "remote signer restored",
    "round change",
    "signer failover",
    "signer lease taken in the middle of a height",
    "standby needs the previous node",
    "start-up finds the records behind",
    "start-up waits for a quorum",
    "torn WAL repaired",
    "twins equivocate",
];

fn simulator(arguments: &str) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_ande-sim"));
    command.args(["--jobs", "1"]).args(arguments.split(' ')).env_remove("RUST_LOG");
    command.output().unwrap()
}

/// Runs seeds that must pass, and returns the summary.
fn passing(arguments: &str) -> Value {
    let output = simulator(&format!("{arguments} --json"));
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert!(output.status.success(), "{:#} diverged: {}", report["failures"], report["diverged"]);
    report
}

#[test]
fn fixed_seeds_keep_the_invariants_and_reach_the_rare_branches() {
    let report = passing("--seeds 400");
    assert_eq!(report["seeds"], 400);
    let missing = Vec::from_iter(REACHED.iter().filter(|name| report["counters"][name].is_null()));
    assert!(missing.is_empty(), "no seed reached {missing:?}");
    assert!((4..=10).all(|size| report["validators"][size.to_string()].is_u64()));
}

/// Each seed fails with the named patch, which takes the fix of its bug out.
#[test]
fn the_seeds_of_fixed_bugs_pass() {
    for (seed, patch, branch) in [
        (46, "restored-backup-trusted", "start-up finds the records behind"),
        (196, "failover-votes-replayed", "signer lease taken in the middle of a height"),
    ] {
        let report = passing(&format!("--seed {seed}"));
        assert!(report["counters"][branch].is_object(), "find a new seed with run.sh {patch}");
    }
}

#[test]
fn the_engine_follows_a_change_of_the_block_time() {
    let slower = |seed| {
        let scenario = Scenario::from_seed(seed);
        let is_slower = |it: &&Fault| it.to_string() == "the block time becomes 2000 ms";
        let id = scenario.faults.iter().find(is_slower)?.id;
        (!scenario.to_string().contains("twin")).then_some((seed, id))
    };
    let (seed, id) = (0..).find_map(slower).unwrap();
    let output = simulator(&format!("--seed {seed} --only {id} --trace"));
    let trace = String::from_utf8(output.stdout).unwrap();
    let commits = trace.lines().filter_map(|line| line.split_once(" n0 commits "));
    let times = Vec::from_iter(commits.map(|(time, _)| time.trim().parse::<u64>().unwrap()));
    let gaps = Vec::from_iter(times.array_windows().map(|[before, after]| after - before));
    // Without the change, the heartbeat brings a block every 1.5 seconds.
    assert!(gaps[0] < 1_800 && gaps.iter().rev().take(2).all(|gap| *gap > 1_800), "{gaps:?}");
}

#[test]
fn twins_with_more_than_a_third_of_the_stake_fork_the_chain() {
    for seed in 0..3 {
        let output = simulator(&format!("--seed {seed} --fork"));
        let said = String::from_utf8(output.stderr).unwrap();
        assert!(!output.status.success() && said.contains("Agreement is violated"), "{said}");
    }
}

#[test]
fn a_hundred_seeds_repeat_their_traces() {
    assert_eq!(passing("--first 400 --seeds 100 --twice")["repeated"], 100);
}

#[test]
fn separate_invocations_print_the_same_trace_for_the_same_seed() {
    let trace = |seed: u64| {
        let output =
            String::from_utf8(simulator(&format!("--seed {seed} --trace")).stdout).unwrap();
        output.split_once("\nreached ").unwrap().0.to_owned()
    };
    let first = trace(1);
    assert!(first.contains("FAULT") && first.contains("commits"));
    assert!(first == trace(1) && first != trace(2));
}

#[test]
fn shrinking_keeps_exactly_the_faults_that_cause_the_same_violation() {
    let scenario =
        (0..).map(Scenario::from_seed).find(|scenario| scenario.faults.len() > 5).unwrap();
    let violation = |invariant| Violation { invariant, at: 0, detail: String::new() };
    let ids = |scenario: &Scenario| Vec::from_iter(scenario.faults.iter().map(|fault| fault.id));
    let Ok((shortest, _)) = shrink(scenario, violation(Invariant::Locking), |shorter| {
        Ok::<_, !>(match [1, 4].map(|id| ids(shorter).contains(&id)) {
            [true, true] => Some(violation(Invariant::Locking)),
            [true, false] => Some(violation(Invariant::Liveness)),
            _ => None,
        })
    });
    assert_eq!(ids(&shortest), [1, 4]);
}

#[test]
fn contradictory_options_are_rejected() {
    for arguments in ["--seeds 0", "--seed 1 --seeds 2", "--trace", "--only 1", "--seed x"] {
        assert_eq!(simulator(arguments).status.code(), Some(2), "{arguments}");
    }
}

#[test]
fn every_planted_fault_still_applies() {
    let this = Path::new(env!("CARGO_MANIFEST_DIR"));
    let files = this.join("mutants").read_dir().unwrap().map(|entry| entry.unwrap().path());
    let patches = Vec::from_iter(files.filter(|path| path.extension() == Some("patch".as_ref())));
    assert!(patches.len() >= 10);
    for patch in patches {
        let mut check = Command::new("git");
        check.args(["apply", "--check"]).arg(&patch).current_dir(this.join("../../.."));
        assert!(check.status().unwrap().success(), "update {}", patch.display());
    }
}
