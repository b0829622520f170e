//! How long the leader leads: a window of the schedule as times.

use ande_primitives::{Height, ScheduleMode, ScheduleRules};
use ande_util::clock::now_ms;

use super::millis::millis;
use crate::context::Context;

/// The blocks of one window. It ends after a number of them, so only its beginning is certain. Times are
/// in milliseconds, points in time since the Unix epoch.
pub(super) struct Turn {
    /// Blocks that are still to come.
    pub(super) blocks: u64,
    /// How long they take.
    pub(super) left_ms: u64,
    /// How long all of the window take.
    pub(super) length_ms: u64,
    /// When the window before had all of its blocks; none when the last of them is not kept here.
    pub(super) start_ms: Option<u64>,
    /// When this one has them; later where there is little to order.
    pub(super) end_ms: u64,
}

impl Turn {
    /// The window of the next block; none where the lead does not end. `latest_ms` is the time of the
    /// latest block.
    pub(super) async fn current(
        context: &Context,
        rules: ScheduleRules,
        next: Height,
        latest_ms: Option<u64>,
    ) -> Option<Self> {
        let interval = rules.rotation_interval();
        if interval == ScheduleRules::ONE_WINDOW || rules.mode() == ScheduleMode::Standing {
            return None;
        }
        let block_ms = millis(context.services.info.block_time.now());
        let first = rules.window_start(rules.window_of(next));
        let blocks = (first.0 + u64::from(interval)).saturating_sub(next.0);
        // The first window has none before it: it begins with block 1.
        let before = Height(first.0.saturating_sub(1).max(1));
        let before = context.services.store.commit_at(before).await.ok().flatten();
        Some(Self {
            blocks,
            left_ms: blocks.saturating_mul(block_ms),
            length_ms: u64::from(interval).saturating_mul(block_ms),
            start_ms: before.map(|commit| commit.block.header.timestamp_ms),
            end_ms: end_ms(now_ms(), latest_ms, block_ms, blocks),
        })
    }
}

/// When so many blocks can have been made: each takes its time after the one before, and none is made in
/// the past.
fn end_ms(now_ms: u64, latest_ms: Option<u64>, block_ms: u64, blocks: u64) -> u64 {
    let next_ms = latest_ms.map_or(now_ms, |latest| now_ms.max(latest.saturating_add(block_ms)));
    next_ms.saturating_add(blocks.saturating_sub(1).saturating_mul(block_ms))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_turn_ends_with_its_last_block() {
        for (now, latest, blocks, end) in [
            (10_500, Some(10_000), 5, 20_000),
            (11_900, Some(10_000), 5, 20_000),
            (12_000, Some(12_000), 4, 20_000),
            (18_500, Some(18_000), 1, 20_000),
            // Nothing was to order for a while: the next block may come at once.
            (17_000, Some(10_000), 5, 25_000),
            (10_000, None, 5, 18_000),
        ] {
            assert_eq!(end_ms(now, latest, 2_000, blocks), end, "{now} {latest:?} {blocks}");
        }
    }
}
