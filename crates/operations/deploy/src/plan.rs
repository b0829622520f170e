//! The parameters and the result of a deployment that has no `network.toml`.

use alloy::primitives::{Address, B256};
use ande_client::proposal::Part;
use ande_config::Mode;
use ande_contracts::AndeConsensus;
use ande_primitives::QuorumFraction;

/// Parameters of a deployment.
#[derive(Clone, Debug)]
pub struct DeployPlan {
    /// Chain ID of the L2.
    pub l2_chain_id: u64,
    /// Hash of the L2 genesis block.
    pub genesis_hash: B256,
    /// Heights per window.
    pub rotation: u32,
    /// Windows per epoch.
    pub windows_per_epoch: u32,
    /// Validators that must register before the chain launches.
    pub min_validators: u16,
    /// Consensus mode: open registration, or the validators of one operator.
    pub mode: Mode,
    /// First height whose validator set comes from the contracts, at the start of an epoch. 0 and 1
    /// mean all heights.
    pub first_height: u64,
    /// Era at `first_height`, higher than all earlier eras of the chain. Unused if the contracts
    /// cover all heights.
    pub first_era: u32,
}

impl DeployPlan {
    /// Returns the parameters of the consensus contract: those of the plan on top of a profile's.
    pub(crate) fn config(
        &self,
        mut config: AndeConsensus::ConsensusConfig,
    ) -> AndeConsensus::ConsensusConfig {
        config.l2ChainId = self.l2_chain_id;
        config.l2GenesisHash = self.genesis_hash;
        config.rotationInterval = self.rotation;
        config.windowsPerEpoch = self.windows_per_epoch;
        config.minValidators = self.min_validators;
        config.autoLaunch = true;
        if let Some(schedule) = self.mode.contract_schedule() {
            config.mode = schedule as u8;
            config.permissioned = true;
            let QuorumFraction { num, den } = QuorumFraction::MAJORITY;
            (config.quorumNum, config.quorumDen) = (num, den);
        }
        config
    }

    /// Returns the chain's coordinator.
    pub(crate) fn coordinator(&self, consensus: Address) -> Part {
        let start = (self.first_height > 1).then_some((self.first_height, self.first_era));
        Part::Coordinator { consensus, start }
    }
}

/// The addresses of the contracts that every chain on L1 has.
#[derive(Clone, Copy, Debug)]
pub struct Contracts {
    /// Stake token.
    pub token: Address,
    /// `AndeConsensus`.
    pub consensus: Address,
    /// `AndeSequencerCoordinator`.
    pub coordinator: Address,
}
