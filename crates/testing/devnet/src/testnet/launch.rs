//! Launches a testnet: has its contracts deployed, and registers its validators.

use std::path::Path;

use alloy::primitives::Address;
use ande_config::Mode;
use ande_contracts::AndeConsensus;
use ande_deploy::{
    Contracts, DeployPlan,
    development::{STEPS, existing, local_sponsor},
    nodes::keys::NodeKeys,
};
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use serde::Serialize;

use super::parameters::{L1_BLOCK_TIME_SECS, SECRETS_DIR, Testnet};
use crate::{
    account::Account,
    anvil::{mine_in_intervals, mine_instantly},
    local_contracts::{BridgeContracts, deploy, ensure_sponsor, has_gate},
    staking::{fund, register},
};

/// Addresses of the deployed contracts.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct TestnetContracts {
    /// Stake token.
    pub token: Address,
    /// `AndeConsensus`.
    pub consensus: Address,
    /// `AndeSequencerCoordinator`.
    pub coordinator: Address,
    /// `AndeSponsor`.
    pub sponsor: Address,
    /// Bridge and rewards, where the genesis has the gate.
    #[serde(flatten)]
    pub bridge: Option<BridgeContracts>,
    /// Whether all of it was there before.
    pub was_there: bool,
}

/// Deploys the contracts of the testnet in `dir` and registers its validators. Skips the steps that
/// an earlier run completed.
///
/// # Errors
/// The directory has no testnet, L1 does not respond or was used for something else, or a
/// transaction fails.
pub async fn launch_testnet(
    dir: &Path,
    l1_url: &str,
    say: &dyn Fn(&str),
) -> Result<TestnetContracts> {
    let testnet = Testnet::load(dir)?.wrap_err_with(|| {
        format!(
            "there is no testnet in {dir}; first run: ande init testnet --dir {dir}",
            dir = dir.display()
        )
    })?;
    let bank = Account::bank(l1_url)?;
    let missing = missing(&testnet, &bank).await?;
    let was_there = missing.is_empty();
    let contracts = if was_there {
        say("the contracts are already deployed and the validators are registered");
        existing(bank.provider(), bank.address()).await?
    } else {
        mine_instantly(l1_url).await?;
        let done = deploy_and_register(dir, l1_url, &testnet, &bank, &missing, say).await;
        let back = mine_in_intervals(l1_url, L1_BLOCK_TIME_SECS).await;
        let contracts = done?;
        back?;
        contracts
    };
    ensure_sponsor(l1_url, contracts.consensus).await?;
    Ok(TestnetContracts {
        token: contracts.token,
        consensus: contracts.consensus,
        coordinator: contracts.coordinator,
        sponsor: local_sponsor()?,
        bridge: BridgeContracts::load(dir)?,
        was_there,
    })
}

/// Positions of the validators that are not registered; all of them without contracts.
async fn missing(testnet: &Testnet, bank: &Account) -> Result<Vec<usize>> {
    let all = (0..testnet.validators.len()).collect();
    let steps = bank.nonce().await.wrap_err("L1 does not respond")?;
    if steps < STEPS {
        return Ok(all);
    }
    let consensus = AndeConsensus::new(testnet.consensus, bank.provider());
    let mut missing = Vec::new();
    for index in all {
        let validator = &testnet.validators[index];
        let id = consensus.idOfSigner(validator.address).call().await;
        let id =
            id.wrap_err_with(|| format!("L1 has a different contract at {}", testnet.consensus))?;
        if id == 0 {
            missing.push(index);
        }
    }
    // Keys that joined another testnet's contracts would count there as validators that are gone.
    ensure!(
        missing.len() < testnet.validators.len()
            || consensus.getValidators(1, 1).call().await?.is_empty(),
        "L1 has the validators of another testnet: use that testnet's directory, or remove its \
         chain with `docker compose down -v`"
    );
    Ok(missing)
}

async fn deploy_and_register(
    dir: &Path,
    l1_url: &str,
    testnet: &Testnet,
    bank: &Account,
    missing: &[usize],
    say: &dyn Fn(&str),
) -> Result<Contracts> {
    say("deploying the contracts");
    let plan = DeployPlan {
        l2_chain_id: testnet.l2_chain_id,
        genesis_hash: testnet.genesis_hash,
        rotation: testnet.rotation,
        windows_per_epoch: testnet.windows_per_epoch,
        min_validators: u16::try_from(testnet.validators.len())?,
        mode: Mode::Contract,
        first_height: 0,
        first_era: 0,
    };
    ensure!(
        !testnet.attesters.is_empty() || !has_gate(dir)? || bank.nonce().await? > STEPS,
        "{} is from an earlier release and has no attesters, which a new bridge needs; create a \
         new directory with `ande init testnet`",
        dir.display()
    );
    let committee = testnet.attesters.iter().map(|it| (it.address, it.endpoint.clone())).collect();
    let contracts = deploy(dir, l1_url, &plan, committee).await?;
    for index in missing {
        let validator = &testnet.validators[*index];
        say(&format!("registering {} ({})", validator.name, validator.address));
        let keys = NodeKeys::load(&dir.join(SECRETS_DIR).join(&validator.name))?;
        ensure!(
            keys.address() == validator.address && keys.node_id() == validator.node_id,
            "the keys of {} differ from those that the testnet was created with",
            validator.name
        );
        fund(bank, contracts.token, validator.address, testnet.stake).await?;
        register(l1_url, &contracts, &keys, &validator.endpoint, testnet.stake).await?;
    }
    Ok(contracts)
}
