//! The contracts of a local chain: deployed, configured, validators registered.

use alloy::{
    primitives::{Address, B256, utils::parse_ether},
    providers::Provider as _,
};
use ande_client::amount::wei;
use ande_config::Mode;
use ande_contracts::{AndeConsensus, AndeSequencerCoordinator, AndeToken, RunningChainCoordinator};
use ande_deploy::nodes::keys::NodeKeys;
use ande_primitives::QuorumFraction;
use eyre::{Result, ensure};

use crate::account::Account;

/// Stake of each validator in whole tokens: the contract's minimum.
pub(crate) const STAKE: u64 = 1_000;
/// Ether given to each validator for its own transactions and for posting batches. The bank has
/// 10,000.
const VALIDATOR_ETHER: &str = "200";

/// Parameters of a deployment.
#[derive(Clone, Debug)]
pub struct DeployPlan {
    /// Chain id of the L2.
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
    #[must_use]
    pub fn config(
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
}

/// Addresses of fresh contracts.
#[derive(Clone, Copy, Debug)]
pub struct Contracts {
    /// Stake token.
    pub token: Address,
    /// `AndeConsensus`.
    pub consensus: Address,
    /// `AndeSequencerCoordinator`.
    pub coordinator: Address,
}

impl Contracts {
    /// Addresses that the consensus contract and the coordinator get from the first transactions of
    /// an account.
    #[must_use]
    pub fn first_of(account: Address) -> (Address, Address) {
        (account.create(CONSENSUS_STEP), account.create(COORDINATOR_STEP))
    }
}

/// Position of the transaction that makes the consensus contract.
const CONSENSUS_STEP: u64 = 0;
/// Position of the transaction that configures it.
const CONFIGURE_STEP: u64 = 1;
/// Position of the transaction that makes the coordinator.
const COORDINATOR_STEP: u64 = 2;
/// Transactions of a deployment.
pub(crate) const STEPS: u64 = 4;

/// Deploys and configures the contracts with the first transactions of the bank. Its nonce says how
/// far an earlier run came.
///
/// # Errors
/// When a transaction fails, or the first transactions of the bank were others.
pub async fn deploy(bank: &Account, plan: &DeployPlan) -> Result<Contracts> {
    let provider = bank.provider();
    let (consensus, coordinator) = Contracts::first_of(bank.address());
    let done = bank.nonce().await?;
    // Repeating a pending step would shift the addresses of the later contracts.
    ensure!(
        done >= STEPS || provider.get_transaction_count(bank.address()).pending().await? <= done,
        "a transaction from {} is still pending: try again once it is included",
        bank.address()
    );
    if done == CONSENSUS_STEP {
        let request = AndeConsensus::deploy_builder(provider).into_transaction_request();
        bank.send("deploy AndeConsensus", request).await?;
    }
    let contract = AndeConsensus::new(consensus, provider.clone());
    if done <= CONFIGURE_STEP {
        let config = plan.config(contract.config().call().await?);
        bank.send("configure", contract.configure(config).into_transaction_request()).await?;
    }
    if done <= COORDINATOR_STEP {
        let deployment = match plan.first_height {
            0 | 1 => AndeSequencerCoordinator::deploy_builder(provider, consensus),
            first => {
                RunningChainCoordinator::deploy_builder(provider, consensus, first, plan.first_era)
            }
        };
        bank.send("deploy the coordinator", deployment.into_transaction_request()).await?;
    }
    if done < STEPS {
        let call = contract.setCoordinator(coordinator);
        bank.send("setCoordinator", call.into_transaction_request()).await?;
    }
    existing(bank).await
}

/// The contracts that the first transactions of the bank made.
///
/// # Errors
/// When they made something else.
pub(crate) async fn existing(bank: &Account) -> Result<Contracts> {
    let (consensus, coordinator) = Contracts::first_of(bank.address());
    let contract = AndeConsensus::new(consensus, bank.provider());
    let found = contract.coordinator().call().await;
    ensure!(
        found.is_ok_and(|found| found == coordinator),
        "L1 returns no valid response for the contract at {consensus}, or the deployer account {} \
         has been used before; start with a new chain",
        bank.address()
    );
    Ok(Contracts { token: contract.stakeToken().call().await?, consensus, coordinator })
}

/// Lets an address register although the contract is permissioned.
///
/// # Errors
/// When the transaction fails.
pub(crate) async fn allow(bank: &Account, consensus: Address, owner: Address) -> Result<()> {
    let consensus = AndeConsensus::new(consensus, bank.provider());
    let call = consensus.setAllowed(owner, true);
    bank.send("setAllowed", call.into_transaction_request()).await?;
    Ok(())
}

/// Gives ether and tokens to a future validator.
///
/// # Errors
/// When a transaction fails.
pub async fn fund(bank: &Account, token: Address, to: Address, tokens: u64) -> Result<()> {
    bank.send_ether(to, parse_ether(VALIDATOR_ETHER)?).await?;
    let token = AndeToken::new(token, bank.provider());
    bank.send("transfer", token.transfer(to, wei(tokens)).into_transaction_request()).await?;
    Ok(())
}

/// Approves the stake and registers a validator with its own key; returns its id.
///
/// # Errors
/// When a transaction fails.
pub async fn register(
    url: &str,
    contracts: &Contracts,
    keys: &NodeKeys,
    endpoint: &str,
    tokens: u64,
) -> Result<u32> {
    let account = Account::new(url, keys.validator.clone())?;
    let token = AndeToken::new(contracts.token, account.provider());
    account
        .send("approve", token.approve(contracts.consensus, wei(tokens)).into_transaction_request())
        .await?;
    let consensus = AndeConsensus::new(contracts.consensus, account.provider());
    let call = consensus.registerValidator(keys.node_id().0, endpoint.to_owned(), wei(tokens));
    account.send("registerValidator", call.into_transaction_request()).await?;
    Ok(consensus.idOfSigner(keys.address()).call().await?)
}
