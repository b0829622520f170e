//! The shapes of clusters.

use std::time::Duration;

use ande_primitives::{QuorumFraction, ScheduleMode, ScheduleRules};

/// Shape of a cluster.
#[derive(Clone, Debug)]
pub struct Options {
    /// Number of nodes.
    pub nodes: usize,
    /// This many of the last nodes hold the same validator keys as the nodes before them.
    pub twins: usize,
    /// Members of the committees of epoch 0, 1, ...; the last counts for all that follow.
    pub committees: Vec<Vec<usize>>,
    /// Sets of these first epochs are stored at the start.
    pub known_epochs: u64,
    /// Weight that decides.
    pub quorum: QuorumFraction,
    /// How windows are dealt.
    pub schedule: ScheduleMode,
    /// Heights of one proposer.
    pub rotation_interval: u32,
    /// Windows of one epoch.
    pub windows_per_epoch: u32,
    /// Target time between blocks.
    pub block_time: Duration,
    /// How long the first round waits for its proposer.
    pub propose_timeout: Duration,
    /// Whether there is always work.
    pub busy: bool,
}

impl Options {
    /// Four validators, one long epoch.
    #[must_use]
    pub fn four() -> Self {
        Self {
            nodes: 4,
            twins: 0,
            committees: vec![vec![0, 1, 2, 3]],
            known_epochs: 1,
            quorum: QuorumFraction::TWO_THIRDS,
            schedule: ScheduleMode::RoundRobin,
            rotation_interval: 5,
            windows_per_epoch: 1_000_000,
            block_time: Duration::from_millis(150),
            // Test machines are slow, and a timeout is never what is tested by chance.
            propose_timeout: Duration::from_secs(2),
            busy: true,
        }
    }

    /// Three nodes of one operator: the first leads until it fails, and a majority decides.
    #[must_use]
    pub fn three() -> Self {
        Self {
            nodes: 3,
            committees: vec![vec![0, 1, 2]],
            quorum: QuorumFraction::MAJORITY,
            schedule: ScheduleMode::Ranked,
            rotation_interval: ScheduleRules::ONE_WINDOW,
            ..Self::four()
        }
    }
}
