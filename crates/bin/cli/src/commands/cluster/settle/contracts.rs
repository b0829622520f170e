//! Deploys and finds the contracts, and funds and registers the members.

use alloy::{
    primitives::{Address, U256},
    providers::Provider as _,
    signers::local::PrivateKeySigner,
};
use ande_client::{
    deployment::{Deployment, signer},
    sender::Sender,
    validator::Owner,
    voting_key,
};
use ande_config::{ClusterConfig, NodeConfig};
use ande_contracts::{AndeConsensus, RunningChainCoordinator};
use ande_deploy::{Contracts, DeployPlan, Profile, running_chain};
use eyre::{Context as _, Result, ensure};

use super::Settle;

/// Returns the addresses of the members' voting keys.
pub(super) fn signers(cluster: &ClusterConfig) -> Vec<Address> {
    cluster.members.iter().map(|member| member.signer).collect()
}

impl Settle {
    /// Deploys contracts in which only `stake_owners` can register. Resumes an interrupted deployment.
    pub(super) async fn make_contracts(
        &self,
        config: &NodeConfig,
        last: &ClusterConfig,
        (owner, profile): (&PrivateKeySigner, Profile),
        stake_owners: &[Address],
        latest: u64,
    ) -> Result<()> {
        let plan = DeployPlan {
            l2_chain_id: config.chain.l2_chain_id,
            genesis_hash: ande_config::genesis_hash(config)?,
            rotation: self.rotation_interval,
            windows_per_epoch: self.windows_per_epoch,
            min_validators: u16::try_from(last.members.len())?,
            mode: last.mode,
            first_height: self.first_height(config, latest)?,
            first_era: last.era.0 + ande_membership::ERA_ROOM,
        };
        // The coordinator fixes the plan.
        let (_, coordinator) = profile.addresses(owner.address());
        if ande_client::provider::provider(&self.l1_rpc)?.get_code_at(coordinator).await?.is_empty()
        {
            let obstacles = self.obstacles(config, last, latest).await;
            let reasons: Vec<_> = obstacles.iter().map(|error| format!("{error:#}")).collect();
            ensure!(reasons.is_empty(), "{}", reasons.join("\n"));
        }
        profile.deploy(&self.l1_rpc, owner, &plan, stake_owners, self.stake_token).await
    }

    /// Gives each unregistered member ether for posting, and its stake's owner what it needs to register.
    pub(super) async fn equip(
        &self,
        last: &ClusterConfig,
        owner: &PrivateKeySigner,
        contracts: &Contracts,
    ) -> Result<()> {
        let with_holder = |(index, signer): (usize, Address)| {
            (signer, self.stake_owners.get(index).copied().unwrap_or(signer))
        };
        let members: Vec<_> = signers(last).into_iter().enumerate().map(with_holder).collect();
        running_chain::equip(&self.l1_rpc, owner, contracts, &members, self.ether).await
    }

    /// Finds the contracts and their first height, and checks that this chain can still use them.
    /// An owner key that was used before points to other contracts.
    pub(super) async fn find(
        &self,
        config: &NodeConfig,
        last: &ClusterConfig,
        consensus: Address,
        latest: u64,
    ) -> Result<(Contracts, u64)> {
        let provider = ande_client::provider::provider(&self.l1_rpc)?;
        let contract = AndeConsensus::new(consensus, &provider);
        let coordinator = contract.coordinator().call().await;
        let coordinator = coordinator
            .wrap_err_with(|| format!("{consensus} is not AndeConsensus on this chain"))?;
        let rules = contract.config().call().await?;
        ensure!(
            (rules.l2ChainId, rules.l2GenesisHash)
                == (config.chain.l2_chain_id, ande_config::genesis_hash(config)?),
            "{consensus} is the contract of another chain; deploy new contracts with an unused \
             owner key"
        );
        let running = RunningChainCoordinator::new(coordinator, &provider);
        let first = running.firstHeight().call().await;
        let first =
            first.wrap_err("these contracts were not deployed for an already running chain")?;
        ensure!(
            latest < first,
            "the chain has passed height {first}, where {consensus} would take over; deploy new \
             contracts with an unused owner key"
        );
        let era = running.firstEra().call().await?;
        ensure!(
            era > last.era.0,
            "{consensus} begins with era {era}, which this chain has used; deploy new contracts \
             with an unused owner key"
        );
        Ok((
            Contracts { token: contract.stakeToken().call().await?, consensus, coordinator },
            first,
        ))
    }

    /// Registers the local member, unless it is registered already or does not vote.
    pub(super) async fn register(
        &self,
        config: &NodeConfig,
        last: &ClusterConfig,
        contracts: &Contracts,
        profile: Profile,
    ) -> Result<()> {
        let own =
            config.keys.validator.as_ref().map(|_| voting_key::address(config)).transpose()?;
        let member = last.members.iter().find(|it| Some(it.signer) == own);
        let Some(member) = member else { return Ok(()) };
        let registered = self.registered(last, contracts.consensus).await?;
        if registered.contains(&member.signer) {
            return Ok(());
        }
        self.check_order(config, last, &registered).wrap_err_with(|| {
            format!("this member is not registered with {} yet", contracts.consensus)
        })?;
        let key = match &self.stake_keystore {
            Some(keystore) => self.password.open(keystore)?,
            None => {
                let remedy = "name the owner of this member's stake with --stake-keystore";
                ensure!(
                    profile == Profile::Development,
                    "this member is not registered yet: {remedy}"
                );
                voting_key::local(config, remedy)?
            }
        };
        let l1 = ande_client::provider::connect(&self.l1_rpc).await?;
        let deployment = Deployment::new(self.l1_rpc.clone(), l1, contracts.consensus);
        let stake = U256::from(deployment.consensus.config().call().await?.minStake);
        let owner =
            Owner { deployment, sender: Sender::with_key(signer(&key)), address: key.address() };
        let endpoint = member.endpoint.as_str().trim_end_matches('/').to_owned();
        let voting = voting_key::open(config)?;
        owner.send_registration(member.node_id.0, endpoint, stake, Some(&*voting)).await
    }
}
