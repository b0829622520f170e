//! A signer that is killed at any moment never signs twice.
//!
//! The tests start this test program again as a child that signs in a loop and reports its
//! signatures, and kill it with SIGKILL after a random report.
//!
//! This is a separate program because a child holds the file locks of its parent until it calls
//! `exec`, which would disturb the other tests.

#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs, unreachable_pub)]

#[path = "../it/common.rs"]
mod common;

use std::collections::HashMap;

use alloy_primitives::{B256, keccak256};
use ande_consensus_api::{ConsensusSigner as _, SlashingProtection as _};
use ande_primitives::VoteKind;
use ande_signing::slashing_protection::GuardedSigner;
use ande_util::failpoint::test_support::{Child, Random, report, task};
use common::{checkpoint, domain, key, vote};

fn run<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(future)
}

/// Signs other blocks than its predecessors until it is killed.
#[test]
fn child_that_signs() {
    let Some((dir, salt)) = task() else { return };
    run(async {
        let signer = GuardedSigner::open(key(1), domain(), &dir.join("guard")).unwrap();
        let start = signer
            .history()
            .await
            .unwrap()
            .high_water
            .map_or(1, |high| high.height.0.saturating_sub(1).max(1));
        let mut random = Random(salt);
        for height in start..=u64::MAX {
            for round in 0..2 {
                for kind in [VoteKind::Proposal, VoteKind::Prevote, VoteKind::Precommit] {
                    let block = keccak256(random.next(1 << 30).to_be_bytes());
                    let vote = vote(height, round, kind, block);
                    if let Ok(signature) = signer.sign_vote(&vote).await {
                        let slot = format!("{height}/{round}/{}", kind as u8);
                        report(format!("{slot} {} {signature}", domain().vote_digest(&vote)));
                    }
                }
            }
            let checkpoint = checkpoint(height, 0, 1, random.next(250) as u8, 1);
            if signer.sign_checkpoint(&checkpoint).await.is_ok() {
                report(format!("batch{height} {} -", checkpoint.content_hash));
            }
        }
    });
}

#[test]
fn a_killed_signer_never_signs_two_digests_for_one_slot() {
    let dir = tempfile::tempdir().unwrap();
    let mut random = Random(12);
    let mut signed: HashMap<String, String> = HashMap::new();
    for round in 1..=30 {
        let mut child = Child::start("child_that_signs", dir.path(), round);
        let mut reports: Vec<String> = (0..=random.next(60))
            .map(|_| child.next_report().expect("the child works until it is killed"))
            .collect();
        reports.extend(child.kill());
        for report in reports {
            let (slot, what) = report.split_once(' ').unwrap();
            let first = signed.entry(slot.to_owned()).or_insert_with(|| what.to_owned());
            assert_eq!(first, what, "slot {slot} in round {round}");
        }
    }
    assert!(signed.len() > 200, "{} signatures", signed.len());
}

/// Signs the next votes, announcing each before it is signed.
#[test]
fn child_that_fills_its_guard() {
    let Some((dir, salt)) = task() else { return };
    run(async {
        let signer = GuardedSigner::open(key(1), domain(), &dir.join("guard")).unwrap();
        for height in FILLED - 2..FILLED + 40 {
            let vote = vote(height, 0, VoteKind::Prevote, B256::repeat_byte(salt as u8));
            report(format!("signing{height} {salt}"));
            if signer.sign_vote(&vote).await.is_ok() {
                report(format!("{height} {}", domain().vote_digest(&vote)));
            }
        }
        // The parent kills; an end by itself would hide what it did not see.
        std::future::pending::<()>().await;
    });
}

/// Votes in a guard file that is almost full: the file has room for 4095.
const FILLED: u64 = 4090;

#[test]
fn a_signer_killed_while_its_guard_is_rewritten_forgets_nothing() {
    let full = tempfile::tempdir().unwrap();
    let path = full.path().join("guard");
    run(async {
        let signer = GuardedSigner::open(key(1), domain(), &path).unwrap();
        for height in 1..=FILLED {
            let vote = vote(height, 0, VoteKind::Prevote, B256::repeat_byte(1));
            signer.sign_vote(&vote).await.unwrap();
        }
    });
    let bytes = std::fs::read(&path).unwrap();
    let mut random = Random(13);
    for round in 2..=12 {
        std::fs::write(&path, &bytes).unwrap();
        let mut signed: HashMap<String, String> = HashMap::new();
        for salt in [round, round + 100] {
            let mut child = Child::start("child_that_fills_its_guard", full.path(), salt);
            // The file is full, and so rewritten, after five votes of the first child.
            let announced = format!("signing{}", FILLED + 5 + random.next(3));
            let mut reports = Vec::new();
            while let Some(report) = child.next_report() {
                let done = report.starts_with(&announced);
                reports.push(report);
                if done {
                    break;
                }
            }
            reports.extend(child.kill());
            for report in reports.iter().filter(|report| !report.starts_with("signing")) {
                let (slot, what) = report.split_once(' ').unwrap();
                let first = signed.entry(slot.to_owned()).or_insert_with(|| what.to_owned());
                assert_eq!(first, what, "height {slot} in round {round}");
            }
        }
        assert!(signed.len() >= 4, "{} signatures", signed.len());
    }
}

#[test]
fn child_that_intrudes() {
    let Some((dir, _)) = task() else { return };
    report(GuardedSigner::open(key(1), domain(), &dir.join("guard")).unwrap_err().to_string());
}

#[test]
fn a_second_process_is_told_what_to_do() {
    let dir = tempfile::tempdir().unwrap();
    let _signer = GuardedSigner::open(key(1), domain(), &dir.path().join("guard")).unwrap();
    let mut intruder = Child::start("child_that_intrudes", dir.path(), 0);
    let error = intruder.next_report().expect("an error");
    let _ = intruder.kill();
    assert!(error.contains("another process signs with this validator key"), "{error}");
}
