//! Waiting on observed state.

use std::time::{Duration, Instant};

use eyre::{Result, bail};

const POLL: Duration = Duration::from_millis(50);
/// The interval of `poll_again` is the time waited so far divided by this, within the bounds below.
const POLL_DIVISOR: u32 = 30;
const MIN_POLL_INTERVAL: Duration = Duration::from_secs(1);
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(60);
/// Maximum number of consecutive failed polls.
const MAX_FAILED_POLLS: usize = 30;

/// Calls `probe` until it returns a value.
///
/// # Errors
/// The probe's error at once, or after `limit` an error that names `what` was waited for.
pub async fn wait_until<T>(
    what: &str,
    limit: Duration,
    mut probe: impl AsyncFnMut() -> Result<Option<T>>,
) -> Result<T> {
    let deadline = Instant::now() + limit;
    loop {
        if let Some(value) = probe().await? {
            return Ok(value);
        }
        if Instant::now() >= deadline {
            bail!("timed out after {limit:?} waiting until {what}");
        }
        tokio::time::sleep(POLL).await;
    }
}

/// Repeats a read after a pause. Tolerates a short outage and a node that is a block behind.
pub async fn poll_again<T>(since: Instant, look: impl AsyncFn() -> Result<T>) -> Result<T> {
    let mut failed = 0;
    loop {
        tokio::time::sleep(
            (since.elapsed() / POLL_DIVISOR).clamp(MIN_POLL_INTERVAL, MAX_POLL_INTERVAL),
        )
        .await;
        match look().await {
            Err(_) if failed < MAX_FAILED_POLLS => failed += 1,
            found => return found,
        }
    }
}
