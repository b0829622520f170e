//! Deploys and finds the contracts, and funds and registers the members.

use alloy::{
    primitives::{Address, U256},
    providers::Provider as _,
};
use ande_config::{ClusterConfig, ClusterMember, NodeConfig};
use ande_contracts::{AndeConsensus, AndeToken, RunningChainCoordinator};
use ande_devnet::{Account, Contracts, DeployPlan};
use eyre::{Context as _, Result, ensure};

use super::{Settle, profile::Profile};
use crate::{
    deployment::signer,
    send::{Call, send},
    voting_key,
};

impl Settle {
    /// Deploys contracts in which only the members can register. Resumes an interrupted deployment.
    pub(super) async fn make_contracts(
        &self,
        config: &NodeConfig,
        last: &ClusterConfig,
        (owner, profile): (&Account, Profile),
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
        if owner.provider().get_code_at(coordinator).await?.is_empty() {
            let obstacles = self.obstacles(config, last, latest).await;
            let reasons: Vec<_> = obstacles.iter().map(|error| format!("{error:#}")).collect();
            ensure!(reasons.is_empty(), "{}", reasons.join("\n"));
        }
        let members: Vec<_> = last.members.iter().map(|member| member.signer).collect();
        profile.deploy(owner, &plan, &members).await
    }

    /// Gives each unregistered member the permission, stake and ether it needs to register.
    pub(super) async fn equip(
        &self,
        last: &ClusterConfig,
        owner: &Account,
        contracts: &Contracts,
    ) -> Result<()> {
        let consensus = AndeConsensus::new(contracts.consensus, owner.provider());
        let token = AndeToken::new(contracts.token, owner.provider());
        let stake = U256::from(consensus.config().call().await?.minStake);
        for ClusterMember { signer, .. } in &last.members {
            let signer = *signer;
            if consensus.idOfSigner(signer).call().await? != 0 {
                continue;
            }
            if !consensus.isAllowed(signer).call().await? {
                let call = consensus.setAllowed(signer, true);
                owner.send("setAllowed", call.into_transaction_request()).await?;
            }
            if token.balanceOf(signer).call().await? < stake {
                let call = token.transfer(signer, stake);
                owner.send("transfer the stake", call.into_transaction_request()).await?;
            }
            if owner.provider().get_balance(signer).await? < self.ether {
                owner.send_ether(signer, self.ether).await?;
            }
        }
        Ok(())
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
        let provider = crate::deployment::provider(&self.l1_rpc)?;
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
        let key = voting_key::local(config, "register it with `ande validator register --key`")?;
        let account = Account::new(self.l1_rpc.as_str(), signer(&key))?;
        let consensus = AndeConsensus::new(contracts.consensus, account.provider());
        let stake = U256::from(consensus.config().call().await?.minStake);
        let token = AndeToken::new(contracts.token, account.provider());
        let call = token.approve(contracts.consensus, stake);
        account.send("approve the stake", call.into_transaction_request()).await?;
        let endpoint = member.endpoint.as_str().trim_end_matches('/').to_owned();
        let call = AndeConsensus::registerValidatorCall {
            p2pPeerId: member.node_id.0,
            rpcEndpoint: endpoint,
            stake,
        };
        let l1 = crate::deployment::provider(&self.l1_rpc)?;
        send(&l1, &Call::new(contracts.consensus, &call), &signer(&key)).await.map(drop)
    }
}
