//! The most memory that a listener's queues, caches and running calls take.

use std::collections::BTreeSet;

use ande_execution::{TRACER_MEMORY, call_memory, state::StateStore};
use ande_net::http_server::SMALL_RESPONSE_BYTES;
use ande_primitives::MAX_BLOCK_BYTES;

use crate::{Namespace, RpcLimits, chain::Feed};

/// Memory of the cache of blocks, and of the cache of their receipts.
pub(crate) const CACHE_BYTES: usize = 32 << 20;
/// Number of old tries that are rebuilt at the same time.
pub(crate) const TRIE_REBUILDS: usize = 2;
/// Memory of the largest block with its transaction hashes (two block sizes) and its stored receipts
/// (four, most of them for logs).
const BLOCK_BYTES: usize = 6 * MAX_BLOCK_BYTES;

impl RpcLimits {
    /// Returns the number of calls that may hold a whole block, and of blocks that each cache may
    /// load at the same time.
    pub(crate) fn blocks_at_once(&self) -> usize {
        2 * self.heavy_reads.max(4)
    }

    /// Returns the most memory that the queues and caches take, in bytes.
    #[must_use]
    pub const fn queue_memory(&self) -> usize {
        // Requests count as text and as parsed parameters. The response that fills the budget may
        // exceed it, and so may small ones.
        let responses = self.unsent_bytes + self.answer_bytes as usize + SMALL_RESPONSE_BYTES;
        2 * self.request_bytes + responses + 2 * CACHE_BYTES + Feed::MEMORY
    }

    /// Returns the most memory that running calls take, in bytes. `block_gas` is the gas limit of a
    /// block, or `None` on a chain without an EVM.
    #[must_use]
    pub fn running_memory(&self, served: &BTreeSet<Namespace>, block_gas: Option<u64>) -> usize {
        let response = self.answer_bytes as usize;
        // While a thread runs a call, its previous result exists as a value and as JSON.
        let mut per_thread = 2 * response;
        // Calls hold blocks, and the caches load as many.
        let mut per_block = 2 * BLOCK_BYTES;
        let mut tries = 0;
        if let Some(block_gas) = block_gas {
            tries = TRIE_REBUILDS * StateStore::REBUILD_MEMORY;
            let tracing = [Namespace::Debug, Namespace::Trace, Namespace::Ots];
            if tracing.iter().any(|namespace| served.contains(namespace)) {
                let replay = call_memory(self.call_gas.max(block_gas));
                per_thread = replay.saturating_add(per_thread + TRACER_MEMORY);
                // A search collects its response while it holds a block.
                per_block += response;
            } else {
                per_thread += call_memory(self.call_gas);
            }
        }
        let threads = per_thread.saturating_mul(self.heavy_reads);
        threads.saturating_add(self.blocks_at_once() * per_block + tries)
    }
}
