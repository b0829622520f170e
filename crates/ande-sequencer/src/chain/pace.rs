//! Keeps a block quick enough for its round, whatever its transactions do. Otherwise every proposer would try the same
//! slow ones, for ever, and their sender would pay nothing.

use std::time::{Duration, Instant};

use ande_consensus::Turn;
use ande_pool::PooledTransaction;
use ande_primitives::{MAX_TRANSACTION_BYTES, Round};
use tracing::info;

/// The most gas of one transaction from Osaka on: a round must have time for so much, however it is used.
pub(super) const QUICK_GAS: u64 = 1 << 24;
/// Gas that hardly adds to the time of [`QUICK_GAS`].
pub(super) const LITTLE_GAS: u64 = QUICK_GAS / 16;
/// From this round on a block has only [`QUICK_GAS`] of the pool: those before may have been too slow for somebody.
const CAUTIOUS_ROUND: Round = Round(2);
/// After the first round a block goes whole to every validator. So many bytes for all of them take 1.3 s at 100 Mbit/s.
const WHOLE_BYTES: usize = 16_000_000;
/// The largest transaction with the headers of RLP.
const LEAST_BYTES: usize = MAX_TRANSACTION_BYTES + 8;
/// Of the time for a block, the part that one of [`TimelyBytes`] should take.
const AIM: f64 = 0.75;
/// These grow at least by one in so many with each block in time: its size may not be what takes the time. At most they
/// double: one quick block says little.
const GROWTH: usize = 16;

/// Bytes of transactions that this node can build a block of in time; any, until it was late. The clock ends only the
/// execution, and for transfers most of the work comes before and after that.
#[derive(Clone, Copy)]
pub(super) struct TimelyBytes(usize);

impl TimelyBytes {
    pub(super) const ANY: Self = Self(usize::MAX);

    /// Learns from a block of so many bytes, which `took` this part of its time.
    pub(super) fn note(&mut self, round: Round, bytes: usize, took: f64) {
        let fitting = (bytes as f64 * AIM / took) as usize;
        let is_late = took > 1.0;
        // A small block was late for another reason.
        if is_late && bytes > LEAST_BYTES {
            self.0 = fitting.max(LEAST_BYTES);
            info!(bytes, next_bytes = self.0, "building was slow, the next blocks are limited");
        } else if !is_late && round == Round(0) {
            // In later rounds the node is quicker, since it has finished with the block before.
            self.0 =
                fitting.clamp(self.0.saturating_add(self.0 / GROWTH), self.0.saturating_mul(2));
        }
    }
}

/// The limits of one turn.
#[derive(Clone, Copy)]
pub(super) struct Pace {
    begun: Instant,
    /// In which the block should be built.
    planned: Duration,
    /// Most gas that the transactions of the pool may ask for.
    gas: Option<u64>,
    /// Most bytes of transactions.
    pub(super) bytes: usize,
}

impl Pace {
    pub(super) fn of(turn: &Turn, deadline: Instant, timely: TimelyBytes) -> Self {
        let bytes = match turn.round {
            Round(0) => usize::MAX,
            _ => (WHOLE_BYTES / turn.start.set.committee.size().max(1)).max(LEAST_BYTES),
        };
        let begun = Instant::now();
        Self {
            begun,
            planned: deadline.saturating_duration_since(begun) / Turn::OVERTIME,
            gas: (turn.round >= CAUTIOUS_ROUND).then_some(QUICK_GAS),
            bytes: bytes.min(timely.0),
        }
    }

    /// The part of the planned time that has passed.
    pub(super) fn took(self) -> f64 {
        self.begun.elapsed().div_duration_f64(self.planned)
    }

    /// For executing from now on. The other half is for the last transaction, the state's root and an execution client.
    pub(super) fn time(self) -> Duration {
        self.planned.saturating_sub(self.begun.elapsed()) / 2
    }

    /// Tells of one transaction after the other whether there is gas for it.
    pub(super) fn gas_meter(self) -> impl FnMut(&PooledTransaction) -> bool {
        let mut left = self.gas;
        move |transaction| {
            let Some(left) = &mut left else { return true };
            left.checked_sub(transaction.gas_limit()).map(|rest| *left = rest).is_some()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FULL: usize = 2_000_000;

    /// Bytes of so many blocks with a backlog.
    fn blocks(timely: &mut TimelyBytes, count: usize, took: fn(usize) -> f64) -> Vec<usize> {
        let block = |_| {
            let bytes = timely.0.min(FULL);
            timely.note(Round(0), bytes, took(bytes));
            bytes
        };
        (0..count).map(block).collect()
    }

    #[test]
    fn blocks_follow_the_speed_of_the_node() {
        let mut timely = TimelyBytes::ANY;
        assert_eq!(blocks(&mut timely, 3, |_| 0.99), [FULL; 3]);
        let slow = blocks(&mut timely, 50, |bytes| bytes as f64 / 500_000.0);
        assert!(slow[1..].iter().all(|bytes| (370_000..540_000).contains(bytes)), "{slow:?}");
        let quick = blocks(&mut timely, 4, |bytes| bytes as f64 / 4_000_000.0);
        assert_eq!([quick[1], quick[3]], [2 * quick[0], FULL]);
    }

    #[test]
    fn a_stall_is_forgotten_also_where_every_block_takes_most_of_its_time() {
        let mut timely = TimelyBytes::ANY;
        timely.note(Round(0), LEAST_BYTES, f64::INFINITY);
        assert!(timely.0 >= FULL, "that of a small block does not count");
        timely.note(Round(0), FULL, f64::INFINITY);
        let sizes = blocks(&mut timely, 50, |_| 0.9);
        assert_eq!([sizes[0], sizes[49]], [LEAST_BYTES, FULL]);
    }

    #[test]
    fn later_rounds_only_make_blocks_smaller() {
        let mut timely = TimelyBytes::ANY;
        timely.note(Round(1), FULL, 1.5);
        timely.note(Round(1), FULL / 2, 0.1);
        assert_eq!(timely.0, FULL / 2);
    }
}
