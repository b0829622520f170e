//! Keeps a block quick enough for its round, whatever its transactions do. Otherwise every proposer would try the same
//! slow ones, for ever, and their sender would pay nothing.

use std::time::{Duration, Instant};

use alloy_primitives::{B256, map::B256Set};
use ande_consensus_api::Turn;
use ande_execution::{Listed, TimeLimit};
use ande_primitives::{Height, MAX_TRANSACTION_BYTES, Round};
use ande_txpool::PooledTransaction;
use tracing::info;

use super::sole_budget::SoleBudget;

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

/// Bytes of transactions that this node can build a block of in time; any, until a block was late. The clock ends only
/// the execution, and for transfers most of the work comes before and after that.
pub(super) struct TimelyBytes {
    limit: usize,
    /// The height, round and size of the last proposed block that reached validation.
    proposed: Option<(Height, Round, usize)>,
}

impl TimelyBytes {
    pub(super) const ANY: Self = Self { limit: usize::MAX, proposed: None };

    /// Notes the block of another proposer.
    pub(super) const fn note_proposed(&mut self, height: Height, round: Round, bytes: usize) {
        self.proposed = Some((height, round, bytes));
    }

    /// Learns from a large block that lost an earlier round of this height. Otherwise one proposer after the other would
    /// lose its round and its window with as large a block.
    pub(super) fn begin_turn(&mut self, height: Height, round: Round) {
        if let Some((its_height, its_round, bytes)) = self.proposed.take()
            && its_height == height
            && its_round < round
            && bytes > LEAST_BYTES
        {
            self.limit = (bytes / 2).clamp(LEAST_BYTES, self.limit);
            info!(
                bytes,
                next_bytes = self.limit,
                "a block was not certified in its round; limiting the size of the next blocks"
            );
        }
    }

    /// Learns from a block of so many bytes, which `took` this part of its time.
    pub(super) fn note(&mut self, round: Round, bytes: usize, took: f64) {
        let fitting = (bytes as f64 * AIM / took) as usize;
        let is_late = took > 1.0;
        // A small block was late for another reason.
        if is_late && bytes > LEAST_BYTES {
            self.limit = fitting.max(LEAST_BYTES);
            info!(
                bytes,
                next_bytes = self.limit,
                "block building was slow; limiting the size of the next blocks"
            );
        } else if !is_late && round == Round(0) {
            // In later rounds the node is quicker, since it has finished with the block before.
            self.limit = fitting.clamp(
                self.limit.saturating_add(self.limit / GROWTH),
                self.limit.saturating_mul(2),
            );
        }
    }
}

/// The limits of one turn.
#[derive(Clone, Copy)]
pub(super) struct Pace {
    begun: Instant,
    /// In which the block should be built.
    planned: Duration,
    /// The time that a sole validator may execute; zero among several validators.
    sole_execution: Duration,
    /// Limits the execution time, unless `sole_execution` allows more.
    max_execution: Duration,
    /// Most gas that the transactions of the pool may ask for.
    gas: Option<u64>,
    /// Most bytes of transactions.
    pub(super) bytes: usize,
    /// The compute gas of the block's [`reserve`](super::reserve), if it has one.
    pub(super) reserve_gas: Option<u64>,
    /// A transaction above the size of the reserve that has proved quick for this block.
    pub(super) quick: Option<B256>,
}

impl Pace {
    pub(super) fn new(turn: &Turn, deadline: Instant, timely: &TimelyBytes) -> Self {
        let bytes = match turn.round {
            Round(0) => usize::MAX,
            _ => (WHOLE_BYTES / turn.start.set.committee.size().max(1)).max(LEAST_BYTES),
        };
        let begun = Instant::now();
        Self {
            begun,
            planned: deadline.saturating_duration_since(begun) / Turn::OVERTIME,
            sole_execution: Duration::ZERO,
            max_execution: Duration::MAX,
            gas: (turn.round >= CAUTIOUS_ROUND).then_some(QUICK_GAS),
            bytes: bytes.min(timely.limit),
            reserve_gas: None,
            quick: None,
        }
    }

    /// Extends the limits to the block time, for the first round of a sole validator. A quarter of
    /// the time until the deadline stays in reserve.
    pub(super) fn of_sole_validator(self, budget: &mut SoleBudget) -> Self {
        let latest = self.planned * Turn::OVERTIME * 3 / 4;
        // A block that takes exactly the block time must not count as late.
        let planned = (budget.block_time() * 9 / 8).clamp(self.planned, latest);
        Self { planned, sole_execution: budget.begin(self.begun).min(planned * 8 / 9), ..self }
    }

    /// Limits the execution to the block time, for a block without forced transactions. The propose
    /// timeout must be long enough for slow forced transactions, and with short blocks it would let
    /// a backlog stretch every block to several block times.
    pub(super) fn without_forced(self, block_time: Duration) -> Self {
        let is_sole = !self.sole_execution.is_zero();
        Self { max_execution: if is_sole { block_time / 2 } else { block_time }, ..self }
    }

    /// Limits the bytes of transactions.
    pub(super) fn within(self, bytes: usize) -> Self {
        Self { bytes: self.bytes.min(bytes), ..self }
    }

    /// Gives the block a reserve of this compute gas, or none.
    pub(super) const fn with_reserve(self, reserve_gas: Option<u64>) -> Self {
        Self { reserve_gas, ..self }
    }

    /// Admits a large transaction to the reserve.
    pub(super) const fn with_quick(self, hash: B256) -> Self {
        Self { quick: Some(hash), ..self }
    }

    /// Returns the duration of a reserve: a quarter of the execution time that the timeout allows.
    pub(super) fn reserve_time(self) -> Duration {
        self.planned / 8
    }

    /// Returns the executor's limit from now on.
    pub(super) fn limit(self, reserved: &B256Set, listed: Option<Listed>) -> TimeLimit {
        TimeLimit { time: self.time(), reserve: self.reserve(), reserved: reserved.clone(), listed }
    }

    fn reserve(self) -> Duration {
        self.reserve_gas.map_or(Duration::ZERO, |_| self.reserve_time())
    }

    /// The part of the planned time that has passed.
    pub(super) fn took(self) -> f64 {
        self.begun.elapsed().div_duration_f64(self.planned)
    }

    /// For executing from now on. The other half is for the last transaction, the state's root and an execution client.
    pub(super) fn time(self) -> Duration {
        let elapsed = self.begun.elapsed();
        let half = (self.planned.saturating_sub(elapsed) / 2).saturating_sub(self.reserve());
        half.min(self.max_execution).max(self.sole_execution.saturating_sub(elapsed))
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
            let bytes = timely.limit.min(FULL);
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
        assert!(timely.limit >= FULL, "that of a small block does not count");
        timely.note(Round(0), FULL, f64::INFINITY);
        let sizes = blocks(&mut timely, 50, |_| 0.9);
        assert_eq!([sizes[0], sizes[49]], [LEAST_BYTES, FULL]);
    }

    #[test]
    fn only_a_large_block_of_an_earlier_round_halves_the_next() {
        let after = |height, round, bytes| {
            let mut timely = TimelyBytes { limit: FULL, proposed: None };
            timely.note_proposed(Height(height), Round(round), bytes);
            timely.begin_turn(Height(7), Round(1));
            timely.limit
        };
        assert_eq!([after(7, 0, FULL), after(7, 0, LEAST_BYTES + 1)], [FULL / 2, LEAST_BYTES]);
        let others =
            [after(6, 0, FULL), after(7, 2, FULL), after(7, 0, LEAST_BYTES), after(7, 0, 4 * FULL)];
        assert_eq!(others, [FULL; 4]);
    }

    /// A turn that begins in the future, so that no time has elapsed.
    fn pace(until_deadline_ms: u64) -> Pace {
        Pace {
            begun: Instant::now() + Duration::from_secs(3_600),
            planned: Duration::from_millis(until_deadline_ms) / Turn::OVERTIME,
            sole_execution: Duration::ZERO,
            max_execution: Duration::MAX,
            gas: None,
            bytes: FULL,
            reserve_gas: None,
            quick: None,
        }
    }

    #[test]
    fn execution_takes_at_most_the_block_time_and_a_sole_validator_uses_all_of_it() {
        let execution_ms = |block_ms, until_deadline_ms| {
            let (block_time, shared) = (Duration::from_millis(block_ms), pace(until_deadline_ms));
            let sole = shared.of_sole_validator(&mut SoleBudget::new(block_time.into()));
            [shared, sole].map(|pace| pace.without_forced(block_time).time().as_millis())
        };
        assert_eq!(execution_ms(200, 400), [100, 200]);
        assert_eq!(execution_ms(1_000, 1_600), [400, 1_000]);
        assert_eq!(execution_ms(200, 2_400), [200, 200]);
        assert_eq!(execution_ms(2_000, 900), [225, 600], "the deadline comes first");
    }

    #[test]
    fn the_reserve_takes_its_time_from_the_share_of_the_timeout() {
        let millis = |block_ms, until_deadline_ms| {
            let pace = pace(until_deadline_ms).without_forced(Duration::from_millis(block_ms));
            let limit = pace.with_reserve(Some(LITTLE_GAS)).limit(&B256Set::default(), None);
            [limit.time, limit.reserve].map(|time| time.as_millis())
        };
        assert_eq!([millis(2_000, 3_200), millis(200, 2_400)], [[600, 200], [200, 150]]);
    }

    #[test]
    fn forced_transactions_get_their_share_of_the_timeout_whatever_the_block_time() {
        let sole =
            pace(2_400).of_sole_validator(&mut SoleBudget::new(Duration::from_millis(200).into()));
        assert_eq!([pace(2_400), sole].map(|pace| pace.time().as_millis()), [600, 600]);
    }

    #[test]
    fn later_rounds_only_make_blocks_smaller() {
        let mut timely = TimelyBytes::ANY;
        timely.note(Round(1), FULL, 1.5);
        timely.note(Round(1), FULL / 2, 0.1);
        assert_eq!(timely.limit, FULL / 2);
    }
}
