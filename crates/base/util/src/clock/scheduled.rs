//! A setting whose value depends on the time.

use std::{fmt, sync::Arc};

use super::now_ms;

/// A setting that a schedule changes while the process runs. The schedule may grow, so callers read
/// the value each time they need it. Clones share the schedule.
pub struct Scheduled<T>(Arc<dyn Fn(u64) -> T + Send + Sync>);

impl<T: 'static> Scheduled<T> {
    /// Wraps a function from a Unix time in seconds to the value at that time.
    pub fn new(at: impl Fn(u64) -> T + Send + Sync + 'static) -> Self {
        Self(Arc::new(at))
    }

    /// Returns the value at a Unix time in milliseconds, such as a block's timestamp.
    #[must_use]
    pub fn at_ms(&self, time_ms: u64) -> T {
        self.0(time_ms / 1_000)
    }

    /// Returns the value by the local clock. Nothing that nodes must agree on may use it.
    #[must_use]
    pub fn now(&self) -> T {
        self.at_ms(now_ms())
    }

    /// Derives another setting that follows the same schedule.
    pub fn map<U: 'static>(&self, derive: impl Fn(T) -> U + Send + Sync + 'static) -> Scheduled<U> {
        let at = self.0.clone();
        Scheduled::new(move |time| derive(at(time)))
    }
}

/// A setting that never changes.
impl<T: Clone + Send + Sync + 'static> From<T> for Scheduled<T> {
    fn from(value: T) -> Self {
        Self::new(move |_| value.clone())
    }
}

impl<T> Clone for Scheduled<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

impl<T: fmt::Debug + 'static> fmt::Debug for Scheduled<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.now().fmt(f)
    }
}
