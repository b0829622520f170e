//! How long a connection waits for the headers of its next request.
//!
//! The HTTP library has one limit for it and starts it when the last answer is out. A client that
//! keeps its connection for later would find it closed after seconds, now and then just while it
//! sends, and such a request fails.

use std::{
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    task::{Context, Poll},
    time::{Duration, Instant},
};

use hyper::rt::{Sleep, Timer};

/// Longest time without a request; clients give up unused connections after 90 seconds or less.
pub(crate) const IDLE_TIMEOUT: Duration = Duration::from_secs(120);

/// How often something came over a connection.
#[derive(Clone, Debug, Default)]
pub(crate) struct Arrivals(Arc<AtomicU64>);

impl Arrivals {
    pub(crate) fn note(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    fn count(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// Gives headers the time that the library asks for from their first byte on, and a connection
/// longer until then.
pub(crate) struct HeaderTimer {
    arrivals: Arrivals,
    /// Longest time before the first byte of a request.
    idle: Duration,
}

impl HeaderTimer {
    pub(crate) const fn new(arrivals: Arrivals, idle: Duration) -> Self {
        Self { arrivals, idle }
    }
}

impl Timer for HeaderTimer {
    fn sleep(&self, duration: Duration) -> Pin<Box<dyn Sleep>> {
        self.sleep_until(self.now() + duration)
    }

    fn sleep_until(&self, deadline: Instant) -> Pin<Box<dyn Sleep>> {
        let limit = deadline.saturating_duration_since(self.now());
        Box::pin(HeaderSleep {
            arrivals: self.arrivals.clone(),
            before: Some(self.arrivals.count()),
            limit,
            sleep: Box::pin(tokio::time::sleep(self.idle.max(limit))),
        })
    }
}

struct HeaderSleep {
    arrivals: Arrivals,
    /// Arrivals before these headers; none once they have begun.
    before: Option<u64>,
    limit: Duration,
    sleep: Pin<Box<tokio::time::Sleep>>,
}

impl Future for HeaderSleep {
    type Output = ();

    /// Polled whenever something came and the headers are not complete.
    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        if self.before.is_some_and(|before| self.arrivals.count() > before) {
            self.before = None;
            let deadline = tokio::time::Instant::now() + self.limit;
            self.sleep.as_mut().reset(deadline);
        }
        self.sleep.as_mut().poll(cx)
    }
}

impl Sleep for HeaderSleep {}

#[cfg(test)]
mod tests {
    use futures::poll;

    use super::*;

    const LIMIT: Duration = Duration::from_millis(30);

    #[tokio::test]
    async fn a_connection_may_idle_longer_than_headers_may_take() {
        let timer = HeaderTimer::new(Arrivals::default(), 10 * LIMIT);
        let served = Instant::now();
        timer.sleep(LIMIT).await;
        assert!(served.elapsed() >= 10 * LIMIT);
    }

    #[tokio::test]
    async fn who_sends_byte_after_byte_is_cut_off() {
        // An hour would end the test.
        let timer = HeaderTimer::new(Arrivals::default(), Duration::from_secs(3600));
        let mut sleep = timer.sleep(LIMIT);
        assert!(poll!(sleep.as_mut()).is_pending());
        for _ in 0..3 {
            timer.arrivals.note();
            assert!(poll!(sleep.as_mut()).is_pending());
        }
        sleep.await;
    }
}
