//! The wall clock and the building blocks of rate limits.
//!
//! [`now_ms`] reads the system time, which can jump and so does not suit timeouts. [`TokenBucket`]
//! implements the token bucket algorithm: a steady rate with an allowance for bursts.
//! [`network_of`] decides which IP addresses share one limit. A [`Scheduled`] setting changes
//! with the time.

mod network;
mod scheduled;
mod token_bucket;

use std::time::{SystemTime, UNIX_EPOCH};

pub use network::network_of;
pub use scheduled::Scheduled;
pub use token_bucket::TokenBucket;

/// Milliseconds since the Unix epoch, or 0 if the clock is set before it.
#[must_use]
pub fn now_ms() -> u64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |elapsed| u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX))
}
