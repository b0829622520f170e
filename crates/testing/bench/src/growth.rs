//! Whether a figure stays what it is under steady load.

use std::fmt;

use serde::Serialize;

/// Growth that is still called flat, percent.
const FLAT_PERCENT: f64 = 5.0;

/// By how many percent the mean of the last third is above that of the middle one. The first third fills caches.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(crate) struct Growth(f64);

impl Growth {
    /// None with less than three samples.
    pub(crate) fn from_samples(samples: &[u64]) -> Option<Self> {
        let third = Some(samples.len() / 3).filter(|third| *third > 0)?;
        let mut sums = samples.rchunks(third).map(|third| third.iter().sum::<u64>() as f64);
        let (last, middle) = (sums.next()?, sums.next()?);
        Some(Self((last / middle - 1.0) * 100.0))
    }
}

impl fmt::Display for Growth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verdict = if self.0 <= FLAT_PERCENT { "flat" } else { "NOT flat" };
        write!(f, "{verdict}: {:+.1} % from the middle third to the last one", self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_growth_after_the_first_third_counts() {
        assert_eq!(Growth::from_samples(&[1, 2]), None);
        assert_eq!(Growth::from_samples(&[10, 100, 100]), Some(Growth(0.0)));
        assert_eq!(Growth::from_samples(&[10, 50, 100, 100, 150, 150]), Some(Growth(50.0)));
        // What does not divide by three belongs to the start.
        assert_eq!(Growth::from_samples(&[1, 10, 100, 100]), Some(Growth(0.0)));
    }
}
