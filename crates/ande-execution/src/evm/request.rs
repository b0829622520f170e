//! What is asked of the EVM.

use alloy_rpc_types_eth::{BlockOverrides, TransactionRequest, state::StateOverride};

/// A message to run on the state of a block without changing anything.
#[derive(Clone, Debug, Default)]
pub struct CallRequest {
    /// The message. Missing fields have geth's defaults.
    pub tx: TransactionRequest,
    /// The state is the one after this block. With `pending` it is the head, whatever this says.
    pub at: u64,
    /// Run in the environment of the block after the head instead of that of block `at`.
    pub pending: bool,
    /// Fields of the block environment to replace.
    pub block_overrides: Option<BlockOverrides>,
    /// Accounts to replace before the run.
    pub state_overrides: Option<StateOverride>,
    /// Most gas that the run may use; 0 stands for the gas limit of a block.
    pub gas_cap: u64,
}
