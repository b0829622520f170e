//! Checks that the configured contracts are the deployment that this node belongs to.

use std::time::Duration;

use alloy::{
    eips::BlockId,
    primitives::{Address, B256},
    sol_types::SolCall,
};
use ande_contracts::{
    AndeConsensus, AndeSequencerCoordinator as Coordinator, quorum_fraction, schedule_rules,
};
use ande_primitives::{Domain, QuorumFraction, ScheduleRules, genesis_batch_hash};

use crate::{
    ConsensusCapabilities, Coordinators, DeploymentError, L1Client, L1Config, L1Error, compat,
};

/// The contract's parameters that nodes use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ContractConfig {
    /// What the consensus contract can do.
    pub capabilities: ConsensusCapabilities,
    /// Chain id of the L2.
    pub l2_chain_id: u64,
    /// Schedule of the sets.
    pub rules: ScheduleRules,
    /// Quorum of the next set.
    pub quorum: QuorumFraction,
    /// Candidates needed to launch.
    pub min_validators: u16,
    /// Largest set.
    pub max_validators: u16,
    /// Smallest stake in token wei.
    pub min_stake: u128,
    /// Whether the contract launches by itself when enough candidates are there.
    pub auto_launch: bool,
    /// Time without a batch after which anybody may declare a halt.
    pub halt_timeout: Duration,
}

pub(crate) async fn check_deployment(
    client: &L1Client,
    config: &L1Config,
    known: &Coordinators,
    l2_chain_id: u64,
    l2_genesis_hash: B256,
) -> Result<ContractConfig, DeploymentError> {
    let got = client.served_chain_id().await.map_err(DeploymentError::L1)?;
    if got != config.chain_id {
        return Err(DeploymentError::WrongChainId { expected: config.chain_id, got });
    }
    check_consensus(client, config, l2_chain_id).await?;
    check_coordinator(client, config, l2_chain_id).await?;

    let consensus = CheckedContract { client, address: config.consensus, what: CONSENSUS };
    let got = consensus.call(&AndeConsensus::coordinatorCall {}).await?;
    if got != config.coordinator
        && got != successor(client, config, known).await.map_err(DeploymentError::L1)?
    {
        return Err(DeploymentError::CoordinatorMismatch { expected: config.coordinator, got });
    }
    let expected = genesis_batch_hash(l2_chain_id, l2_genesis_hash);
    let got = consensus.call(&AndeConsensus::genesisBatchHashCall {}).await?;
    if got != expected {
        let got = consensus.call(&AndeConsensus::configCall {}).await?.l2GenesisHash;
        return Err(DeploymentError::GenesisMismatch { expected: l2_genesis_hash, got });
    }
    read_config(client, config.consensus).await.map_err(DeploymentError::L1)
}

/// Returns the last successor of the configured coordinator, or that coordinator if it has none.
async fn successor(
    client: &L1Client,
    config: &L1Config,
    known: &Coordinators,
) -> Result<Address, L1Error> {
    let latest = client.latest_block().await?;
    Ok(known.at(client, config.consensus, &latest).await?.present())
}

/// Reads the contract's parameters at the latest block.
///
/// # Errors
/// L1 cannot be read, or the values cannot be used.
pub async fn read_config(client: &L1Client, consensus: Address) -> Result<ContractConfig, L1Error> {
    let config = client.call(consensus, &AndeConsensus::configCall {}, BlockId::latest()).await?;
    Ok(ContractConfig {
        capabilities: ConsensusCapabilities::read(client, consensus, BlockId::latest()).await?,
        l2_chain_id: config.l2ChainId,
        rules: schedule_rules(&config)?,
        quorum: quorum_fraction(config.quorumNum, config.quorumDen)?,
        min_validators: config.minValidators,
        max_validators: config.maxValidators,
        min_stake: config.minStake.to(),
        auto_launch: config.autoLaunch,
        halt_timeout: Duration::from_secs(config.haltTimeout.into()),
    })
}

const CONSENSUS: &str = "AndeConsensus";
const COORDINATOR: &str = "AndeSequencerCoordinator";

/// A contract whose identity is being checked. A revert or an unexpected result means that it is
/// another contract.
struct CheckedContract<'a> {
    client: &'a L1Client,
    address: Address,
    what: &'static str,
}

impl CheckedContract<'_> {
    async fn call<C: SolCall>(&self, call: &C) -> Result<C::Return, DeploymentError> {
        self.client.call(self.address, call, BlockId::latest()).await.map_err(|error| match error {
            L1Error::NoCode(address) => DeploymentError::NoCode(address),
            L1Error::Reverted(_) | L1Error::WrongAnswer { .. } => {
                self.wrong(format!("{}: {error}", C::SIGNATURE))
            }
            other => DeploymentError::L1(other),
        })
    }

    async fn has_code(&self) -> Result<(), DeploymentError> {
        let code = self.client.code(self.address).await.map_err(DeploymentError::L1)?;
        if code.is_empty() { Err(DeploymentError::NoCode(self.address)) } else { Ok(()) }
    }

    fn check_version(&self, version: &str) -> Result<(), DeploymentError> {
        compat::check_version(version).map_err(|why| self.wrong(why))
    }

    fn wrong(&self, why: String) -> DeploymentError {
        DeploymentError::WrongContract { address: self.address, expected: self.what, why }
    }
}

async fn check_consensus(
    client: &L1Client,
    config: &L1Config,
    l2_chain_id: u64,
) -> Result<(), DeploymentError> {
    let contract = CheckedContract { client, address: config.consensus, what: CONSENSUS };
    contract.has_code().await?;
    // Both contracts have a version, but only the consensus contract has a domain separator.
    let got = contract.call(&AndeConsensus::domainSeparatorCall {}).await?;
    contract.check_version(&contract.call(&AndeConsensus::versionCall {}).await?)?;
    let served = contract.call(&AndeConsensus::configCall {}).await?.l2ChainId;
    if served != l2_chain_id {
        return Err(DeploymentError::L2ChainMismatch { expected: l2_chain_id, got: served });
    }
    let expected = Domain::new(config.chain_id, config.consensus, l2_chain_id).separator();
    if got != expected {
        return Err(DeploymentError::DomainMismatch { expected, got });
    }
    Ok(())
}

async fn check_coordinator(
    client: &L1Client,
    config: &L1Config,
    l2_chain_id: u64,
) -> Result<(), DeploymentError> {
    let contract = CheckedContract { client, address: config.coordinator, what: COORDINATOR };
    contract.has_code().await?;
    let got = contract.call(&Coordinator::consensusCall {}).await?;
    if got != config.consensus {
        return Err(DeploymentError::ConsensusMismatch { expected: config.consensus, got });
    }
    contract.check_version(&contract.call(&Coordinator::versionCall {}).await?)?;
    let served = contract.call(&Coordinator::l2ChainIdCall {}).await?;
    if served != l2_chain_id {
        return Err(DeploymentError::L2ChainMismatch { expected: l2_chain_id, got: served });
    }
    Ok(())
}
