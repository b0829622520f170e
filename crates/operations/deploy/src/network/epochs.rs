//! The length of a window, which bounds how long one proposer holds the chain, and of an epoch,
//! which bounds the time that a change of the validator set takes.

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
/// The longest default window, unless one block takes longer.
const DEFAULT_WINDOW_MS: u64 = 5_000;
const MIN_WINDOWS: u64 = 2;
const MAX_WINDOWS: u64 = 10_000;

/// Checks and returns the blocks per window and the windows per epoch.
pub(super) fn read(source: &Source, file: &File, block_time_ms: u64) -> (u32, u32) {
    const KEY: &str = "chain.windows_per_epoch";
    let rotation = file.chain.rotation_interval.unwrap_or_else(|| default_rotation(block_time_ms));
    let rotation = source.number("chain.rotation_interval", rotation, 1..=1_000_000);
    let window_ms = rotation * block_time_ms;
    let windows = file.chain.windows_per_epoch.unwrap_or_else(|| default_windows(window_ms));
    let windows = source.number(KEY, windows, MIN_WINDOWS..=MAX_WINDOWS);
    if let Some(problem) = too_slow(Duration::from_millis(windows * window_ms)) {
        source.problem(KEY, problem);
    }
    (rotation as u32, windows as u32)
}

/// Returns the default blocks per window and windows per epoch for a block time above zero.
#[must_use]
pub fn default_schedule(block_time_ms: u64) -> (u32, u32) {
    let rotation = default_rotation(block_time_ms);
    (rotation as u32, default_windows(rotation * block_time_ms) as u32)
}

fn default_rotation(block_time_ms: u64) -> u64 {
    (DEFAULT_WINDOW_MS / block_time_ms).max(1)
}

fn default_windows(window_ms: u64) -> u64 {
    (DEFAULT_EPOCH_MS / window_ms).clamp(MIN_WINDOWS, MAX_WINDOWS)
}

/// Returns the longest block time that the owner can set for an epoch of this length.
pub(super) fn max_block_time_ms(rotation: u32, windows: u32) -> u64 {
    let epoch_ms = (MAX_CHANGE_TIME / EPOCHS_PER_CHANGE).as_millis() as u64;
    epoch_ms / (u64::from(rotation) * u64::from(windows))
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
    fn by_default_a_window_lasts_five_seconds_and_an_epoch_200_minutes_at_every_block_time() {
        let schedules = [250, 1_000, 2_000].map(default_schedule);
        assert_eq!(schedules, [(20, 2_400), (5, 2_400), (2, 3_000)]);
        for block_time_ms in 50..=60_000 {
            let (rotation, windows) = default_schedule(block_time_ms);
            let (window_ms, windows) = (u64::from(rotation) * block_time_ms, u64::from(windows));
            assert!(window_ms <= block_time_ms.max(5_000), "{block_time_ms}");
            assert!((199..=200).contains(&(windows * window_ms / 60_000)), "{block_time_ms}");
        }
    }

    #[test]
    fn a_change_of_the_validator_set_may_take_twelve_hours() {
        assert_eq!(too_slow(Duration::from_secs(4 * 3_600)), None);
        let problem = too_slow(Duration::from_secs(5 * 3_600)).unwrap();
        assert!(problem.contains("takes up to 15h instead of at most 12h"), "{problem}");
    }
}
