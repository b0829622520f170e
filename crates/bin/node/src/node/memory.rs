//! Adds up the memory limits of a node's caches, queues, buffers and running work.

use ande_config::{ExecutorConfig, Genesis, NodeConfig};
use ande_consensus_bft::ENGINE_MEMORY;
use ande_execution::{GasLimits, state::StateExport};
use ande_net::peer::PeerLimits;
use ande_rpc::index::Index;
use ande_sequencer::Gossip;
use ande_store::STORE_MEMORY;
use ande_util::clock::now_ms;
use tracing::info;

/// Allowance for the binary, thread stacks, SQLite, the KZG tables, and the caches of senders and of
/// analysed code.
const PROGRAM_BYTES: usize = 256 << 20;

/// Logs the node's memory [`bound`].
pub(super) fn log_bound(config: &NodeConfig, genesis: &Genesis) {
    let gas = match genesis {
        Genesis::Evm(genesis, _) => Some(genesis.gas_limits(now_ms() / 1_000)),
        Genesis::None(_) => None,
    };
    info!(memory_bound_mib = bound(config, gas) >> 20, "added up the memory limits");
}

/// Returns the memory that a node needs when all of its limits are reached at once, in bytes. `gas`
/// is `None` on a chain without an EVM.
fn bound(config: &NodeConfig, gas: Option<GasLimits>) -> usize {
    let state = match &config.chain.executor {
        ExecutorConfig::Evm { kept, index, .. } => {
            // Snapshots share the writes that they hold, so only the oldest one counts.
            let snapshots = kept.recent_bytes.max(StateExport::MAX_HELD_BYTES as usize);
            kept.memory() + snapshots + if *index { Index::MEMORY } else { 0 }
        }
        ExecutorConfig::None => 0,
    };
    let mempool = config.pool.memory() + Gossip::MEMORY;
    let peers = ENGINE_MEMORY + PeerLimits::default().body_bytes;
    let rpc = &config.rpc;
    let held = state + STORE_MEMORY + mempool + peers + rpc.limits.queue_memory() + PROGRAM_BYTES;
    let calls = rpc.limits.running_memory(&rpc.apis.public, gas.map(|gas| gas.block));
    // A genesis file may have any gas limit.
    held.saturating_add(calls).saturating_add(gas.map_or(0, GasLimits::block_memory))
}

#[cfg(test)]
mod tests {
    use ande_config::{RawConfig, usable};

    use super::*;

    /// The limits of a new network.
    const GAS: GasLimits = GasLimits { block: 60_000_000, transaction: 1 << 24 };

    /// Returns the bound on a machine with two cores.
    fn bound_mib(gas: GasLimits, change: fn(&mut RawConfig)) -> usize {
        let mut raw = usable();
        raw.rpc.heavy_reads = 2;
        change(&mut raw);
        bound(&NodeConfig::check(raw, "/".as_ref(), None).unwrap(), Some(gas)) >> 20
    }

    #[test]
    fn the_default_bound_is_documented_and_fits_the_recommended_machine() {
        let page = include_str!("../../../../../docs/operators/system-requirements.md");
        let mib = bound_mib(GAS, |_| ());
        let total = format!("| **Total** | **{},{:03}** |", mib / 1_000, mib % 1_000);
        assert!(page.contains(&total), "{total}");
        let four_cores = bound_mib(GAS, |raw| raw.rpc.heavy_reads = 4);
        assert!(four_cores <= 8 << 10, "{four_cores} MiB");
    }

    #[test]
    fn the_bound_follows_the_configured_limits() {
        let default = bound_mib(GAS, |_| ());
        let added = |change| bound_mib(GAS, change) - default;
        assert_eq!(added(|raw| raw.evm.state_mib += 100), 100);
        assert_eq!(added(|raw| raw.pool.max_bytes += 10 << 20), 10);
        assert_eq!(added(|raw| raw.rpc.request_bytes += 10 << 20), 20);
        assert_eq!(added(|raw| raw.rpc.call_gas += 1 << 20), 2 * 12);
        assert!(added(|raw| raw.rpc.namespaces.push("trace".into())) > 2 * 384);
        let larger_blocks = GasLimits { block: GAS.block + (1 << 20), ..GAS };
        assert_eq!(bound_mib(larger_blocks, |_| ()), default + 3);
    }
}
