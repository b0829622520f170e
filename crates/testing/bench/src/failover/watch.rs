//! Records when each new block first appears on any node.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use ande_client::wait::wait_until;
use eyre::{ContextCompat as _, Result};
use reqwest::Client;
use tokio::task::JoinSet;

use super::{network::Host, nodes, timeout::TIMEOUT};

/// Pause between two requests to a node.
const POLL: Duration = Duration::from_millis(2);

#[derive(Debug, Default)]
struct Seen {
    newest: u64,
    times: Vec<Instant>,
}

#[derive(Debug)]
pub(super) struct Watch {
    seen: Arc<Mutex<Seen>>,
    _tasks: JoinSet<()>,
}

impl Watch {
    pub(super) fn start(http: &Client) -> Self {
        let seen = Arc::new(Mutex::new(Seen::default()));
        let tasks = Host::ALL.map(|host| {
            let (seen, http) = (Arc::clone(&seen), http.clone());
            async move {
                loop {
                    if let Ok(number) = nodes::height(&http, host).await {
                        let mut seen = seen.lock().unwrap_or_else(PoisonError::into_inner);
                        if number > seen.newest {
                            seen.newest = number;
                            seen.times.push(Instant::now());
                        }
                    }
                    tokio::time::sleep(POLL).await;
                }
            }
        });
        Self { _tasks: tasks.into_iter().collect(), seen }
    }

    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the greatest height that any node reported.
    pub(super) fn newest(&self) -> u64 {
        self.seen().newest
    }

    /// Waits for the first block after a moment, and returns its time.
    pub(super) async fn next(&self, after: Instant) -> Result<Instant> {
        wait_until("there is progress", TIMEOUT, async || {
            let times = &self.seen().times;
            Ok(times.get(times.partition_point(|time| *time <= after)).copied())
        })
        .await
    }

    /// Waits for a block after the span, and returns the longest gap between blocks that overlaps the span.
    pub(super) async fn longest_gap(&self, from: Instant, until: Instant) -> Result<Duration> {
        self.next(until).await?;
        let times = &self.seen().times;
        let pairs = times.windows(2).filter(|pair| pair[1] > from && pair[0] < until);
        pairs.map(|pair| pair[1] - pair[0]).max().wrap_err("no progress")
    }
}
