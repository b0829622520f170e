//! Processes killed while they apply blocks, copy a state or take it back: what is left is a block that was
//! applied, whole.
//!
//! The test starts this test program again as a child that applies blocks and reports them, kills
//! it with SIGKILL after a random report, and looks at what is left.
//!
//! A program of its own: until a child runs its program it has the locks of this one, which the other
//! tests would trip over.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub)]

#[allow(dead_code)]
#[path = "../it/state_common/mod.rs"]
mod state_common;

use std::{collections::BTreeSet, fs, path::Path};

use alloy_primitives::{Address, Bytes, keccak256};
use ande_execution::state::{
    Account, AccountChange, BlockChanges, BlockMeta, StateError, StateImport, StateOptions,
    StateRead as _, StateStore, StateWant,
};
use ande_util::failpoint::test_support::{Child, Random, report, task};
use state_common::{Model, check_state};

const HISTORY: u64 = 25;
const RECEIPTS: u64 = 40;
/// Where a copy is, in a directory that may be a file system of its own.
const TABLES: &str = "tables";

fn options() -> StateOptions {
    StateOptions {
        history_blocks: HISTORY,
        receipt_blocks: Some(RECEIPTS),
        recent: 3,
        queue: 4,
        state_bytes: 0,
        ..StateOptions::default()
    }
}

/// A chain that is the same whenever it is made.
struct Chain(Model);

impl Chain {
    fn new() -> Self {
        let mut chain = Self(Model::default());
        let mut random = Random(77);
        let mut changes = chain.0.random_changes(&mut random);
        changes.accounts.retain(|_, change| change.account.is_some());
        chain.0.push(&changes);
        chain.0.changes.push(changes);
        chain
    }

    /// Blocks up to this one.
    fn grow(&mut self, number: u64) {
        while (self.0.blocks.len() as u64) <= number {
            let mut random = Random(self.0.blocks.len() as u64);
            let changes = self.0.random_changes(&mut random);
            self.0.push(&changes);
            self.0.changes.push(changes);
        }
    }
}

/// Applies blocks until it is killed.
#[test]
fn child_that_applies() {
    let Some((dir, _)) = task() else { return };
    let mut chain = Chain::new();
    let store = StateStore::open(&dir, options()).unwrap();
    report("opened");
    store.initialise(chain.0.block(0), chain.0.changes[0].clone()).unwrap();
    for number in store.head().unwrap().number + 1..=u64::MAX {
        chain.grow(number);
        let prepared = store.prepare(chain.0.changes[number as usize].clone()).unwrap();
        store.apply(chain.0.block(number), prepared, chain.0.receipts(number)).unwrap();
        report(format!("applied {number} {}", store.persisted()));
        if number.is_multiple_of(37) {
            store.flush().unwrap();
            report(format!("applied {number} {}", store.persisted()));
        }
    }
}

#[test]
fn a_killed_store_is_at_a_block_that_was_applied() {
    let dir = tempfile::tempdir().unwrap();
    let mut chain = Chain::new();
    let mut random = Random(5);
    // What all children reported: blocks applied, and the newest that was durable.
    let (mut applied, mut durable) = (0, 0);
    for round in 0..25 {
        let mut child = Child::start("child_that_applies", dir.path(), round);
        // The first rounds die while they open the store and write the genesis.
        let mut reports = Vec::new();
        if round > 2 {
            for _ in 0..=random.next(60) {
                reports.push(child.next_report().expect("the child works until it is killed"));
            }
        } else if round > 0 {
            std::thread::sleep(std::time::Duration::from_micros(random.next(20_000)));
        }
        reports.extend(child.kill());
        for report in reports.iter().filter_map(|report| report.strip_prefix("applied ")) {
            let (number, persisted) = report.split_once(' ').unwrap();
            applied = number.parse::<u64>().unwrap();
            durable = durable.max(persisted.parse::<u64>().unwrap());
        }

        let store = StateStore::open(dir.path(), options()).unwrap();
        let Some(head) = store.head() else {
            assert_eq!((applied, durable), (0, 0));
            continue;
        };
        // One block may have been applied after the last report.
        assert!(head.number >= durable && head.number <= applied + 1, "round {round}: {head:?}");
        assert_eq!(store.persisted(), head.number);
        applied = head.number;
        chain.grow(head.number);
        assert_eq!(head, chain.0.block(head.number));
        let oldest = head.number.saturating_sub(HISTORY);
        let between = oldest + random.next(head.number - oldest + 1);
        for number in [oldest, (oldest + 1).min(head.number), between, head.number] {
            check_state(&store.at(number).unwrap(), &chain.0, number);
        }
        for number in 0..=head.number {
            // With the receipts go blocks whose hash no contract can ask for any more.
            if number == 0 || number + RECEIPTS + 256 >= head.number {
                assert_eq!(store.block(number).unwrap(), Some(chain.0.block(number)));
            }
            let receipts = store.receipts(number);
            if number == 0 || number >= head.number.saturating_sub(RECEIPTS) {
                assert_eq!(receipts.unwrap().unwrap(), chain.0.receipts(number));
            } else {
                assert!(matches!(receipts, Err(StateError::NoReceipts { .. })), "{number}");
            }
        }
        if let Some(pruned) = head.number.checked_sub(HISTORY + 1) {
            assert!(matches!(store.at(pruned), Err(StateError::Pruned { .. })));
        }
    }
    assert!(durable > 200, "{durable} blocks");
}

/// Tries what another process already has.
#[test]
fn child_that_intrudes() {
    let Some((dir, _)) = task() else { return };
    let refusal = StateStore::open(&dir, options()).unwrap_err();
    report(format!("{} {refusal}", matches!(refusal, StateError::InUse { .. })));
}

#[test]
fn a_second_process_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let store = StateStore::open(dir.path(), options()).unwrap();
    let mut intruder = Child::start("child_that_intrudes", dir.path(), 0);
    let refusal = intruder.next_report().expect("a refusal");
    let _ = intruder.kill();
    assert!(refusal.starts_with("true ") && refusal.contains("is in use"), "{refusal}");
    drop(store);
    StateStore::open(dir.path(), options()).unwrap();
}

/// Copies the state of one store into new tables until it is killed or done.
#[test]
fn child_that_copies() {
    let Some((dir, _)) = task() else { return };
    match copy(&dir) {
        Ok(()) => report("finished"),
        Err(error) => report(format!("failed {error:?}")),
    }
}

fn copy(dir: &Path) -> Result<(), StateError> {
    let store = StateStore::open(&dir.join("from"), options())?;
    let export = store.export().unwrap();
    fs::create_dir_all(dir.join("to")).unwrap();
    let import = StateImport::open(&dir.join("to").join(TABLES), &options())?;
    let root = StateWant::root(export.block().state_root, export.accounts().unwrap()).unwrap();
    let mut missing = BTreeSet::from([root]);
    while let Some(want) = missing.pop_first() {
        let below = match import.resume(&want)? {
            Some(below) => below,
            None => {
                let below = import.put(&want, &export.read(&want)?.unwrap())?;
                report("came");
                below
            }
        };
        missing.extend(below);
    }
    report("finishing");
    let blocks: Vec<_> =
        (0..=export.block().number).filter_map(|it| store.block(it).unwrap()).collect();
    import.finish(blocks[0], &blocks, export.receipts().unwrap())
}

/// A store with enough accounts for some pieces, beside those of the model.
struct Copied {
    dir: tempfile::TempDir,
    head: BlockMeta,
}

impl Copied {
    const ACCOUNTS: u64 = 20_000;

    fn address(index: u64) -> Address {
        Address::from_word(keccak256([index.to_be_bytes(); 2].concat()))
    }

    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let mut chain = Chain::new();
        chain.grow(60);
        let store = StateStore::open(&dir.path().join("from"), options()).unwrap();
        store.initialise(chain.0.block(0), chain.0.changes[0].clone()).unwrap();
        let many = (0..Self::ACCOUNTS).map(|index| {
            let account = Some(Account { nonce: index, ..Account::default() });
            (Self::address(index), AccountChange { account, ..AccountChange::default() })
        });
        let prepared = store
            .prepare(BlockChanges { accounts: many.collect(), ..BlockChanges::default() })
            .unwrap();
        let head = BlockMeta { state_root: prepared.root(), ..chain.0.block(1) };
        store.apply(head, prepared, Bytes::from_static(b"receipts")).unwrap();
        store.flush().unwrap();
        Self { dir, head }
    }

    /// The copy in this directory is whole.
    fn check(&self, name: &str) {
        let copied = StateStore::open(&self.dir.path().join(name).join(TABLES), options()).unwrap();
        assert_eq!(copied.head(), Some(self.head));
        let state = copied.at_head().unwrap();
        for index in (0..Self::ACCOUNTS).step_by(97) {
            assert_eq!(state.account(&Self::address(index)).unwrap().unwrap().nonce, index);
        }
    }
}

#[test]
fn a_killed_copy_goes_on_and_is_the_same_state() {
    let copied = Copied::new();
    let (mut random, mut came, mut killed) = (Random(9), 0, 0);
    for round in 0.. {
        let mut child = Child::start("child_that_copies", copied.dir.path(), round);
        let mut reports: Vec<_> = (0..random.next(5)).map_while(|_| child.next_report()).collect();
        std::thread::sleep(std::time::Duration::from_micros(random.next(3_000)));
        // In the end one is left alone.
        if round < 30 {
            killed += 1;
            reports.extend(child.kill());
        } else {
            reports.extend(std::iter::from_fn(|| child.next_report()));
        }
        came += reports.iter().filter(|report| *report == "came").count();
        if reports.iter().any(|report| report == "finished") {
            break;
        }
        assert!(round < 30, "not even the last one finished");
    }
    assert!(killed > 3 && came > 10, "{came} pieces, {killed} killed");
    copied.check("to");
}

/// Copies to a file system that has too little room, until it has been given enough.
const GROWING_DISK: &str = r#"
    cd "$ANDE_CRASH_TEST_DIR"; mkdir to; mount -t tmpfs -o size=256k tmpfs to
    for size in 512k 1m 2m 3m 4m 6m 8m 16m 32m 64m 256m; do
        mount -o remount,size=$size to
        "$0" --exact child_that_copies --nocapture | tee reports
        if grep -q ^report:finished reports; then cp -r to copied; echo; echo report:copied; exit; fi
    done"#;

#[test]
fn a_copy_that_filled_the_disk_goes_on_when_there_is_room() {
    let copied = Copied::new();
    let Some(mut child) = Child::start_script(GROWING_DISK, copied.dir.path(), 0) else {
        println!("a file system cannot be mounted here: the full disk is left out");
        return;
    };
    let reports: Vec<_> = std::iter::from_fn(|| child.next_report()).collect();
    assert_eq!(reports.last().map(String::as_str), Some("copied"), "{reports:?}");
    let failed = |report: &String| report.starts_with("failed");
    for report in reports.iter().filter(|report| failed(report)) {
        assert!(report.contains("No space left on device"), "{report}");
    }
    let first = reports.iter().position(|report| report == "came").expect("pieces came");
    assert!(reports[first..].iter().any(failed), "it was never full in the middle: {reports:?}");
    copied.check("copied");
}

/// Takes the state back until it is killed or done.
#[test]
fn child_that_goes_back() {
    let Some((dir, to)) = task() else { return };
    report("begins");
    StateStore::rewind(&dir, &options(), to).unwrap();
    report("done");
}

#[test]
fn a_state_that_is_killed_while_it_goes_back_is_at_a_block_between() {
    const BLOCKS: u64 = 400;
    let options = StateOptions { history_blocks: BLOCKS, receipt_blocks: None, ..options() };
    let dir = tempfile::tempdir().unwrap();
    let mut chain = Chain::new();
    chain.grow(BLOCKS);
    let store = StateStore::open(dir.path(), options.clone()).unwrap();
    store.initialise(chain.0.block(0), chain.0.changes[0].clone()).unwrap();
    for number in 1..=BLOCKS {
        let prepared = store.prepare(chain.0.changes[number as usize].clone()).unwrap();
        store.apply(chain.0.block(number), prepared, chain.0.receipts(number)).unwrap();
    }
    drop(store);
    let (mut random, mut at, mut longest) = (Random(3), BLOCKS, 1_000);
    while at > 5 {
        // Until it is enough for some blocks, which on a slow machine is much.
        longest += 2_000 + longest / 8;
        let mut child = Child::start("child_that_goes_back", dir.path(), 5);
        child.next_report().unwrap();
        std::thread::sleep(std::time::Duration::from_micros(random.next(longest)));
        let _ = child.kill();
        let store = StateStore::open(dir.path(), options.clone()).unwrap();
        let head = store.head().unwrap().number;
        assert!((5..=at).contains(&head), "{head} after {at}");
        at = head;
        for number in [0, at / 2, at] {
            check_state(&store.at(number).unwrap(), &chain.0, number);
        }
    }
}
