//! A rate with room for bursts.

use std::time::Instant;

/// Grants a number of tokens per second on average, and up to a burst at once.
#[derive(Clone, Copy, Debug)]
pub struct TokenBucket {
    per_second: f64,
    burst: f64,
    tokens: f64,
    filled: Instant,
}

impl TokenBucket {
    /// A full bucket. It holds at least one token.
    #[must_use]
    pub fn new(per_second: u32, burst: u32, now: Instant) -> Self {
        let burst = f64::from(burst.max(1));
        Self { per_second: f64::from(per_second), burst, tokens: burst, filled: now }
    }

    /// Takes over the rate and the burst of another bucket, and keeps its own tokens.
    pub const fn follow(&mut self, other: Self) -> &mut Self {
        (self.per_second, self.burst) = (other.per_second, other.burst);
        self
    }

    /// Tokens there are now; below zero after a charge of more than there were.
    pub fn available(&mut self, now: Instant) -> f64 {
        let elapsed = now.saturating_duration_since(self.filled).as_secs_f64();
        self.tokens = (self.tokens + elapsed * self.per_second).min(self.burst);
        self.filled = self.filled.max(now);
        self.tokens
    }

    /// Whether it is as full as it gets, so that a new one would do as well.
    pub fn is_full(&mut self, now: Instant) -> bool {
        self.available(now) >= self.burst
    }

    /// Takes one token if there is one.
    pub fn take(&mut self, now: Instant) -> bool {
        let granted = self.available(now) >= 1.0;
        if granted {
            self.charge(1.0);
        }
        granted
    }

    /// Takes tokens for what was done already, also those that are not there yet.
    pub fn charge(&mut self, tokens: f64) {
        self.tokens -= tokens;
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn allows_a_burst_and_then_the_rate() {
        let start = Instant::now();
        let mut bucket = TokenBucket::new(10, 3, start);
        assert_eq!((0..5).filter(|_| bucket.take(start)).count(), 3);
        let later = start + Duration::from_millis(150);
        assert_eq!((0..5).filter(|_| bucket.take(later)).count(), 1);
        assert!(!bucket.take(start), "a clock that goes back grants nothing");
        assert_eq!((0..9).filter(|_| bucket.take(start + Duration::from_secs(60))).count(), 3);
    }

    #[test]
    fn a_debt_is_paid_before_anything_is_granted() {
        let start = Instant::now();
        let mut bucket = TokenBucket::new(10, 10, start);
        bucket.charge(20.0);
        let half = start + Duration::from_secs(1);
        assert!(!bucket.take(half));
        assert!(bucket.take(half + Duration::from_millis(101)));
        assert!(!bucket.is_full(half + Duration::from_secs(1)));
        assert!(bucket.is_full(half + Duration::from_secs(3)));
    }
}
