//! Processes killed at any moment: nothing acknowledged is lost.
//!
//! The tests start this test program again as a child that works in a loop and reports what it was
//! promised, kill it with SIGKILL after a random report, and look at what is left.
//!
//! A program of its own: until a child runs its program it has the locks of this one, which the other
//! tests would trip over.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub)]

#[allow(dead_code)]
#[path = "../it/common/mod.rs"]
mod common;

use std::collections::{HashMap, HashSet};

use alloy_primitives::{B256, Bytes, keccak256};
use ande_primitives::{Height, Round, with_causes};
use ande_store::Store;
use ande_util::failpoint::test_support::{Child, Random, report, task};
use common::{block, candidate, commit, hashed, identity, open, tx};

fn run<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .unwrap()
        .block_on(future)
}

fn journal_entry(number: u64) -> (B256, Bytes) {
    hashed(&tx(u64::MAX, number, 150))
}

/// Commits, stores candidates and journals until it is killed.
#[test]
fn child_that_writes() {
    let Some((dir, salt)) = task() else { return };
    run(async {
        let store = open(&dir).await;
        let tip = store.tip().await.unwrap();
        let mut parent = tip.map_or(identity().genesis_hash, |tip| tip.block.hash());
        let mut number = salt * 1_000_000;
        for height in store.latest().0 + 1..=u64::MAX {
            // After a large block the log is copied beside the next writes.
            let bytes = if height % 3 == 0 { 60_000 } else { 110 };
            let transactions: Vec<Bytes> = (0..20).map(|index| tx(height, index, bytes)).collect();
            let turn = match store.built_candidate(Height(height), Round(0)).await.unwrap() {
                Some(built) => built,
                None => candidate(block(parent, height, salt, transactions), 0),
            };
            store.put_candidate(&turn, true).await.unwrap();
            report(format!("built {height} {}", turn.block.hash()));
            let entries: Vec<_> = (number..number + 3).map(journal_entry).collect();
            store.journal_append(&entries).await.unwrap();
            report(format!("journaled {number}"));
            number += 3;
            parent = turn.block.hash();
            store.commit(&commit(turn.block)).await.unwrap();
            report(format!("committed {height} {parent}"));
        }
    });
}

#[derive(Default)]
struct Promises {
    built: HashMap<u64, B256>,
    committed: HashMap<u64, B256>,
    journaled: HashSet<u64>,
}

impl Promises {
    fn take(&mut self, report: &str) {
        let words: Vec<&str> = report.split(' ').collect();
        let number: u64 = words[1].parse().unwrap();
        match words[0] {
            "journaled" => self.journaled.extend(number..number + 3),
            kind => {
                let hash: B256 = words[2].parse().unwrap();
                let map = if kind == "built" { &mut self.built } else { &mut self.committed };
                let first = *map.entry(number).or_insert(hash);
                assert_eq!(first, hash, "two blocks {kind} at height {number}");
            }
        }
    }

    async fn check(&self, store: &Store) {
        let stored = store.commits(Height(1)..=Height(u64::MAX), usize::MAX).await.unwrap();
        let mut parent = identity().genesis_hash;
        for (height, commit) in (1..).zip(&stored) {
            assert_eq!(commit.block.height(), Height(height));
            assert_eq!(commit.block.header.parent_hash, parent);
            parent = commit.block.hash();
            for (index, raw) in (0..).zip(&commit.block.transactions) {
                let found = store.locate_transaction(keccak256(raw)).await.unwrap();
                assert_eq!(found, Some((Height(height), index)));
            }
        }
        assert_eq!(store.latest().0, stored.len() as u64);
        for (height, hash) in &self.committed {
            assert_eq!(stored[*height as usize - 1].block.hash(), *hash);
        }
        for (height, hash) in &self.built {
            let held = match stored.get(*height as usize - 1) {
                Some(commit) => commit.block.hash(),
                None => {
                    let built = store.built_candidate(Height(*height), Round(0)).await.unwrap();
                    built.expect("a built block is durable").block.hash()
                }
            };
            assert_eq!(held, *hash);
        }
        let journal: HashSet<Bytes> = store.journal_load().await.unwrap().into_iter().collect();
        for number in &self.journaled {
            assert!(journal.contains(&journal_entry(*number).1), "journal entry {number} is lost");
        }
    }
}

#[test]
fn a_killed_store_keeps_its_promises() {
    let dir = tempfile::tempdir().unwrap();
    let mut random = Random(11);
    let mut promises = Promises::default();
    for round in 1..=10 {
        let mut child = Child::start("child_that_writes", dir.path(), round);
        for _ in 0..=random.next(40) {
            promises.take(&child.next_report().expect("the child works until it is killed"));
        }
        for report in child.kill() {
            promises.take(&report);
        }
        run(async {
            let store = open(dir.path()).await;
            promises.check(&store).await;
            store.close().await;
        });
    }
    assert!(promises.committed.len() > 20, "{} commits", promises.committed.len());
}

/// Tries what another process already has.
#[test]
fn child_that_intrudes() {
    let Some((dir, _)) = task() else { return };
    run(async {
        let store = Store::open(&dir, identity()).await.unwrap_err();
        report(with_causes(&store));
    });
}

#[test]
fn a_second_process_is_told_what_to_do() {
    let dir = tempfile::tempdir().unwrap();
    run(async {
        let store = open(dir.path()).await;
        let mut intruder = Child::start("child_that_intrudes", dir.path(), 0);
        let about_store = intruder.next_report().expect("a refusal");
        let _ = intruder.kill();
        let own = format!("process {}", std::process::id());
        assert!(about_store.contains(&own) && about_store.contains("stop that process"));
        store.close().await;
    });
}
