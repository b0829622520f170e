//! The timeout that the failover benchmark applies.

use std::time::Duration;

/// Timeout of every wait.
pub(super) const TIMEOUT: Duration = Duration::from_secs(60);
