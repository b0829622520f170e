//! Keeps a block quick enough for its round, whatever its transactions do. Otherwise every proposer would try the same
//! slow ones, for ever, and their sender would pay nothing.

use std::time::{Duration, Instant};

use ande_consensus::Turn;
use ande_pool::PooledTransaction;
use ande_primitives::{MAX_TRANSACTION_BYTES, Round};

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

/// The limits of one turn.
#[derive(Clone, Copy)]
pub(super) struct Pace {
    deadline: Instant,
    /// Most gas that the transactions of the pool may ask for.
    gas: Option<u64>,
    /// Most bytes of transactions.
    pub(super) bytes: usize,
}

impl Pace {
    pub(super) fn of(turn: &Turn, deadline: Instant) -> Self {
        let bytes = match turn.round {
            Round(0) => usize::MAX,
            _ => (WHOLE_BYTES / turn.start.set.committee.size().max(1)).max(LEAST_BYTES),
        };
        Self { deadline, gas: (turn.round >= CAUTIOUS_ROUND).then_some(QUICK_GAS), bytes }
    }

    /// For executing from now on. The other half is for the last transaction, the state's root and an execution client.
    pub(super) fn time(self) -> Duration {
        self.deadline.saturating_duration_since(Instant::now()) / 2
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
