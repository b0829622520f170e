//! The length of an epoch, which bounds the time that a change of the validator set takes.

use std::time::Duration;

use humantime::format_duration;

use super::{file::File, source::Source};

/// A change that just misses a freeze waits for the rest of that epoch and for two more.
const EPOCHS_PER_CHANGE: u32 = 3;
/// A registration, an exit or a key rotation takes effect within this time.
const MAX_CHANGE_TIME: Duration = Duration::from_secs(12 * 3_600);
/// The longest default epoch, which leaves a change two hours of margin. Shorter epochs would
/// shorten the L1 outage that the chain survives, which is one to two epochs.
const DEFAULT_EPOCH_MS: u64 = 200 * 60_000;
const DEFAULT_WINDOWS: u64 = 60;
const MIN_WINDOWS: u64 = 2;

/// Checks and returns the blocks per window and the windows per epoch.
pub(super) fn read(source: &Source, file: &File, block_time_ms: u64) -> (u32, u32) {
    const KEY: &str = "chain.windows_per_epoch";
    let rotation = file.chain.rotation_interval.unwrap_or(100);
    let rotation = source.number("chain.rotation_interval", rotation, 1..=1_000_000);
    let window_ms = rotation * block_time_ms;
    let windows = file.chain.windows_per_epoch.unwrap_or_else(|| default_windows(window_ms));
    let windows = source.number(KEY, windows, MIN_WINDOWS..=10_000);
    if let Some(problem) = too_slow(Duration::from_millis(windows * window_ms)) {
        source.problem(KEY, problem);
    }
    (rotation as u32, windows as u32)
}

fn default_windows(window_ms: u64) -> u64 {
    (DEFAULT_EPOCH_MS / window_ms).clamp(MIN_WINDOWS, DEFAULT_WINDOWS)
}

fn too_slow(epoch: Duration) -> Option<String> {
    let change = epoch * EPOCHS_PER_CHANGE;
    (change > MAX_CHANGE_TIME).then(|| {
        format!(
            "is too high: an epoch lasts {}, so a change of the validator set takes up to {} instead \
             of at most {}; lower it, chain.rotation_interval or chain.block_time_ms",
            format_duration(epoch),
            format_duration(change),
            format_duration(MAX_CHANGE_TIME)
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_keeps_a_change_within_twelve_hours_at_every_block_time() {
        assert_eq!(
            [200, 2_000, 4_000, 60_000].map(|ms| default_windows(100 * ms)),
            [60, 60, 30, 2]
        );
        for window_ms in (50..=60_000).map(|block_time_ms| 100 * block_time_ms) {
            assert!(default_windows(window_ms) * window_ms <= DEFAULT_EPOCH_MS);
        }
        assert_eq!(too_slow(Duration::from_secs(4 * 3_600)), None);
        let problem = too_slow(Duration::from_secs(5 * 3_600)).unwrap();
        assert!(problem.contains("takes up to 15h instead of at most 12h"), "{problem}");
    }
}
