//! Settings of the engine.

use std::{net::SocketAddr, path::PathBuf, time::Duration};

use ande_consensus_api::{EngineError, Transfer};
use ande_net::peer::EndpointPolicy;
use ande_primitives::NodeKey;
use ande_util::{clock::Scheduled, telemetry::Metrics};
use malachitebft_config::ValueSyncConfig;

use crate::Timing;

/// How long a node waits for the blocks it asked a peer for.
const SYNC_REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Blocks asked for at once. A peer's score is the part of them that it brings, and of full blocks an answer has one.
const SYNC_BATCH: usize = 8;
/// How long a peer that did not answer is remembered for it.
const SYNC_MEMORY: Duration = Duration::from_secs(3_600);
/// Requests of peers that are read at once: each takes one of the few readers of the database.
const SYNC_READS: usize = 2;

/// Settings of one engine.
#[derive(Clone, Debug)]
pub struct BftConfig {
    /// Directory of the engine's own log. Created if missing; used by one engine at a time.
    pub data_dir: PathBuf,
    /// Address to listen on.
    pub listen: SocketAddr,
    /// Identity of the node on the network.
    pub node_key: NodeKey,
    /// Name in logs and metrics.
    pub moniker: String,
    /// Chain id of the L2; networks of other chains are not spoken to.
    pub l2_chain_id: u64,
    /// The block time and the timeouts, which can change while the engine runs.
    pub timing: Scheduled<Timing>,
    /// Longest wait for a quorum of peers before the first height of a new chain.
    pub start_delay: Duration,
    /// Asks the engine to hand over its turn.
    pub transfer: Transfer,
    /// Where the engine counts rejected messages and banned peers.
    pub metrics: Metrics,
    /// Decides which of the addresses that peers advertise may be dialled.
    pub endpoints: EndpointPolicy,
}

impl BftConfig {
    /// Settings with the default timeouts for a block time.
    #[must_use]
    pub fn new(
        data_dir: PathBuf,
        listen: SocketAddr,
        node_key: NodeKey,
        moniker: String,
        l2_chain_id: u64,
        block_time: Duration,
    ) -> Self {
        Self {
            data_dir,
            listen,
            node_key,
            moniker,
            l2_chain_id,
            timing: Timing::usual(block_time).into(),
            start_delay: Duration::from_secs(2),
            transfer: Transfer::default(),
            metrics: Metrics::new(),
            endpoints: EndpointPolicy::default(),
        }
    }

    pub(crate) fn check(&self) -> Result<(), EngineError> {
        let timing = self.timing.now();
        for (name, value) in [
            ("block time", timing.block_time),
            ("propose timeout", timing.propose_timeout),
            ("vote timeout", timing.vote_timeout),
        ] {
            if value.is_zero() {
                return Err(EngineError::Start(format!("the {name} must not be zero")));
            }
        }
        Ok(())
    }

    pub(crate) fn log_path(&self) -> PathBuf {
        crate::log_file::log_path(&self.data_dir)
    }

    pub(crate) fn value_sync(&self) -> ValueSyncConfig {
        ValueSyncConfig {
            status_update_interval: self
                .timing
                .now()
                .block_time
                .clamp(Duration::from_millis(200), Duration::from_secs(1)),
            request_timeout: SYNC_REQUEST_TIMEOUT,
            batch_size: SYNC_BATCH,
            inactive_threshold: SYNC_MEMORY,
            max_concurrent_inbound_requests: SYNC_READS,
            max_pending_inbound_requests: 96,
            // 3,200 blocks a second for each peer.
            max_inbound_requests_per_window: 4_000,
            ..ValueSyncConfig::default()
        }
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn config() -> BftConfig {
        BftConfig::new(
            "data".into(),
            "127.0.0.1:30303".parse().unwrap(),
            NodeKey::from_seed(&[1; 32]),
            "node".to_owned(),
            6174,
            Duration::from_secs(2),
        )
    }

    #[test]
    fn defaults_follow_the_block_time() {
        let config = config();
        assert_eq!(config.timing.now().propose_timeout, Duration::from_secs(4));
        assert_eq!(config.timing.now().vote_timeout, Duration::from_secs(1));
        assert!(config.check().is_ok());
    }

    #[test]
    fn zero_times_are_refused() {
        let zero = BftConfig { timing: Timing::usual(Duration::ZERO).into(), ..config() };
        assert!(zero.check().is_err());
    }
}
