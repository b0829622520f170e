//! Mempool policy: what this node accepts from clients and peers. Blocks and forced transactions are exempt.

use ande_primitives::forks::Fork;

use crate::{Pool, PoolError, PooledTransaction};

/// The admission rules that need neither a signature recovery nor an account. It is a snapshot, so callers can check
/// transactions without the mempool's lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AdmissionPolicy {
    fork: Fork,
    block_gas_limit: u64,
    max_transaction_gas: u64,
    max_authorizations: usize,
    min_tip: u128,
    base_fee: u128,
    floor: u128,
}

impl Pool {
    /// The policy for the next block.
    #[must_use]
    pub fn policy(&self) -> AdmissionPolicy {
        let (limits, next) = (self.limits(), self.next_block());
        AdmissionPolicy {
            fork: self.accounts.next_fork(),
            block_gas_limit: next.gas,
            // Gas costs no CPU time on a chain that does not execute.
            max_transaction_gas: if self.knows_accounts() {
                limits.max_transaction_gas
            } else {
                u64::MAX
            },
            max_authorizations: limits.max_authorizations,
            min_tip: limits.min_tip,
            base_fee: self.base_fee,
            floor: next.floor,
        }
    }
}

impl AdmissionPolicy {
    /// Returns the first rule that the transaction breaks. Does not read the sender.
    pub(crate) fn check(&self, tx: &PooledTransaction) -> Result<(), PoolError> {
        tx.check_fork(self.fork)?;
        let gas = tx.gas_limit();
        if gas > self.block_gas_limit {
            return Err(PoolError::BlockGasLimit { gas, limit: self.block_gas_limit });
        }
        if gas > self.max_transaction_gas {
            return Err(PoolError::GasCap { gas, cap: self.max_transaction_gas });
        }
        let (count, limit) = (tx.authorizations, self.max_authorizations);
        if count > limit {
            return Err(PoolError::TooManyAuthorizations { count, limit });
        }
        // A maximum fee below the base fee gets geth's error later.
        if let Some(tip) = tx.effective_tip(self.base_fee).filter(|tip| *tip < self.floor) {
            return Err(PoolError::BelowFloor { tip, floor: self.floor });
        }
        let (tip, needed) = (tx.max_priority_fee_per_gas(), self.min_tip);
        if tip < needed { Err(PoolError::Underpriced { tip, needed }) } else { Ok(()) }
    }
}
