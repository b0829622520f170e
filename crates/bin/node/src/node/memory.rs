//! Adds up the memory limits of a node's caches, queues and buffers.

use ande_config::{ExecutorConfig, NodeConfig};
use ande_consensus_bft::ENGINE_MEMORY;
use ande_execution::state::StateExport;
use ande_net::peer::PeerLimits;
use ande_sequencer::Gossip;
use ande_store::STORE_MEMORY;

/// Allowance for the log index: its block cache, its memtables and its newest blocks.
const LOG_INDEX_BYTES: usize = 96 << 20;
/// Allowance for the binary, thread stacks, SQLite, the KZG tables, and the caches of senders and of
/// analysed code.
const PROGRAM_BYTES: usize = 256 << 20;

/// Returns the memory that a node needs when all of its limits are reached at once, in bytes.
pub(super) fn bound(config: &NodeConfig) -> usize {
    let execution = match &config.chain.executor {
        ExecutorConfig::Evm { kept, index, .. } => {
            // Snapshots share the writes that they hold, so only the oldest one counts.
            let snapshots = kept.recent_bytes.max(StateExport::MAX_HELD_BYTES as usize);
            kept.memory() + snapshots + if *index { LOG_INDEX_BYTES } else { 0 }
        }
        ExecutorConfig::None => 0,
    };
    let mempool = config.pool.memory() + Gossip::MEMORY;
    let peers = ENGINE_MEMORY + PeerLimits::default().body_bytes;
    execution + STORE_MEMORY + mempool + peers + config.rpc.limits.memory() + PROGRAM_BYTES
}

#[cfg(test)]
mod tests {
    use ande_config::{RawConfig, usable};

    use super::*;

    fn bound_mib(change: fn(&mut RawConfig)) -> usize {
        let mut raw = usable();
        change(&mut raw);
        bound(&NodeConfig::check(raw, "/".as_ref(), None).unwrap()) >> 20
    }

    #[test]
    fn the_default_bound_is_documented_and_fits_the_helm_chart() {
        let mib = bound_mib(|_| ());
        assert!(mib <= 4 << 10, "{mib} MiB");
        let page = include_str!("../../../../../docs/operators/system-requirements.md");
        let total = format!("| **Total** | **{},{:03}** |", mib / 1_000, mib % 1_000);
        assert!(page.contains(&total), "{total}");
    }

    #[test]
    fn the_bound_follows_the_configured_limits() {
        let default = bound_mib(|_| ());
        assert_eq!(bound_mib(|raw| raw.evm.state_mib += 100), default + 100);
        assert_eq!(bound_mib(|raw| raw.pool.max_bytes += 10 << 20), default + 10);
        assert_eq!(bound_mib(|raw| raw.rpc.request_bytes += 10 << 20), default + 20);
    }
}
