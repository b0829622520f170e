//! Creates the chain of a cluster, or continues it with the same parameters.

use std::path::Path;

use alloy::primitives::Address;
use ande_config::Mode;
use ande_deploy::{
    DeployPlan,
    development::existing,
    fees::devnet_schedule,
    genesis::{Executor, add_accounts, enforce_inclusion_lists_in, write_genesis_of},
};
use eyre::{Context as _, Result, bail, ensure};

use super::ClusterConfig;
use crate::{
    account::Account,
    anvil::{Anvil, L1_FINAL_AFTER},
    deployment::{Deployment, Registered},
    local_contracts::{complete_genesis, deploy, ensure_sponsor, local_surplus},
    node::Node,
    ports::Ports,
    staking::{allow, fund, register},
};

/// Makes the genesis and, where the chain settles, the L1 with contracts and validators.
///
/// # Errors
/// Names the step that failed.
pub(super) async fn new_chain(
    config: &ClusterConfig,
    anvil: &mut Anvil,
    nodes: &[Node],
    attesters: &[Node],
    say: &dyn Fn(&str),
) -> Result<Deployment> {
    let (executor, l2_chain_id) = (config.executor, config.l2_chain_id);
    ensure!(
        attesters.is_empty() || (config.settles && executor == Executor::Evm),
        "attesters need a bridge, and a bridge needs the EVM and an L1"
    );
    let mut deployment = Deployment {
        mode: config.mode,
        l1_chain_id: 0,
        l2_chain_id,
        token: Address::ZERO,
        consensus: Address::ZERO,
        coordinator: Address::ZERO,
        executor,
        genesis_hash: write_genesis_of(
            config.fork,
            config.gas_limit,
            &config.dir,
            executor,
            l2_chain_id,
        )?,
        fees: config.fees,
        rotation: config.rotation,
        windows_per_epoch: config.windows_per_epoch,
        block_time_ms: u64::try_from(config.block_time.as_millis())?,
        ports: config.ports.clone(),
        validators: (1..)
            .zip(nodes)
            .map(|(id, node)| Registered {
                id,
                address: node.address(),
                node_id: node.keys().node_id(),
            })
            .collect(),
    };
    if let Some(accounts) = &config.accounts {
        deployment.genesis_hash = add_accounts(&config.dir, accounts)?;
    }
    if config.enforces_lists {
        deployment.genesis_hash = enforce_inclusion_lists_in(&config.dir)?;
    }
    let bridge_on = (!attesters.is_empty()).then_some(config.l1_chain_id);
    if bridge_on.is_some() || config.fees.is_some() {
        let schedule = config.fee_schedule.clone().unwrap_or(devnet_schedule(local_surplus()?));
        deployment.genesis_hash = complete_genesis(&config.dir, bridge_on, config.fees, &schedule)?;
    }
    if config.settles {
        anvil.forget_state()?;
        say(&format!("starting the L1 (anvil) on port {}", config.ports.settlement));
        anvil.start().await.wrap_err("cannot start the L1")?;
        say(&format!("deploying the contracts, registering {} validators", nodes.len()));
        settle(&mut deployment, config, anvil, nodes, attesters).await?;
    }
    Ok(deployment)
}

/// Deploys the contracts and registers the validators.
async fn settle(
    deployment: &mut Deployment,
    config: &ClusterConfig,
    anvil: &Anvil,
    nodes: &[Node],
    attesters: &[Node],
) -> Result<()> {
    let url = anvil.url();
    let bank = Account::bank(&url)?;
    let plan = DeployPlan {
        l2_chain_id: deployment.l2_chain_id,
        genesis_hash: deployment.genesis_hash,
        rotation: deployment.rotation,
        windows_per_epoch: deployment.windows_per_epoch,
        min_validators: u16::try_from(nodes.len())?,
        mode: deployment.mode,
        first_height: 0,
        first_era: 0,
    };
    anvil.mine_instantly().await?;
    let committee = attesters.iter().map(|it| (it.address(), it.rpc_url())).collect();
    let contracts = deploy(&config.dir, &url, &plan, committee).await?;
    ensure_sponsor(&url, contracts.consensus).await?;
    for ((node, tokens), validator) in
        nodes.iter().zip(&config.stakes).zip(&mut deployment.validators)
    {
        if deployment.mode != Mode::Contract {
            allow(&bank, contracts.consensus, node.address()).await?;
        }
        fund(&bank, contracts.token, node.address(), *tokens).await?;
        validator.id = register(&url, &contracts, node.keys(), &node.rpc_url(), *tokens).await?;
    }
    if config.l1_final_after > L1_FINAL_AFTER {
        // Nodes wait until the launch is final.
        anvil.mine_until_final().await?;
    }
    anvil.mine_in_intervals().await?;
    deployment.l1_chain_id = config.l1_chain_id;
    deployment.token = contracts.token;
    deployment.consensus = contracts.consensus;
    deployment.coordinator = contracts.coordinator;
    Ok(())
}

/// Starts the L1 of an earlier run again, where there is one, and adds the sponsor if it has none.
///
/// # Errors
/// When its state is lost or older than the chain.
pub(super) async fn continue_chain(
    stored: &Deployment,
    anvil: &mut Anvil,
    dir: &Path,
) -> Result<()> {
    if !stored.settles() {
        return Ok(());
    }
    ensure!(
        anvil.has_state(),
        "the L1 state is missing; remove {} to start a new chain",
        dir.display()
    );
    anvil.start().await.wrap_err("cannot start the L1")?;
    let bank = Account::bank(&anvil.url())?;
    existing(bank.provider(), bank.address()).await.wrap_err_with(|| {
        format!(
            "the L1 state is older than the rollup's; remove {} to start a new chain",
            dir.display()
        )
    })?;
    ensure_sponsor(&anvil.url(), stored.consensus).await
}

fn shown(is_there: bool) -> String {
    if is_there { "present" } else { "absent" }.to_owned()
}

/// A chain cannot change its rules by being restarted.
pub(super) fn check_unchanged(stored: &Deployment, config: &ClusterConfig) -> Result<()> {
    let mut differences = Vec::new();
    let mut compare = |what: &str, have: String, want: String| {
        if have != want {
            differences.push(format!("{what} is {have}, asked for {want}"));
        }
    };
    compare("mode", stored.mode.name().into(), config.mode.name().into());
    compare("the L1", shown(stored.settles()), shown(config.settles));
    if let Some(chain_id) = stored.settles_on() {
        compare("L1 chain id", chain_id.to_string(), config.l1_chain_id.to_string());
    }
    compare("L2 chain id", stored.l2_chain_id.to_string(), config.l2_chain_id.to_string());
    compare("executor", stored.executor.name().into(), config.executor.name().into());
    compare("rotation", stored.rotation.to_string(), config.rotation.to_string());
    compare(
        "windows per epoch",
        stored.windows_per_epoch.to_string(),
        config.windows_per_epoch.to_string(),
    );
    compare("validators", stored.validators.len().to_string(), config.stakes.len().to_string());
    let attesters = |ports: &Ports| ports.attesters.len().to_string();
    compare("attesters", attesters(&stored.ports), attesters(&config.ports));
    compare(
        "block time",
        format!("{} ms", stored.block_time_ms),
        format!("{} ms", config.block_time.as_millis()),
    );
    if differences.is_empty() && stored.ports != config.ports {
        differences.push("the ports differ (--port-offset)".to_owned());
    }
    if differences.is_empty() {
        return Ok(());
    }
    bail!(
        "the chain in {dir} was created with different options: {}. Use the same options, choose \
         another --dir, or remove {dir}",
        differences.join("; "),
        dir = config.dir.display(),
    )
}
