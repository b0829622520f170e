//! Applies a proposer's [`TimeLimit`] while a block is built. Validation never reads a clock.

use std::time::Instant;

use alloy_consensus::Transaction as _;
use alloy_eips::eip7825::MAX_TX_GAS_LIMIT_OSAKA;
use alloy_rlp::Encodable as _;

use super::{
    block::{Progress, Step},
    processor::MAX_LOG_BYTES,
    senders::RecoveredTx,
};
use crate::TimeLimit;

/// The bytes of logs that only reserved transactions may use. No transaction can follow
/// [`MAX_LOG_BYTES`], so logs could otherwise crowd out the reserve.
const RESERVED_LOG_BYTES: usize = MAX_LOG_BYTES / 8;
/// The least gas for a byte of logs, rounded down. An empty log counts 80 bytes and costs 375 gas.
const GAS_PER_LOG_BYTE: u64 = 4;

/// Decides which transactions of a new block still start.
pub(super) struct BuildTimer<'a> {
    limit: &'a TimeLimit,
    begun: Instant,
    reserve_begun: Option<Instant>,
    /// When the running transaction started, if it is a listed one.
    listed_since: Option<Instant>,
}

impl<'a> BuildTimer<'a> {
    pub(super) fn start(limit: &'a TimeLimit) -> Self {
        Self { limit, begun: Instant::now(), reserve_begun: None, listed_since: None }
    }

    /// Returns the decision for the next transaction.
    pub(super) fn step(&mut self, next: &RecoveredTx, so_far: Progress) -> Step {
        let Some(listed) = &self.limit.listed else { return self.in_time(next, so_far.logged) };
        // The gas of the quota is too little to reach the limit on logs.
        let is_below_quota = so_far.gas < listed.gas && so_far.bytes < listed.bytes;
        // Listed transactions must not use up the reserve, or slow ones could crowd out the others again.
        if let (Some(since), Some(begun)) = (self.listed_since.take(), &mut self.reserve_begun) {
            *begun += since.elapsed();
        }
        if is_below_quota && listed.hashes.contains(&next.hash) {
            self.listed_since = Some(Instant::now());
            return Step::Run;
        }
        match self.in_time(next, so_far.logged) {
            Step::Stop if is_below_quota => Step::Skip,
            Step::Run if so_far.bytes + next.raw.length() > listed.max_bytes => Step::Skip,
            step => step,
        }
    }

    /// Decides by the time and by the `logged` bytes of logs.
    fn in_time(&mut self, next: &RecoveredTx, logged: usize) -> Step {
        let TimeLimit { time, reserve, reserved, .. } = self.limit;
        let is_reserved = reserved.contains(&next.hash);
        // An operator who admits larger transactions trusts their senders. With its whole gas limit,
        // such a transaction would begin the reserve in every block, and never run.
        let gas = next.tx.gas_limit().min(MAX_TX_GAS_LIMIT_OSAKA);
        let most_logged = logged as u64 + gas / GAS_PER_LOG_BYTE;
        let endangers_reserve = !reserved.is_empty()
            && !is_reserved
            && most_logged > (MAX_LOG_BYTES - RESERVED_LOG_BYTES) as u64;
        if endangers_reserve || self.begun.elapsed() >= *time {
            self.reserve_begun.get_or_insert_with(Instant::now);
        }
        match self.reserve_begun {
            _ if logged >= MAX_LOG_BYTES => Step::Stop,
            None => Step::Run,
            Some(begun) if begun.elapsed() >= *reserve => Step::Stop,
            Some(_) if is_reserved => Step::Run,
            Some(_) => Step::Skip,
        }
    }
}
