//! Estimates how much a running total grows per day.

/// The interval between two kept samples, and the shortest span that gives a rate, in seconds.
const SAMPLE_INTERVAL: u64 = 3_600;
const DAY: u64 = 86_400;

/// Hourly samples of a total during the last day, as Unix time and wei, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct DailyRate(pub(super) Vec<(u64, i128)>);

impl DailyRate {
    /// Records the total at a time. Returns its growth per day since the oldest sample, or zero if
    /// it has fallen. Returns `None` while the samples span less than an hour.
    pub(super) fn record(&mut self, now: u64, total: i128) -> Option<u128> {
        // Samples from the future remain after a reorg, or after the clock went back.
        self.0.retain(|(time, _)| *time <= now && now - time <= DAY + SAMPLE_INTERVAL);
        if self.0.last().is_none_or(|(time, _)| now - time >= SAMPLE_INTERVAL) {
            self.0.push((now, total));
        }
        let (since, first) = *self.0.first().filter(|(time, _)| now - time >= SAMPLE_INTERVAL)?;
        let growth = total.saturating_sub(first).max(0).unsigned_abs();
        Some(growth.saturating_mul(DAY.into()) / u128::from(now - since))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: u64 = 3_600;

    #[test]
    fn the_rate_is_unknown_for_an_hour_and_after_a_long_gap() {
        let mut rate = DailyRate::default();
        assert_eq!((rate.record(0, 5), rate.record(HOUR - 1, 9)), (None, None));
        assert_eq!(rate.record(HOUR, 15), Some(240));
        assert_eq!(rate.record(2 * HOUR, -7), Some(0));
        assert_eq!(rate.record(9 * DAY, 99), None);
        assert_eq!(rate.record(DAY, 50), None, "the clock went back");
    }

    #[test]
    fn a_peak_leaves_the_rate_after_a_day() {
        let mut rate = DailyRate::default();
        rate.record(0, 0);
        let rates: Vec<_> =
            (1..=48).map(|hour| rate.record(hour * HOUR, 1_000 + i128::from(hour))).collect();
        assert_eq!((rates[23], rates[25], rate.0.len()), (Some(1_024), Some(24), 26));
    }
}
