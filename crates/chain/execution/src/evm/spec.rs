//! Which Ethereum a block is of, in the words of the EVM library.

use alloy_consensus::Header;
use alloy_eips::{eip1559::BaseFeeParams, eip7840::BlobParams};
use alloy_evm::{EvmEnv, eth::spec::EthExecutorSpec};
use alloy_hardforks::{EthereumHardfork, EthereumHardforks, ForkCondition};
use alloy_primitives::Address;
use ande_primitives::{fees::step_gas_limit, forks::Fork};

/// The gas of a plain transfer. No transaction uses less.
pub(super) const TRANSFER_GAS: u64 = 21_000;

/// Largest RLP of a block since Osaka (EIP-7934). No block of this chain comes near it.
const MAX_RLP_BLOCK_BYTES: usize = 8 << 20;
const _: () = assert!(ande_primitives::MAX_BLOCK_BYTES < MAX_RLP_BLOCK_BYTES);

/// The rules of one block.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Spec {
    pub(crate) chain_id: u64,
    pub(crate) fork: Fork,
    /// Whose logs are requests (EIP-6110).
    pub(crate) deposit_contract: Address,
    /// The scheduled gas limit, towards which the block moves.
    pub(crate) target_gas_limit: Option<u64>,
}

impl EthereumHardforks for Spec {
    fn ethereum_fork_activation(&self, fork: EthereumHardfork) -> ForkCondition {
        let newest = match self.fork {
            Fork::Cancun => EthereumHardfork::Cancun,
            Fork::Prague => EthereumHardfork::Prague,
            Fork::Osaka => EthereumHardfork::Osaka,
        };
        match fork {
            // The irregular state change of 2016 is of one chain only.
            EthereumHardfork::Dao => ForkCondition::Never,
            fork if fork > newest => ForkCondition::Never,
            fork if fork >= EthereumHardfork::Shanghai => ForkCondition::Timestamp(0),
            _ => ForkCondition::Block(0),
        }
    }
}

impl EthExecutorSpec for Spec {
    fn deposit_contract_address(&self) -> Option<Address> {
        Some(self.deposit_contract)
    }
}

impl Spec {
    /// Returns the gas limit of the block after `parent`.
    pub(crate) fn gas_limit(self, parent: &Header) -> u64 {
        step_gas_limit(parent.gas_limit, self.target_gas_limit.unwrap_or(parent.gas_limit))
    }

    /// The environment that the transactions of a block run in. Only the fields that are known before
    /// they run are read from `header`.
    pub(crate) fn env(self, header: &Header) -> EvmEnv {
        // Without blobs all parameters give the same fee.
        EvmEnv::for_eth_block(header, self, self.chain_id, Some(BlobParams::cancun()))
    }
}

/// Base fee of the block after `parent`, by EIP-1559 with Ethereum's parameters.
pub(crate) fn next_base_fee(parent: &Header) -> u64 {
    BaseFeeParams::ethereum().next_block_base_fee(
        parent.gas_used,
        parent.gas_limit,
        parent.base_fee_per_gas.unwrap_or_default(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_after_the_fork_is_active() {
        use revm::primitives::hardfork::SpecId;
        let header = Header { timestamp: u64::MAX, ..Header::default() };
        let ids = [Fork::Cancun, Fork::Prague, Fork::Osaka].map(|fork| {
            Spec { chain_id: 1, fork, deposit_contract: Address::ZERO, target_gas_limit: None }
                .env(&header)
                .cfg_env
                .spec
        });
        assert_eq!(ids, [SpecId::CANCUN, SpecId::PRAGUE, SpecId::OSAKA]);
    }

    #[test]
    fn the_base_fee_moves_by_an_eighth_at_most() {
        let parent = |gas_used| Header {
            gas_limit: 30_000_000,
            gas_used,
            base_fee_per_gas: Some(1_000_000_000),
            ..Header::default()
        };
        assert_eq!(next_base_fee(&parent(15_000_000)), 1_000_000_000);
        assert_eq!(next_base_fee(&parent(30_000_000)), 1_125_000_000);
        assert_eq!(next_base_fee(&parent(0)), 875_000_000);
    }
}
