//! The most memory that EVM execution can take for its gas.

use alloy_eips::eip7825::MAX_TX_GAS_LIMIT_OSAKA;
use ande_primitives::{MAX_BLOCK_BYTES, forks::Fork};

use super::{EvmGenesis, trace::MAX_TRACE_BYTES};

/// Memory of a running transaction or call. The worst case is code: 2,500 gas load a contract of
/// 24 KiB with its jump table of 3 KiB. Transient storage, logs and call frames take less than half
/// of that.
const BYTES_PER_RUNNING_GAS: usize = 12;
/// Memory that a transaction leaves to its block. The worst case is a changed slot, for which 5,000
/// gas load a subtrie of 32 leaves.
const BYTES_PER_FINISHED_GAS: usize = 3;
/// A running block exists as received, as decoded transactions, and as their receipts.
const BLOCK_COPIES: usize = 3;

/// Memory that a tracer needs in addition to the execution. The conversion to the response's form
/// briefly adds to the recorded bytes.
pub const TRACER_MEMORY: usize = MAX_TRACE_BYTES * 3 / 2;

/// Returns the most memory that a call, a simulation or the replay of a block takes for this much
/// gas, in bytes.
#[must_use]
pub const fn call_memory(gas: u64) -> usize {
    (gas as usize).saturating_mul(BYTES_PER_RUNNING_GAS)
}

/// The gas limits on which the memory of a block depends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GasLimits {
    /// The gas limit of a block.
    pub block: u64,
    /// The highest valid gas limit of a transaction.
    pub transaction: u64,
}

impl GasLimits {
    /// Returns the most memory that the execution of one block takes, in bytes.
    #[must_use]
    pub const fn block_memory(self) -> usize {
        let finished = (self.block as usize).saturating_mul(BYTES_PER_FINISHED_GAS);
        call_memory(self.transaction)
            .saturating_add(finished)
            .saturating_add(BLOCK_COPIES * MAX_BLOCK_BYTES)
    }
}

impl EvmGenesis {
    /// Returns the gas limits that the genesis file gives a block with this timestamp.
    #[must_use]
    pub fn gas_limits(&self, timestamp: u64) -> GasLimits {
        let block = self.fees().target_gas_limit(timestamp).unwrap_or(self.gas_limit());
        let is_capped = self.forks().at(timestamp) >= Fork::Osaka;
        let transaction = if is_capped { block.min(MAX_TX_GAS_LIMIT_OSAKA) } else { block };
        GasLimits { block, transaction }
    }
}
