//! What came of sending transactions.

use std::time::Duration;

use eyre::{Result, ensure};

use crate::{growth::Growth, process::Stages, steps::StepTimes};

/// What was sent, and what became of it.
#[derive(Clone, Debug)]
pub(crate) struct Outcome {
    /// Processes that execute.
    pub(crate) nodes: usize,
    /// Transactions in blocks.
    pub(crate) included: usize,
    /// Transactions that were refused, with the first reason.
    pub(crate) refused: usize,
    /// The first refusal.
    pub(crate) first_refusal: Option<String>,
    /// From the first sending to the last inclusion.
    pub(crate) elapsed: Duration,
    /// Transactions acknowledged per second while sending.
    pub(crate) intake: f64,
    /// Times from sending to the certified block, sorted.
    pub(crate) latencies: Vec<Duration>,
    /// CPU time of the processes.
    pub(crate) cpu: Duration,
    /// That of their threads by what they do.
    pub(crate) stages: Stages,
    /// Of all blocks.
    pub(crate) steps: StepTimes,
    /// CPU time of this program.
    pub(crate) own_cpu: Duration,
    /// Memory of the processes before and after.
    pub(crate) memory: (u64, u64),
    /// How it went in between; none for a short time.
    pub(crate) memory_growth: Option<Growth>,
    /// Blocks that were made meanwhile.
    pub(crate) blocks: u64,
}

impl Outcome {
    /// An error if a transaction was refused.
    pub(crate) fn without_refusals(self) -> Result<Self> {
        let reason = self.first_refusal.as_deref().unwrap_or_default();
        ensure!(self.refused == 0, "{} transactions were rejected: {reason}", self.refused);
        Ok(self)
    }

    /// Transactions in blocks per second.
    #[must_use]
    pub(crate) fn per_second(&self) -> f64 {
        self.included as f64 / self.elapsed.as_secs_f64()
    }

    /// The latency that this share of the sample does not exceed.
    #[must_use]
    pub(crate) fn latency(&self, share: f64) -> Duration {
        percentile(&self.latencies, share)
    }

    /// CPU time of the processes per transaction.
    #[must_use]
    pub(crate) fn cpu_per_transaction(&self) -> Duration {
        self.cpu.div_f64(self.included.max(1) as f64)
    }
}

/// The duration that this share of sorted ones does not exceed.
pub(crate) fn percentile(sorted: &[Duration], share: f64) -> Duration {
    let last = sorted.len().saturating_sub(1);
    let index = (share * last as f64).round() as usize;
    sorted.get(index).copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles() {
        let latencies = (1..=100).map(Duration::from_millis).collect();
        let outcome = Outcome {
            steps: <_>::default(),
            nodes: 1,
            included: 1000,
            refused: 0,
            first_refusal: None,
            elapsed: Duration::from_secs(2),
            intake: 0.0,
            latencies,
            cpu: Duration::from_millis(100),
            stages: Stages::new(),
            own_cpu: Duration::ZERO,
            memory: (0, 0),
            memory_growth: None,
            blocks: 4,
        };
        assert_eq!(outcome.latency(0.5), Duration::from_millis(51));
        assert_eq!(outcome.latency(0.99), Duration::from_millis(99));
        assert!((outcome.per_second() - 500.0).abs() < 1e-9);
        assert_eq!(outcome.cpu_per_transaction(), Duration::from_micros(100));
    }
}
