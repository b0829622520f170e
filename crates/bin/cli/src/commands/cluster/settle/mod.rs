//! `ande cluster settle`: adds L1 settlement to a running cluster, from a future height.

mod checks;
mod contracts;
mod plan;

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    time::Duration,
};

use alloy::{
    primitives::{Address, U256},
    providers::Provider as _,
};
use ande_client::{
    address::parse_address, amount::parse_tokens, deployment::signer, send::refused, text::note,
    voting_key,
};
use ande_config::{ClusterConfig, ExecutorConfig, Genesis, NodeConfig, Overrides};
use ande_contracts::AndeConsensus;
use ande_deploy::{Contracts, Profile, nodes::start_check::check_node_starts};
use ande_l1::{Timing, check_timing};
use ande_ops::{
    cluster::{local_provider, require_fit, rpc, voters, with_present_pace},
    fitness::Role,
};
use ande_signing::keys::read_validator_key;
use ande_util::text_file::{read_text, replace_text};
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Report, Result, ensure};
use humantime::parse_duration;
use serde::Serialize;
use url::Url;

use self::{
    checks::{check_bridge, check_genesis, check_history, check_order},
    contracts::signers,
    plan::{lines, steps},
};
use crate::{config_file::ConfigFile, output::Output, password::Password};

#[derive(Debug, Args)]
#[command(
    after_help = "Run this command on each member's machine, in the order of [[cluster]]: with \
    --owner-key on the first, with --consensus on the others. Then restart the nodes one at a \
    time. --dry-run lists the steps and how to undo each.\n\n\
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
    /// Key file of an unused, funded L1 account, which deploys the contracts and gives each member
    /// its stake and ether. Unless L1 is a development chain, it governs through a 48-hour timelock
    #[arg(long, value_name = "FILE", required_unless_present = "consensus")]
    owner_key: Option<PathBuf>,
    /// Address of the consensus contract that this command deployed on another machine
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address, conflicts_with = "owner_key")]
    consensus: Option<Address>,
    /// Accounts that will own the members' stakes, one for each member in the order of
    /// `[[cluster]]`. Required with --owner-key, unless L1 is a development chain
    #[arg(long, value_name = "ADDRESSES", value_delimiter = ',', value_parser = parse_address)]
    #[arg(requires = "owner_key")]
    stake_owners: Vec<Address>,
    /// Existing ERC-20 token to stake instead of a new one. It must have 18 decimals, and must not
    /// rebase or charge a fee. The owner key pays the stakes that their owners lack
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address, requires = "owner_key")]
    stake_token: Option<Address>,
    /// Keystore of the account among --stake-owners that owns this member's stake
    #[arg(long, value_name = "FILE")]
    stake_keystore: Option<PathBuf>,
    #[command(flatten)]
    password: Password,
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
    /// Deploy even though no member has the chain's first blocks, which `ande restore` needs
    #[arg(long)]
    allow_missing_history: bool,
    /// Register this member ahead of its place in `[[cluster]]`, which raises its leader priority
    #[arg(long)]
    any_order: bool,
    /// Deploy even though a member is down, behind or not ready
    #[arg(long)]
    force: bool,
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
        let config = with_present_pace(config).await?;
        let latest = local_provider(&config)?.get_block_number().await;
        let latest = latest.wrap_err("the local node does not respond")?;
        check_genesis(&config).await?;
        let bridge = Genesis::read(&config)?.bridge();
        if self.dry_run {
            let first = self.first_height(&config, latest)?;
            if self.owner_key.is_some() {
                let profile = Profile::for_l1(&self.l1_rpc).await;
                let owners = profile.map(|it| it.stake_owners(&self.stake_owners, &signers(&last)));
                // An L1 that does not respond is among the obstacles.
                let wrong_owners = owners.ok().and_then(Result::err);
                let obstacles = self.obstacles(&config, &last, latest).await;
                for error in wrong_owners.into_iter().chain(obstacles) {
                    note(&format!("{error:#}"));
                }
            }
            return output.show(&steps(&last, first, bridge), |steps| lines(steps));
        }
        let owner = self.owner_key.as_deref().map(read_validator_key).transpose()?;
        let owner = owner.as_ref().map(signer);
        let profile = Profile::for_l1(&self.l1_rpc).await?;
        let configured = config.later_contract.as_ref().map(|later| later.l1.consensus);
        let made = owner.as_ref().map(|owner| profile.addresses(owner.address()).0);
        let consensus = made.or(self.consensus).or(configured);
        let consensus = consensus.wrap_err("no contract address: pass --consensus")?;
        ensure!(
            configured.is_none_or(|configured| configured == consensus),
            "[l1] in {} names different contracts: correct or remove it, then try again",
            self.config.path.display()
        );
        if let Some(owner) = &owner {
            let stake_owners = profile.stake_owners(&self.stake_owners, &signers(&last))?;
            self.make_contracts(&config, &last, (owner, profile), &stake_owners, latest).await?;
        }
        let (contracts, first) = self.find(&config, &last, consensus, latest).await?;
        if let Some(owner) = &owner {
            self.equip(&last, owner, &contracts).await?;
        }
        let l1 = ande_client::provider::provider(&self.l1_rpc)?;
        self.register(&config, &last, &contracts, profile).await?;
        let chain_id = l1.get_chain_id().await?;
        self.write(&config, &contracts, chain_id, first)?;
        if let Err(error) = check_node_starts(&self.config.node().await?.since_contract()).await {
            note(&format!("correct this before height {first}: {error:#}"));
        }
        let consensus = AndeConsensus::new(contracts.consensus, &l1);
        let registered = self.registered(&last, contracts.consensus).await?.len();
        let settling = Settling {
            consensus: contracts.consensus,
            coordinator: contracts.coordinator,
            first_height: first,
            next_height: latest + 1,
            registered,
            members: last.members.len(),
            launched: consensus.launched().call().await.map_err(refused)?,
        };
        if matches!(config.chain.executor, ExecutorConfig::Evm { blocks: Some(_), .. }) {
            note(&format!(
                "this node prunes blocks (evm.history), and `ande restore` needs all blocks below \
                 {first}: keep an archive node until you have exported a snapshot"
            ));
        }
        output.show(&settling, |it| it.lines(&self.l1_rpc, self.stake_keystore.is_some()))
    }

    /// Returns every reason not to deploy contracts.
    async fn obstacles(
        &self,
        config: &NodeConfig,
        last: &ClusterConfig,
        latest: u64,
    ) -> Vec<Report> {
        let mut checks = vec![
            self.check_order(config, last, &[]),
            self.check_l1(config).await,
            self.check_wait(config, latest).await,
        ];
        if !self.allow_missing_history && latest > 0 {
            // Standby members keep blocks too.
            let all = config.clusters.last().unwrap_or(last);
            let nodes = all.members.iter().map(|it| it.endpoint.clone());
            checks.push(check_history(nodes.chain(rpc(config).ok())).await);
        }
        if !self.force {
            checks.push(require_fit(config, &last.members, |_| Role::Newcomer).await);
        }
        checks.into_iter().filter_map(Result::err).collect()
    }

    fn check_order(
        &self,
        config: &NodeConfig,
        last: &ClusterConfig,
        registered: &[Address],
    ) -> Result<()> {
        if config.keys.validator.is_none() || self.any_order {
            return Ok(());
        }
        check_order(last, registered, voting_key::address(config)?)
    }

    /// Returns the signers of the members that are registered.
    async fn registered(&self, last: &ClusterConfig, consensus: Address) -> Result<Vec<Address>> {
        let consensus =
            AndeConsensus::new(consensus, ande_client::provider::provider(&self.l1_rpc)?);
        let mut registered = Vec::new();
        for member in &last.members {
            let id = consensus.idOfSigner(member.signer).call().await.map_err(refused)?;
            registered.extend((id != 0).then_some(member.signer));
        }
        Ok(registered)
    }

    fn epoch_blocks(&self) -> u64 {
        u64::from(self.rotation_interval) * u64::from(self.windows_per_epoch)
    }

    /// Rejects a wrong L1, a wrong owner key, and epochs that are too short for L1. The contracts fix the epoch length
    /// permanently, and with short epochs nodes stall in every epoch or do not start.
    async fn check_l1(&self, config: &NodeConfig) -> Result<()> {
        let client = ande_client::provider::connect(&self.l1_rpc).await?;
        let chain_id = client.chain_id();
        ensure!(
            chain_id != config.chain.l2_chain_id,
            "--l1-rpc serves chain {chain_id}, which is the chain ID of the rollup itself"
        );
        if let (Genesis::Evm(genesis, _), Some(owner)) = (Genesis::read(config)?, &self.owner_key)
            && let Some(link) = genesis.bridge()
        {
            check_bridge(link, chain_id, read_validator_key(owner)?.address())?;
        }
        if self.allow_short_epochs {
            return Ok(());
        }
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

    /// Rejects an `--in` that would let anyone halt the contracts before their first batch.
    async fn check_wait(&self, config: &NodeConfig, latest: u64) -> Result<()> {
        let blocks = self.first_height(config, latest)? - latest;
        let heartbeat = config.chain.heartbeat.max(config.chain.block_time);
        Profile::for_l1(&self.l1_rpc).await?.check_wait(blocks, heartbeat)
    }

    /// Returns the first epoch boundary that the chain cannot reach within `--in`.
    fn first_height(&self, config: &NodeConfig, latest: u64) -> Result<u64> {
        let epoch = self.epoch_blocks();
        ensure!(epoch > 0, "an epoch needs at least one block");
        let blocks = self.time.as_millis().div_ceil(config.chain.block_time.as_millis().max(1));
        Ok((latest + 1 + u64::try_from(blocks)?).next_multiple_of(epoch))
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
        // Other users must not read the endpoint's API key.
        if ande_util::secrets::without_secrets(self.l1_rpc.as_str()) != self.l1_rpc.as_str() {
            let mode = fs::metadata(file).wrap_err_with(doing)?.permissions().mode() & !0o007;
            fs::set_permissions(file, fs::Permissions::from_mode(mode)).wrap_err_with(doing)?;
        }
        replace_text(file, &text, check).wrap_err_with(doing)
    }
}

impl Settling {
    fn lines(&self, l1_rpc: &Url, has_stake_owners: bool) -> String {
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
            let l1_rpc = ande_util::secrets::without_secrets(l1_rpc.as_str());
            let keystore = if has_stake_owners { " --stake-keystore FILE" } else { "" };
            text.push_str(&format!(
                "next         on the other machines, in the order of [[cluster]]: ande cluster settle --config node.toml --l1-rpc {l1_rpc} --consensus {consensus}{keystore}\n"
            ));
        }
        text.push_str("then         restart this node before that height\n");
        text
    }
}
