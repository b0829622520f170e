//! What is known of senders.

use alloy_primitives::{Address, U256};
use ande_primitives::forks::Fork;

/// An account at the head of the chain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Account {
    /// Nonce that its next transaction must have.
    pub nonce: u64,
    /// Wei that it owns.
    pub balance: U256,
    /// Whether it has code (EIP-7702), by which transactions of others can spend what it owns.
    pub is_delegated: bool,
}

/// The state cannot be read now.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct AccountError(pub String);

/// The limits that the next block sets for each transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NextBlock {
    /// The gas that the block has for transactions.
    pub gas: u64,
    /// The lowest effective tip in wei per gas. It is zero while fees are off.
    pub floor: u128,
}

/// Accounts and base fee as the executed chain has them at its head.
pub trait AccountSource: core::fmt::Debug + Send + Sync {
    /// The account of a sender, with zeros for one that never was; none when the chain does not
    /// execute, and then every nonce and every cost is executable and only the order per sender
    /// is kept. Called under the pool's lock: must not wait for anything.
    ///
    /// # Errors
    /// The state cannot be read.
    fn account(&self, sender: Address) -> Result<Option<Account>, AccountError>;

    /// Base fee of the next block in wei per gas.
    fn next_base_fee(&self) -> u128;

    /// Rules of the next block.
    fn next_fork(&self) -> Fork;

    /// Returns the limits of a block that is built now. They change with time, not only with each
    /// block. Without them the mempool applies its configured gas limit and no floor.
    fn next_block(&self) -> Option<NextBlock> {
        None
    }
}

/// For a chain that orders without executing.
#[derive(Clone, Copy, Debug, Default)]
pub struct UnknownAccounts;

impl AccountSource for UnknownAccounts {
    fn account(&self, _sender: Address) -> Result<Option<Account>, AccountError> {
        Ok(None)
    }

    fn next_base_fee(&self) -> u128 {
        0
    }

    fn next_fork(&self) -> Fork {
        Fork::Cancun
    }
}
