//! When the end of the bridge threatens new transactions. The end pays the balances of the exit
//! block, and so undoes every later payment.

use crate::BridgeView;

const DAY: u64 = 86_400;
/// Age of the newest ready record from which nodes reject transactions. Every repair takes less.
const OVERDUE_AFTER: u64 = 21 * DAY;
/// How much older than the withdrawal delay the newest ready record can be on a healthy chain. An
/// idle chain records daily, a record counts from the one before it, and a day is to spare.
const HEALTHY_LAG: u64 = 3 * DAY;

/// Why a new transaction may not outlast the bridge. The messages are public.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BridgeStall {
    /// Records have stopped for longer than a repair takes.
    #[error(
        "the bridge's newest ready record is {days} days old, and if the bridge ends, it undoes \
         every payment after block {exit_block}"
    )]
    Overdue {
        /// Age of the newest ready record.
        days: u64,
        /// The block whose balances the end would pay.
        exit_block: u64,
    },
    /// The bridge has ended.
    #[error("the bridge has ended, and pays only the balances of block {exit_block}")]
    Ended {
        /// The block whose balances the bridge pays.
        exit_block: u64,
    },
}

impl BridgeView {
    /// The block whose balances the bridge pays if it ends at the L1 time `now`, or has ended: that
    /// of the newest ready record, or else 0. Returns `None` for a bridge that cannot end.
    #[must_use]
    pub fn exit_block(&self, now: u64) -> Option<u64> {
        self.guard.as_ref().filter(|_| !self.moved)?;
        if self.records.is_empty() && self.error.is_some() {
            return None;
        }
        Some(self.records.iter().find(|record| record.readyAt <= now).map_or(0, |it| it.height))
    }

    /// Seconds that have passed of the time after which anyone can end the bridge. Returns `None`
    /// for a bridge that is unused, is closed or cannot end.
    #[must_use]
    pub fn record_age(&self, now: u64) -> Option<u64> {
        let guard = self.guard.as_ref().filter(|it| it.ends_at != 0 && !self.is_closed())?;
        Some(now.saturating_sub(guard.ends_at.saturating_sub(self.capabilities.ends_after())))
    }

    /// Whether the newest ready record is older than it gets on a healthy chain.
    #[must_use]
    pub fn is_late(&self, now: u64) -> bool {
        self.record_age(now).is_some_and(|age| age > self.delay.saturating_add(HEALTHY_LAG))
    }

    /// Returns why nodes reject transactions at the L1 time `now`, if they do.
    #[must_use]
    pub fn stall(&self, now: u64) -> Option<BridgeStall> {
        let exit_block = self.exit_block(now)?;
        if self.is_closed() {
            return Some(BridgeStall::Ended { exit_block });
        }
        let age = self.record_age(now).filter(|age| *age > OVERDUE_AFTER)?;
        Some(BridgeStall::Overdue { days: age / DAY, exit_block })
    }
}

#[cfg(test)]
mod tests {
    use alloy::sol_types::SolCall as _;
    use ande_contracts::{
        AndeBridge::{Record, verifierCall},
        AndeBridgeProxy,
    };

    use super::*;
    use crate::{BridgeCapabilities, BridgeGuard, LimitedBridge::successorCall};

    const START: u64 = 1_000 * DAY;

    /// A bridge whose ready record, of block 70, counts from `START`. That of block 80 is not ready.
    fn bridge(code: &[u8], days_to_end: u64) -> BridgeView {
        let record = |height, ready_at| Record { height, readyAt: ready_at, ..Record::default() };
        let guard = BridgeGuard { ends_at: START + days_to_end * DAY, ..BridgeGuard::default() };
        BridgeView {
            capabilities: BridgeCapabilities::from_code(code),
            delay: DAY,
            records: vec![record(80, u64::MAX), record(70, START)],
            guard: Some(guard),
            ..BridgeView::default()
        }
    }

    fn current() -> BridgeView {
        bridge(&AndeBridgeProxy::DEPLOYED_BYTECODE, 90)
    }

    #[test]
    fn every_bridge_that_can_end_stalls_after_21_days() {
        let limited = [&[0x63][..], &successorCall::SELECTOR, &[0x63], &verifierCall::SELECTOR];
        for bridge in [current(), bridge(&limited.concat(), 30)] {
            assert_eq!(bridge.stall(START + 21 * DAY), None);
            let overdue = BridgeStall::Overdue { days: 21, exit_block: 70 };
            assert_eq!(bridge.stall(START + 21 * DAY + 1), Some(overdue));
            assert!(!bridge.is_late(START + 4 * DAY) && bridge.is_late(START + 4 * DAY + 1));
        }
    }

    #[test]
    fn an_ended_bridge_stalls_and_one_that_cannot_end_never_does() {
        let ended = Some(BridgeGuard { ended: true, ..BridgeGuard::default() });
        let ended = BridgeView { guard: ended, ..current() };
        assert_eq!(ended.stall(START), Some(BridgeStall::Ended { exit_block: 70 }));
        let unused = BridgeView { guard: Some(BridgeGuard::default()), ..current() };
        let without_exit = BridgeView { guard: None, ..current() };
        for bridge in [unused, without_exit, BridgeView { moved: true, ..current() }] {
            assert_eq!(bridge.stall(START + 100 * DAY), None);
        }
    }
}
