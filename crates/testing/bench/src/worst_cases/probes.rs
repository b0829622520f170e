//! The requests of a wallet at another address, sent on a fixed schedule whether or not earlier ones
//! have a response.

use std::time::{Duration, Instant};

use alloy_primitives::Address;
use eyre::{Result, eyre};
use serde::Serialize;
use serde_json::json;
use tokio::{task::JoinSet, time::MissedTickBehavior};

use super::client::Client;
use crate::drive::percentile;

const INTERVAL: Duration = Duration::from_millis(10);
pub(super) const TIMEOUT: Duration = Duration::from_secs(2);

/// One kind of request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Probe {
    Estimate,
    Balance,
    /// Includes the WebSocket's handshake.
    Subscription,
    /// Includes the filter's removal.
    Filter,
}

pub(super) const PROBES: [Probe; 4] =
    [Probe::Estimate, Probe::Balance, Probe::Subscription, Probe::Filter];

/// The outcome of all requests of one kind.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Latency {
    pub(super) probe: Probe,
    pub(super) samples: usize,
    /// Infinite, which is `null` in JSON, if that request was rejected or timed out.
    pub(super) p99_ms: f64,
    pub(super) failures: usize,
    pub(super) first_failure: Option<String>,
}

impl Probe {
    async fn send(self, client: Client) -> Result<()> {
        let to = Address::repeat_byte(0x77);
        match self {
            Self::Estimate => drop(client.call("eth_estimateGas", json!([{ "to": to }])).await?),
            Self::Balance => drop(client.call("eth_getBalance", json!([to, "latest"])).await?),
            Self::Subscription => {
                drop(client.socket("eth_subscribe", &json!(["newHeads"]), 1).await?)
            }
            Self::Filter => {
                let id = client.call("eth_newBlockFilter", json!([])).await?;
                client.call("eth_uninstallFilter", json!([id])).await?;
            }
        }
        Ok(())
    }

    async fn timed(self, client: Client) -> (Self, Result<Duration>) {
        let start = Instant::now();
        let sent = tokio::time::timeout(TIMEOUT, self.send(client)).await;
        (self, sent.unwrap_or_else(|_| Err(eyre!("timeout"))).map(|()| start.elapsed()))
    }
}

/// Sends probes until `end`, and waits for the last of them.
pub(super) async fn until(client: &Client, end: impl Future) -> [Latency; 4] {
    let (mut sent, mut ticks) = (JoinSet::new(), tokio::time::interval(INTERVAL));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut end = std::pin::pin!(end);
    loop {
        tokio::select! {
            _ = &mut end => break,
            _ = ticks.tick() => sent.extend(PROBES.map(|probe| probe.timed(client.clone()))),
        }
    }
    let outcomes = sent.join_all().await;
    PROBES.map(|probe| {
        let own = outcomes.iter().filter(|(kind, _)| *kind == probe).map(|(_, outcome)| outcome);
        Latency::new(probe, &own.collect::<Vec<_>>())
    })
}

impl Latency {
    fn new(probe: Probe, outcomes: &[&Result<Duration>]) -> Self {
        let mut times: Vec<_> =
            outcomes.iter().map(|it| *it.as_ref().unwrap_or(&Duration::MAX)).collect();
        times.sort_unstable();
        let failures = || outcomes.iter().filter_map(|it| it.as_ref().err());
        let p99 = percentile(&times, 0.99);
        Self {
            probe,
            samples: times.len(),
            p99_ms: if p99 == Duration::MAX { f64::INFINITY } else { p99.as_secs_f64() * 1e3 },
            failures: failures().count(),
            first_failure: failures().next().map(|error| format!("{error:#}")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quick_rejection_does_not_count_as_a_low_latency() {
        let (served, rejected) = (Ok(Duration::from_millis(3)), Err(eyre!("too many filters")));
        assert_eq!(Latency::new(Probe::Filter, &[&served; 9]).p99_ms, 3.0);
        let latency = Latency::new(Probe::Filter, &[&rejected, &served, &served]);
        assert_eq!((latency.p99_ms, latency.failures), (f64::INFINITY, 1));
    }
}
