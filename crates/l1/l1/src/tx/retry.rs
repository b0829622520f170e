//! Exponential backoff for a task that sends L1 transactions.

use std::{
    fmt::Display,
    time::{Duration, Instant},
};

use tracing::warn;

const MIN_PAUSE: Duration = Duration::from_millis(500);
const MAX_PAUSE: Duration = Duration::from_secs(20);

/// Pauses a task after a failure, for a time that doubles with each further failure.
#[derive(Debug, Default)]
pub struct RetryPause {
    failures: u32,
    until: Option<Instant>,
}

impl RetryPause {
    /// Whether the task must still wait.
    #[must_use]
    pub fn is_on(&self) -> bool {
        self.until.is_some_and(|until| Instant::now() < until)
    }

    /// The number of consecutive failures.
    #[must_use]
    pub const fn failures(&self) -> u32 {
        self.failures
    }

    /// Records an attempt, and returns whether it did anything. Logs a failure with `message`.
    ///
    /// # Errors
    /// The attempt's error, if it is fatal.
    pub fn record<E: Display>(
        &mut self,
        attempt: Result<bool, E>,
        is_fatal: fn(&E) -> bool,
        message: &'static str,
    ) -> Result<bool, E> {
        match attempt {
            Ok(done) => {
                // Another validator may have done the task meanwhile.
                if done || self.until.is_some_and(|until| until.elapsed() > MAX_PAUSE) {
                    *self = Self::default();
                }
                Ok(done)
            }
            Err(error) if is_fatal(&error) => Err(error),
            Err(error) => {
                self.failures = self.failures.saturating_add(1);
                let pause = MIN_PAUSE.saturating_mul(1 << self.failures.min(10)).min(MAX_PAUSE);
                self.until = Some(Instant::now() + pause);
                warn!(%error, pause_ms = pause.as_millis(), "{message}");
                Ok(false)
            }
        }
    }
}
