//! `ande cluster settle`: adds L1 settlement to a running cluster, from a future height.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use alloy::{
    primitives::{Address, U256},
    providers::Provider as _,
};
use ande_config::{ClusterConfig, ClusterMember, NodeConfig, Overrides};
use ande_contracts::{AndeConsensus, AndeToken, RunningChainCoordinator};
use ande_devnet::{Account, Contracts, DeployPlan, deploy, has_configured, parse_duration};
use ande_keys::{read_configured_key, read_text, read_validator_key, replace_text};
use ande_l1::{L1Client, Timing, check_timing};
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use serde::Serialize;
use url::Url;

use super::members::{local_provider, voters};
use crate::{
    address::parse_address,
    amount::parse_tokens,
    config_file::ConfigFile,
    deployment::signer,
    output::{Output, note},
    send::{refused, send_for_receipt},
};

#[derive(Debug, Args)]
#[command(
    after_help = "Run this command on each member's machine: with --owner-key on the first, with \
    --consensus on the others. Then restart the nodes one at a time. --dry-run lists the steps \
    and how to undo each.\n\n\
    Examples:\n  \
    ande cluster settle --config node.toml --l1-rpc https://l1.example --owner-key owner.key --dry-run\n  \
    ande cluster settle --config node.toml --l1-rpc https://l1.example --owner-key owner.key --in 2h\n  \
    ande cluster settle --config node.toml --l1-rpc https://l1.example --consensus 0x5FbD..."
)]
pub(crate) struct Settle {
    #[command(flatten)]
    config: ConfigFile,
    /// L1 JSON-RPC endpoint
    #[arg(long, value_name = "URL")]
    l1_rpc: Url,
    /// Key file of an unused, funded L1 account, which deploys and owns the contracts and gives
    /// each member its stake and ether
    #[arg(long, value_name = "FILE", required_unless_present = "consensus")]
    owner_key: Option<PathBuf>,
    /// Address of the consensus contract that this command deployed on another machine
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address, conflicts_with = "owner_key")]
    consensus: Option<Address>,
    /// Minimum time until the contracts take over; restart all nodes before then
    #[arg(long = "in", value_name = "TIME", default_value = "2h", value_parser = parse_duration)]
    time: Duration,
    /// Blocks per proposer window
    #[arg(long, value_name = "BLOCKS", default_value_t = 100)]
    rotation_interval: u32,
    /// Windows per epoch; the validator set is fixed for an epoch
    #[arg(long, value_name = "NUMBER", default_value_t = 12)]
    windows_per_epoch: u32,
    /// Deploy even though an epoch is shorter than the time a batch needs to become final; use it
    /// if you will change l1.finality or batcher.interval_ms
    #[arg(long)]
    allow_short_epochs: bool,
    /// Ether that the owner sends each member to pay for posting batches
    #[arg(long, value_name = "ETHER", default_value = "0.5", value_parser = parse_tokens)]
    ether: U256,
    /// List the steps and how to undo each, without doing anything
    #[arg(long)]
    dry_run: bool,
}

/// Progress of adding L1 settlement.
#[derive(Debug, Serialize)]
struct Settling {
    consensus: Address,
    coordinator: Address,
    /// First height whose validator set comes from the contracts.
    first_height: u64,
    /// The next height of the chain.
    next_height: u64,
    /// Members that are registered.
    registered: usize,
    members: usize,
    launched: bool,
}

/// One step of the `--dry-run` plan.
#[derive(Debug, Serialize)]
struct Step {
    what: String,
    way_back: &'static str,
}

impl Settle {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let config = self.config.node_with_members().await?;
        let last = config.clusters.last().cloned().wrap_err(
            "this chain already settles on L1: see `ande validator` and docs/explanation/modes.md",
        )?;
        ensure!(
            config.clusters.iter().all(|cluster| cluster.fallback.is_none()),
            "this chain has fallen back from a contract and cannot settle again: its forced \
             transaction queue would restart"
        );
        let last = ClusterConfig { members: voters(last.mode, &last.members).to_vec(), ..last };
        let latest = local_provider(&config)?.get_block_number().await;
        let latest = latest.wrap_err("the local node does not respond")?;
        if self.dry_run {
            let first = self.first_height(&config, latest)?;
            if let Err(error) = self.check_epochs(&config).await {
                note(&format!("{error:#}"));
            }
            return output.show(&steps(&last, first), |steps| lines(steps));
        }
        let owner = self.owner_key.as_deref().map(read_validator_key).transpose()?;
        let owner =
            owner.map(|key| Account::new(self.l1_rpc.as_str(), signer(&key))).transpose()?;
        let configured = config.later_contract.as_ref().map(|later| later.l1.consensus);
        let made = owner.as_ref().map(|owner| Contracts::first_of(owner.address()).0);
        let consensus = made.or(self.consensus).or(configured);
        let consensus = consensus.wrap_err("no contract address: pass --consensus")?;
        ensure!(
            configured.is_none_or(|configured| configured == consensus),
            "[l1] in {} names different contracts: correct or remove it, then try again",
            self.config.path.display()
        );
        if let Some(owner) = &owner {
            self.make_contracts(&config, &last, owner, latest).await?;
        }
        let (contracts, first) = self.find(&config, consensus, latest).await?;
        if let Some(owner) = &owner {
            self.equip(&last, owner, &contracts).await?;
        }
        let l1 = crate::deployment::provider(&self.l1_rpc)?;
        self.register(&config, &last, &contracts).await?;
        let chain_id = l1.get_chain_id().await?;
        self.write(&config, &contracts, chain_id, first)?;
        let consensus = AndeConsensus::new(contracts.consensus, &l1);
        let mut registered = 0;
        for member in &last.members {
            let id = consensus.idOfSigner(member.signer).call().await.map_err(refused)?;
            registered += usize::from(id != 0);
        }
        let settling = Settling {
            consensus: contracts.consensus,
            coordinator: contracts.coordinator,
            first_height: first,
            next_height: latest + 1,
            registered,
            members: last.members.len(),
            launched: consensus.launched().call().await.map_err(refused)?,
        };
        output.show(&settling, |it| it.lines(&self.l1_rpc))
    }

    fn epoch_blocks(&self) -> u64 {
        u64::from(self.rotation_interval) * u64::from(self.windows_per_epoch)
    }

    /// Rejects epochs that are too short. The contracts fix the epoch length permanently, and with
    /// short epochs nodes stall in every epoch or do not start.
    async fn check_epochs(&self, config: &NodeConfig) -> Result<()> {
        if self.allow_short_epochs {
            return Ok(());
        }
        let chain_id = crate::deployment::provider(&self.l1_rpc)?.get_chain_id().await;
        let chain_id = chain_id.wrap_err("the L1 endpoint does not respond")?;
        let client =
            L1Client::new(std::slice::from_ref(&self.l1_rpc), chain_id, config.l1.timeout)?;
        let timing = Timing::at_best(
            config.chain.block_time,
            config.batcher.interval,
            config.l1.poll_interval,
        );
        let timing = timing.measured(&client, config.l1.finality).await?;
        check_timing(self.epoch_blocks(), &timing).wrap_err(
            "the contracts would permanently fix an epoch length that is too short: raise \
             --windows-per-epoch, or pass --allow-short-epochs",
        )
    }

    /// Returns the first epoch boundary that the chain cannot reach within `--in`.
    fn first_height(&self, config: &NodeConfig, latest: u64) -> Result<u64> {
        let epoch = self.epoch_blocks();
        ensure!(epoch > 0, "an epoch needs at least one block");
        let blocks = self.time.as_millis().div_ceil(config.chain.block_time.as_millis().max(1));
        Ok((latest + 1 + u64::try_from(blocks)?).next_multiple_of(epoch))
    }

    /// Deploys contracts in which only the members can register. Resumes an interrupted deployment.
    async fn make_contracts(
        &self,
        config: &NodeConfig,
        last: &ClusterConfig,
        owner: &Account,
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
        if !has_configured(owner).await? {
            self.check_epochs(config).await?;
        }
        deploy(owner, &plan).await.map(|_| ())
    }

    /// Gives each unregistered member the permission, stake and ether it needs to register.
    async fn equip(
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
    async fn find(
        &self,
        config: &NodeConfig,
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
        let first = RunningChainCoordinator::new(coordinator, &provider).firstHeight().call().await;
        let first =
            first.wrap_err("these contracts were not deployed for an already running chain")?;
        ensure!(
            latest < first,
            "the chain has passed height {first}, where {consensus} would take over; deploy new \
             contracts with an unused owner key"
        );
        Ok((
            Contracts { token: contract.stakeToken().call().await?, consensus, coordinator },
            first,
        ))
    }

    /// Registers the local member, unless it is registered already or does not vote.
    async fn register(
        &self,
        config: &NodeConfig,
        last: &ClusterConfig,
        contracts: &Contracts,
    ) -> Result<()> {
        let Some(key) = &config.keys.validator else { return Ok(()) };
        let key = read_configured_key(key)?;
        let member = last.members.iter().find(|it| it.signer == key.address());
        let Some(member) = member else { return Ok(()) };
        let account = Account::new(self.l1_rpc.as_str(), signer(&key))?;
        let consensus = AndeConsensus::new(contracts.consensus, account.provider());
        if consensus.idOfSigner(member.signer).call().await? != 0 {
            return Ok(());
        }
        let stake = U256::from(consensus.config().call().await?.minStake);
        let token = AndeToken::new(contracts.token, account.provider());
        let call = token.approve(contracts.consensus, stake);
        account.send("approve the stake", call.into_transaction_request()).await?;
        let endpoint = member.endpoint.as_str().trim_end_matches('/').to_owned();
        let call = consensus.registerValidator(member.node_id.0, endpoint, stake);
        send_for_receipt(call, &signer(&key)).await.map(drop)
    }

    /// Appends `[l1]` to the local configuration file, unless the file has it already.
    fn write(
        &self,
        config: &NodeConfig,
        contracts: &Contracts,
        chain_id: u64,
        first: u64,
    ) -> Result<()> {
        if let Some(later) = &config.later_contract {
            ensure!(
                later.first.0 == first,
                "l1.first_height in {} must be {first}, as in the contracts",
                self.config.path.display()
            );
            return Ok(());
        }
        let section = format!(
            "\n[l1]\nrpc_urls = [\"{}\"]\nchain_id = {chain_id}\nconsensus = \"{}\"\ncoordinator = \"{}\"\n\
             first_height = {first}\n",
            self.l1_rpc, contracts.consensus, contracts.coordinator
        );
        let doing = || {
            format!(
                "cannot write {}; add this section to it:\n{section}",
                self.config.path.display()
            )
        };
        let file = &self.config.path;
        let text = format!("{}{section}", *read_text(file).wrap_err_with(doing)?);
        let check = |draft: &Path| -> Result<()> {
            ande_config::load(draft, &Overrides::default())?;
            Ok(())
        };
        replace_text(file, &text, check).wrap_err_with(doing)
    }
}

fn steps(last: &ClusterConfig, first: u64) -> Vec<Step> {
    let members = last.members.len();
    let step = |what: String, way_back| Step { what, way_back };
    vec![
        step(
            format!(
                "deploy L1 contracts that define the validator set from height {first}, the start \
                 of an epoch"
            ),
            "ignore the contracts: the chain does not depend on them yet",
        ),
        step(
            format!(
                "register the {members} members, each from its own machine; the last registration \
                 launches the contracts"
            ),
            "`ande validator exit` on each machine, and `ande validator claim` later",
        ),
        step(
            "add the contracts to [l1] in each node.toml, and restart the nodes one at a time"
                .to_owned(),
            "remove [l1] and restart the nodes before the chain reaches that height",
        ),
        step(
            format!(
                "at height {first} all nodes restart themselves. The contracts take over with the \
                 same validators and mode, and blocks are posted to L1 in batches"
            ),
            "not possible; change members and mode in the contracts instead",
        ),
        step(
            "optionally, open registration to anyone with three transactions from the owner"
                .to_owned(),
            "not possible once a frozen validator set includes outside validators",
        ),
    ]
}

fn lines(steps: &[Step]) -> String {
    let line = |(number, step): (usize, &Step)| {
        format!("{number}. {}\n   to undo: {}\n", step.what, step.way_back)
    };
    (1..).zip(steps).map(line).collect()
}

impl Settling {
    fn lines(&self, l1_rpc: &Url) -> String {
        let Self { consensus, coordinator, first_height, next_height, registered, members, .. } =
            self;
        let mut text = format!(
            "consensus    {consensus}\n\
             coordinator  {coordinator}\n\
             height       {first_height}, {} blocks from now\n\
             registered   {registered} of {members}\n",
            first_height.saturating_sub(*next_height)
        );
        if !self.launched {
            let l1_rpc = ande_keys::without_secrets(l1_rpc.as_str());
            text.push_str(&format!(
                "next         on the other machines: ande cluster settle --config node.toml --l1-rpc {l1_rpc} --consensus {consensus}\n"
            ));
        }
        text.push_str("then         restart this node before that height\n");
        text
    }
}
