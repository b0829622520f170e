//! The outcome of sending transactions.

use std::time::Duration;

use eyre::{Result, ensure};

use super::SeenBlock;
use crate::{growth::Growth, process::Stages, steps::StepTimes};

/// The measurements of one load.
#[derive(Clone, Debug)]
pub(crate) struct Outcome {
    /// Transactions in blocks.
    pub(crate) included: usize,
    /// Transactions that the target rejected.
    pub(crate) refused: usize,
    /// The reason for the first rejection.
    pub(crate) first_refusal: Option<String>,
    /// From the first sending to the last inclusion.
    pub(crate) elapsed: Duration,
    /// Transactions acknowledged per second while sending.
    pub(crate) intake: f64,
    /// Times from sending to the certified block, sorted.
    pub(crate) latencies: Vec<Duration>,
    /// CPU time of the processes.
    pub(crate) cpu: Duration,
    /// CPU time of their threads by stage.
    pub(crate) stages: Stages,
    /// Time to build, validate and commit all blocks.
    pub(crate) steps: StepTimes,
    /// CPU time of this program.
    pub(crate) own_cpu: Duration,
    /// Memory of the processes before and after.
    pub(crate) memory: (u64, u64),
    /// Growth of that memory, or `None` for a short load.
    pub(crate) memory_growth: Option<Growth>,
    /// Blocks that were made meanwhile.
    pub(crate) blocks: Vec<SeenBlock>,
}

impl Outcome {
    /// Fails if the target rejected a transaction.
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

    /// Returns the blocks from the first to the last one that has transactions.
    pub(crate) fn blocks_with_transactions(&self) -> &[SeenBlock] {
        let is_used = |block: &SeenBlock| block.gas_used > 0;
        let first = self.blocks.iter().position(is_used).unwrap_or_default();
        let end = self.blocks.iter().rposition(is_used).map_or(first, |last| last + 1);
        &self.blocks[first..end]
    }

    /// Divides a time by the included transactions, in microseconds.
    pub(crate) fn micros_per_transaction(&self, time: Duration) -> f64 {
        time.as_secs_f64() * 1e6 / self.included as f64
    }

    /// CPU time of the processes per transaction.
    #[must_use]
    pub(crate) fn cpu_per_transaction(&self) -> Duration {
        self.cpu.div_f64(self.included.max(1) as f64)
    }
}

/// Returns the duration that this share of the sorted durations does not exceed.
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
            blocks: Vec::new(),
        };
        assert_eq!(outcome.latency(0.5), Duration::from_millis(51));
        assert_eq!(outcome.latency(0.99), Duration::from_millis(99));
        assert!((outcome.per_second() - 500.0).abs() < 1e-9);
        assert_eq!(outcome.cpu_per_transaction(), Duration::from_micros(100));
    }
}
