//! The writer thread and its queue: persists applied blocks, and prunes state history and receipts.

use std::{
    collections::{BTreeMap, VecDeque},
    ops::RangeInclusive,
    sync::{Arc, OnceLock},
};

use alloy_primitives::{B256, Bytes};
use ande_util::{failpoint::failpoint_blocking, parallel::Pieces};
use parking_lot::{Condvar, Mutex};

use super::{
    BlockMeta, StateError, StateOptions,
    build::put,
    codec::{
        ChangedKeys, Table, history_key, put_account, put_block, put_old_account, put_slot,
        slot_key,
    },
    delta::AccountDelta,
    disk::{Batch, Disk, DiskView, HEAD, OLDEST, missing},
    receipt_retention::{PRUNED_AT_ONCE, prune_receipts},
    subtrie_diff::changed_subtries,
    subtries::Prefix,
    world::World,
};

/// The snapshot taken right after a block was written; unset until then.
pub(super) type Written = Arc<OnceLock<Arc<DiskView>>>;

/// A block to write.
#[derive(Debug)]
pub(super) struct Job {
    pub(super) meta: BlockMeta,
    pub(super) before: World,
    pub(super) after: World,
    pub(super) deltas: Pieces<AccountDelta>,
    pub(super) codes: BTreeMap<B256, Bytes>,
    pub(super) receipts: Bytes,
    pub(super) written: Written,
    /// The memory that the block holds until it is written.
    pub(super) bytes: usize,
    /// Old states that the writer thread frees, so that applying a block does not pay for it.
    pub(super) _retired: Vec<World>,
}

/// The blocks that are not durable yet, in order.
#[derive(Debug)]
pub(super) struct Queue {
    capacity: usize,
    max_bytes: usize,
    state: Mutex<State>,
    /// Notified whenever [`State`] changes.
    changed: Condvar,
}

#[derive(Debug)]
struct State {
    jobs: VecDeque<Arc<Job>>,
    /// Newest durable block.
    durable: u64,
    failed: Option<String>,
    closed: bool,
}

impl Queue {
    pub(super) fn new(capacity: usize, max_bytes: usize, durable: u64) -> Self {
        let state = State { jobs: VecDeque::new(), durable, failed: None, closed: false };
        Self {
            capacity: capacity.max(1),
            max_bytes,
            state: Mutex::new(state),
            changed: Condvar::new(),
        }
    }

    pub(super) fn durable(&self) -> u64 {
        self.state.lock().durable
    }

    /// Marks the genesis as durable.
    pub(super) fn start_at(&self, number: u64) {
        self.state.lock().durable = number;
    }

    /// Waits until the queue has capacity for one more block.
    pub(super) fn wait_for_capacity(&self) -> Result<(), StateError> {
        let mut state = self.state.lock();
        self.changed.wait_while(&mut state, |state| {
            let bytes: usize = state.jobs.iter().map(|job| job.bytes).sum();
            state.failed.is_none() && (state.jobs.len() >= self.capacity || bytes > self.max_bytes)
        });
        state.check()
    }

    /// Appends a block. The caller has waited for capacity.
    pub(super) fn put(&self, job: Job) {
        self.state.lock().jobs.push_back(Arc::new(job));
        self.changed.notify_all();
    }

    /// Waits until this block is durable.
    pub(super) fn wait_for(&self, number: u64) -> Result<(), StateError> {
        let mut state = self.state.lock();
        self.changed
            .wait_while(&mut state, |state| state.failed.is_none() && state.durable < number);
        if state.durable >= number { Ok(()) } else { state.check() }
    }

    /// Returns the first result of `find` over the blocks that are not durable yet.
    pub(super) fn find<T>(&self, find: impl FnMut(&Arc<Job>) -> Option<T>) -> Option<T> {
        self.state.lock().jobs.iter().find_map(find)
    }

    /// Closes the queue. The writer stops after writing the remaining blocks.
    pub(super) fn close(&self) {
        self.state.lock().closed = true;
        self.changed.notify_all();
    }

    /// Waits for blocks and returns them without removing them. Returns `None` once the queue is
    /// closed and empty.
    fn next(&self) -> Option<Vec<Arc<Job>>> {
        let mut state = self.state.lock();
        self.changed.wait_while(&mut state, |state| state.jobs.is_empty() && !state.closed);
        (!state.jobs.is_empty()).then(|| state.jobs.iter().cloned().collect())
    }

    fn done(&self, jobs: &[Arc<Job>]) {
        let mut state = self.state.lock();
        state.jobs.drain(..jobs.len());
        if let Some(last) = jobs.last() {
            state.durable = last.meta.number;
        }
        self.changed.notify_all();
    }

    fn fail(&self, error: String) {
        self.state.lock().failed.get_or_insert(error);
        self.changed.notify_all();
    }

    /// Writes queued blocks until the queue is closed or a write fails. A failure is permanent.
    pub(super) fn serve(&self, mut write: impl FnMut(&[Arc<Job>]) -> Result<(), StateError>) {
        /// Fails the queue when the thread ends, so that a panic leaves no caller waiting.
        struct Fuse<'a>(&'a Queue);
        impl Drop for Fuse<'_> {
            fn drop(&mut self) {
                self.0.fail("the writing thread ended".to_owned());
            }
        }
        let _fuse = Fuse(self);
        while let Some(jobs) = self.next() {
            match write(&jobs) {
                Ok(()) => self.done(&jobs),
                Err(error) => {
                    let first = jobs.first().map(|job| job.meta.number);
                    tracing::error!(?first, %error, "the state cannot be written");
                    return self.fail(error.to_string());
                }
            }
        }
    }
}

impl State {
    fn check(&self) -> Result<(), StateError> {
        match &self.failed {
            Some(error) => Err(StateError::Failed(error.clone())),
            None => Ok(()),
        }
    }
}

/// Estimated writes per changed account: the account, its history and about two subtrie hashes.
const ENTRIES_PER_ACCOUNT: usize = 4;
/// Number of blocks between two deletions of pruned SST files.
const FREE_INTERVAL_BLOCKS: u64 = 1_024;

/// Writes blocks, one batch each, and makes them durable.
pub(super) fn write_blocks(
    disk: &Arc<Disk>,
    jobs: &[Arc<Job>],
    options: &StateOptions,
    kept_from: u64,
) -> Result<(), StateError> {
    for job in jobs {
        failpoint_blocking("state-before-write");
        let mut batch = disk.batch_for(ENTRIES_PER_ACCOUNT * job.deltas.count());
        put_state(&mut batch, job);
        put_history(&mut batch, job);
        prune(disk, &mut batch, job, options, kept_from)?;
        failpoint_blocking("state-before-commit");
        batch.commit()?;
        job.written.get_or_init(|| Arc::new(disk.view()));
    }
    failpoint_blocking("state-before-sync");
    disk.sync()?;
    failpoint_blocking("state-after-sync");
    if jobs.iter().any(|job| job.meta.number.is_multiple_of(FREE_INTERVAL_BLOCKS)) {
        disk.free_pruned()?;
    }
    Ok(())
}

/// Adds the block's state changes, code and receipts to the batch, and makes the block the head.
pub(super) fn put_state(batch: &mut Batch<'_>, job: &Job) {
    put_changes(batch, &job.before, &job.after, &job.deltas);
    for (hash, code) in &job.codes {
        batch.put(Table::Code, hash.as_slice(), code);
    }
    let number = job.meta.number.to_be_bytes();
    batch.put(Table::Receipts, &number, &job.receipts);
    batch.put(Table::Blocks, &number, put_block(&job.meta));
    batch.put(Table::Meta, HEAD, put_block(&job.meta));
}

/// Adds the accounts, slots and subtrie hashes that differ between two states to the batch.
pub(super) fn put_changes(
    batch: &mut Batch<'_>,
    before: &World,
    after: &World,
    deltas: &Pieces<AccountDelta>,
) {
    for AccountDelta { key, after: account, slots, storage_before, storage, .. } in deltas.iter() {
        match account {
            Some(account) => {
                let account = put_account(account, storage.subtrie());
                batch.put(Table::Accounts, key.as_slice(), account);
            }
            None => batch.remove(Table::Accounts, key.as_slice()),
        }
        if !slots.is_empty() {
            let keys: Vec<_> = slots.iter().map(|slot| slot.key).collect();
            changed_subtries(storage_before, storage, &keys, &mut |prefix, subtrie| {
                put(batch, Table::StorageParts, key.as_slice(), prefix, subtrie);
            });
        }
        for slot in slots {
            let key = slot_key(key, &slot.key);
            if slot.after.is_zero() {
                batch.remove(Table::Storage, &key);
            } else {
                batch.put(Table::Storage, &key, put_slot(slot.after));
            }
        }
    }
    let mut keys: Vec<_> = deltas.iter().map(|delta| delta.key).collect();
    keys.sort_unstable();
    let [before, after] = [before, after].map(World::accounts);
    changed_subtries(before, after, &keys, &mut |prefix, subtrie| {
        put(batch, Table::AccountParts, &[], prefix, subtrie);
    });
    put(batch, Table::AccountParts, &[], Prefix::ROOT, after.subtrie());
}

/// Adds the values that the block replaced to the history.
fn put_history(batch: &mut Batch<'_>, job: &Job) {
    let number = job.meta.number;
    for AccountDelta { key, before, after, slots, .. } in job.deltas.iter() {
        if before != after {
            let key = history_key(key.as_slice(), number);
            batch.put(Table::AccountHistory, &key, put_old_account(before.as_ref()));
        }
        for slot in slots {
            let key = history_key(&slot_key(key, &slot.key), number);
            batch.put(Table::StorageHistory, &key, put_slot(slot.before));
        }
    }
    let changed = ChangedKeys::from_deltas(&job.deltas).put();
    batch.put(Table::Changes, &number.to_be_bytes(), changed);
}

/// Prunes the history and receipts that the block of `job` moves out of retention, in that block's
/// batch.
fn prune(
    disk: &Arc<Disk>,
    batch: &mut Batch<'_>,
    job: &Job,
    options: &StateOptions,
    kept_from: u64,
) -> Result<(), StateError> {
    let (view, number) = (disk.view(), job.meta.number);
    let oldest = view.oldest()?;
    // The keys of this block itself are not on disk yet.
    let wanted = number.saturating_sub(options.history_blocks).min(number.saturating_sub(1));
    let new = wanted.min(kept_from).min(oldest.saturating_add(PRUNED_AT_ONCE));
    prune_receipts(&view, batch, number, job.receipts.len(), options, kept_from)?;
    if new > oldest {
        failpoint_blocking("state-before-prune");
        prune_history(&view, batch, oldest, new)?;
        failpoint_blocking("state-after-prune");
    }
    Ok(())
}

/// Removes the history that only the states of blocks `oldest..new` need.
fn prune_history(
    view: &DiskView,
    batch: &mut Batch<'_>,
    oldest: u64,
    new: u64,
) -> Result<(), StateError> {
    // The state after block `new` needs only the values that later blocks replaced.
    remove_history(view, batch, oldest + 1..=new)?;
    batch.put(Table::Meta, OLDEST, new.to_be_bytes());
    Ok(())
}

/// Removes the history entries that `blocks` wrote.
pub(super) fn remove_history(
    view: &DiskView,
    batch: &mut Batch<'_>,
    blocks: RangeInclusive<u64>,
) -> Result<(), StateError> {
    for block in blocks {
        let key = block.to_be_bytes();
        let changed = view.read(Table::Changes, &key, ChangedKeys::get)?;
        let changed = changed.ok_or_else(|| missing(Table::Changes, &key))?;
        for account in &changed.accounts {
            batch.remove(Table::AccountHistory, &history_key(account.as_slice(), block));
        }
        for (account, slot) in &changed.slots {
            batch.remove(Table::StorageHistory, &history_key(&slot_key(account, slot), block));
        }
        batch.remove(Table::Changes, &key);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::{
        sync::atomic::{AtomicU64, Ordering},
        thread,
    };

    use super::*;

    fn job(number: u64) -> Job {
        let (hash, state_root) = (B256::ZERO, B256::ZERO);
        let meta = BlockMeta { number, hash, state_root, timestamp: 0 };
        Job {
            meta,
            before: World::default(),
            after: World::default(),
            deltas: Vec::new().into(),
            codes: BTreeMap::new(),
            receipts: Bytes::new(),
            written: Written::default(),
            bytes: 100,
            _retired: Vec::new(),
        }
    }

    fn failure() -> StateError {
        StateError::Disk { doing: "write a block", cause: Arc::new(fjall::Error::Poisoned) }
    }

    #[test]
    fn a_failed_write_fails_the_queue_permanently() {
        let queue = Queue::new(2, usize::MAX, 0);
        thread::scope(|scope| {
            scope.spawn(|| {
                queue.serve(|jobs| match jobs {
                    [first, ..] if first.meta.number >= 3 => Err(failure()),
                    _ => Ok(()),
                });
            });
            for number in 1..=2 {
                queue.wait_for_capacity().unwrap();
                queue.put(job(number));
                queue.wait_for(number).unwrap();
            }
            queue.wait_for_capacity().unwrap();
            queue.put(job(3));
            // Woken by the failure, not by a block.
            let error = queue.wait_for(3).unwrap_err().to_string();
            assert!(error.contains("write a block: FjallError: Poisoned"), "{error}");
        });
        assert!(matches!(queue.wait_for_capacity(), Err(StateError::Failed(_))));
        queue.wait_for(2).unwrap();
        assert_eq!(queue.durable(), 2);
        // What was applied can still be read.
        assert!(queue.find(|job| (job.meta.number == 3).then_some(())).is_some());
    }

    #[test]
    fn a_writer_that_panics_leaves_nobody_waiting() {
        let queue = Arc::new(Queue::new(1, usize::MAX, 0));
        let served = Arc::clone(&queue);
        let writer = thread::spawn(move || served.serve(|_| panic!("on purpose")));
        queue.put(job(1));
        assert!(matches!(queue.wait_for(1), Err(StateError::Failed(_))));
        assert!(matches!(queue.wait_for_capacity(), Err(StateError::Failed(_))));
        assert!(writer.join().is_err());
    }

    #[test]
    fn a_slow_disk_applies_backpressure_by_count_and_by_bytes() {
        assert_at_most_three_wait(&Queue::new(3, usize::MAX, 0));
        assert_at_most_three_wait(&Queue::new(500, 250, 0));
    }

    fn assert_at_most_three_wait(queue: &Queue) {
        let written = AtomicU64::new(0);
        thread::scope(|scope| {
            scope.spawn(|| {
                queue.serve(|jobs| {
                    assert!(jobs.len() <= 3);
                    thread::yield_now();
                    written.fetch_add(jobs.len() as u64, Ordering::SeqCst);
                    Ok(())
                });
            });
            for number in 1..=500 {
                queue.wait_for_capacity().unwrap();
                // At most three wait, this one included.
                assert!(written.load(Ordering::SeqCst) + 3 >= number);
                queue.put(job(number));
            }
            // Closing the queue still writes the queued blocks.
            queue.close();
        });
        assert_eq!(written.load(Ordering::SeqCst), 500);
        assert_eq!(queue.durable(), 500);
    }
}
