//! A checked transaction.

use alloy_eips::eip7825::MAX_TX_GAS_LIMIT_OSAKA;
use alloy_primitives::{Address, B256, Bytes, U256};
use ande_primitives::forks::Fork;

use crate::{PoolError, Rank};

pub(crate) const TYPE_SET_CODE: u8 = 4;

/// A signed transaction of type 0, 1, 2 or 4 whose signature was recovered and which no state could
/// make invalid by itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PooledTransaction {
    pub(crate) raw: Bytes,
    pub(crate) hash: B256,
    pub(crate) summary: TransactionSummary,
    pub(crate) gas_limit: u64,
    pub(crate) intrinsic_gas: u64,
    pub(crate) floor_gas: u64,
    pub(crate) cost: U256,
    /// Length of its authorization list (EIP-7702).
    pub(crate) authorizations: usize,
    /// Accounts that it may delegate, each once.
    pub(crate) authorities: Box<[Address]>,
    pub(crate) is_copy: bool,
}

/// What is worth remembering of a transaction whose bytes are elsewhere: who signed it, which took
/// a signature recovery to know, and what its place in a block depends on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionSummary {
    /// Account that signed.
    pub sender: Address,
    /// Position among the sender's transactions.
    pub nonce: u64,
    /// Most wei per gas; the gas price of types 0 and 1.
    pub max_fee_per_gas: u128,
    /// Most wei per gas for the proposer; the gas price of types 0 and 1.
    pub max_priority_fee_per_gas: u128,
}

impl TransactionSummary {
    /// Wei per gas for the proposer at a base fee; none when the fee does not cover the base fee.
    #[must_use]
    pub fn effective_tip(&self, base_fee: u128) -> Option<u128> {
        let above_base = self.max_fee_per_gas.checked_sub(base_fee)?;
        Some(above_base.min(self.max_priority_fee_per_gas))
    }

    /// Returns the transaction's ordering key in a block with this base fee, or `None` if its fee
    /// cap is below the base fee.
    #[must_use]
    pub fn rank(&self, hash: B256, base_fee: u128) -> Option<Rank> {
        let tip = self.effective_tip(base_fee)?;
        Some(Rank { sender: self.sender, nonce: self.nonce, tip, hash })
    }
}

impl PooledTransaction {
    /// The EIP-2718 bytes.
    #[must_use]
    pub const fn raw(&self) -> &Bytes {
        &self.raw
    }

    /// Keccak-256 of the bytes.
    #[must_use]
    pub const fn hash(&self) -> B256 {
        self.hash
    }

    /// Account that signed.
    #[must_use]
    pub const fn sender(&self) -> Address {
        self.summary.sender
    }

    /// Position among the sender's transactions.
    #[must_use]
    pub const fn nonce(&self) -> u64 {
        self.summary.nonce
    }

    /// Most gas it may use.
    #[must_use]
    pub const fn gas_limit(&self) -> u64 {
        self.gas_limit
    }

    /// Most wei per gas; the gas price of types 0 and 1.
    #[must_use]
    pub const fn max_fee_per_gas(&self) -> u128 {
        self.summary.max_fee_per_gas
    }

    /// Most wei per gas for the proposer; the gas price of types 0 and 1.
    #[must_use]
    pub const fn max_priority_fee_per_gas(&self) -> u128 {
        self.summary.max_priority_fee_per_gas
    }

    /// Wei per gas for the proposer at a base fee; none when the fee does not cover the base fee.
    #[must_use]
    pub fn effective_tip(&self, base_fee: u128) -> Option<u128> {
        self.summary.effective_tip(base_fee)
    }

    /// Sender, nonce and prices.
    #[must_use]
    pub const fn summary(&self) -> TransactionSummary {
        self.summary
    }

    /// Gas that it uses at least.
    #[must_use]
    pub const fn intrinsic_gas(&self) -> u64 {
        self.intrinsic_gas
    }

    /// Most wei that it can take from its sender: gas limit times fee, plus value.
    #[must_use]
    pub const fn cost(&self) -> U256 {
        self.cost
    }

    /// Checks what depends on the rules of its block.
    ///
    /// # Errors
    /// The first rule of this fork that it breaks.
    pub fn check_fork(&self, fork: Fork) -> Result<(), PoolError> {
        check_type(&self.raw, fork)?;
        let gas = self.gas_limit;
        if fork >= Fork::Prague && gas < self.floor_gas {
            return Err(PoolError::FloorGas { gas, needed: self.floor_gas });
        }
        if fork >= Fork::Osaka && gas > MAX_TX_GAS_LIMIT_OSAKA {
            return Err(PoolError::GasCap { gas, cap: MAX_TX_GAS_LIMIT_OSAKA });
        }
        Ok(())
    }

    /// Whether it came from another node, not from a client of this one.
    #[must_use]
    pub const fn is_copy(&self) -> bool {
        self.is_copy
    }

    /// The same as a [copy](Self::is_copy).
    #[must_use]
    pub fn into_copy(self) -> Self {
        Self { is_copy: true, ..self }
    }

    /// Size in bytes.
    #[must_use]
    pub fn size(&self) -> usize {
        self.raw.len()
    }
}

/// For which chain a transaction must be signed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SigningChain {
    /// Chain id.
    pub id: u64,
    /// Whether legacy transactions without a chain id count too. They are valid on every chain.
    pub or_any: bool,
    /// The courier of the bridge, whose key is published. No transaction may carry an authorization of it:
    /// anybody could give it code.
    pub courier: Option<Address>,
}

impl From<u64> for SigningChain {
    fn from(id: u64) -> Self {
        Self { id, or_any: false, courier: None }
    }
}

/// Whether EIP-2718 bytes are of type 4, which delegates accounts (EIP-7702).
#[must_use]
pub fn is_set_code(raw: &[u8]) -> bool {
    raw.first() == Some(&TYPE_SET_CODE)
}

/// Checks the type of EIP-2718 bytes against the rules of their block.
///
/// # Errors
/// [`PoolError::SetCode`] before Prague.
pub fn check_type(raw: &[u8], fork: Fork) -> Result<(), PoolError> {
    if is_set_code(raw) && fork < Fork::Prague { Err(PoolError::SetCode) } else { Ok(()) }
}
