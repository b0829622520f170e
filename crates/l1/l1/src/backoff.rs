//! Exponential backoff for requests that a provider rate limits.

use std::time::Duration;

const INITIAL_DELAY: Duration = Duration::from_millis(500);
const MAX_DELAY: Duration = Duration::from_secs(8);
/// The total delay after which a command's request fails.
pub(crate) const LONG_WAIT: Duration = Duration::from_mins(3);
/// The same for a node or a check, which must report an endpoint whose quota is used up. This is
/// enough for a limit per second.
pub(crate) const SHORT_WAIT: Duration = Duration::from_secs(5);

/// The delays between consecutive requests that were rate limited.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Backoff {
    waited: Duration,
    limit: Duration,
}

impl Backoff {
    /// Creates a backoff that gives up once its delays add up to `limit`.
    pub(crate) const fn within(limit: Duration) -> Self {
        Self { waited: Duration::ZERO, limit }
    }

    /// Returns the delay before the next request, or `None` to give up. `retry_after` is the delay
    /// that the server asks for.
    pub(crate) fn next_delay(&mut self, retry_after: Duration) -> Option<Duration> {
        let left = self.limit.checked_sub(self.waited).filter(|left| !left.is_zero())?;
        let delay = self.waited.clamp(INITIAL_DELAY, MAX_DELAY).max(retry_after).min(left);
        self.waited += delay;
        Some(delay)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_grow_honor_the_server_and_end() {
        let mut backoff = Backoff::within(LONG_WAIT);
        let delays: Vec<_> = std::iter::from_fn(|| backoff.next_delay(Duration::ZERO)).collect();
        assert_eq!((delays[0], delays[9]), (INITIAL_DELAY, MAX_DELAY));
        assert_eq!(delays.iter().sum::<Duration>(), LONG_WAIT);
        let first = |retry_after| Backoff::within(LONG_WAIT).next_delay(retry_after);
        assert_eq!(first(Duration::from_secs(30)), Some(Duration::from_secs(30)));
        assert_eq!(first(Duration::MAX), Some(LONG_WAIT));
    }
}
