//! `ande cluster`: who makes the chain, where no contract says it.

mod fallback;
mod settle;

use std::{
    collections::BTreeSet,
    path::PathBuf,
    time::{Duration, Instant},
};

use alloy::{
    network::{EthereumWallet, TransactionBuilder as _},
    primitives::B256,
    providers::{Provider as _, ProviderBuilder, RootProvider},
    rpc::types::TransactionRequest,
};
use ande_devnet::{parse_duration, wait_for_receipt};
use ande_node::{
    CLUSTER_ADDRESS, ClusterChange,
    config::{ClusterConfig, ClusterMember, Mode, NodeConfig},
    read_configured_key, read_validator_key,
};
use ande_primitives::Height;
use clap::{Args, Subcommand};
use eyre::{ContextCompat as _, Result, WrapErr as _, bail, ensure};
use serde::Serialize;
use url::Url;

use self::{
    fallback::{Agree, Propose},
    settle::Settle,
};
use crate::{
    config_file::{ConfigFile, local_url},
    deployment::signer,
    nodes::{Asked, ask_all, ask_one, direct_client},
    output::Output,
};

/// Longest wait for a node.
const ANSWER: Duration = Duration::from_secs(10);
/// Pause between two looks at the configuration.
const POLL: Duration = Duration::from_millis(50);
/// Time in which a node starts again and finds the others.
const JOINING: Duration = Duration::from_secs(5);
/// Until a node has written what is in a block.
const WRITTEN: Duration = Duration::from_secs(5);

#[derive(Debug, Subcommand)]
pub(crate) enum ClusterCommand {
    /// Let nodes vote, and lead when those before them do not
    ///
    /// Start each with the `[[cluster]]` sections of a member and keys of its own: it follows the chain, and
    /// is a member from the change on.
    #[command(after_help = "Examples:\n  \
        ande cluster add --config node.toml http://10.0.0.4:8545\n  \
        ande cluster add --config node.toml --mode raft http://10.0.0.2:8545 http://10.0.0.3:8545")]
    Add {
        /// JSON-RPC of the new members, where the others reach it
        #[arg(required = true, value_name = "URL")]
        nodes: Vec<Url>,
        #[command(flatten)]
        change: Change,
    },
    /// Take members out; their nodes follow the chain from then on
    #[command(after_help = "Example:\n  \
        ande cluster remove --config node.toml http://10.0.0.1:8545")]
    Remove {
        /// JSON-RPC or signer of the members
        #[arg(required = true, value_name = "MEMBER")]
        members: Vec<String>,
        #[command(flatten)]
        change: Change,
    },
    /// Make a member the most wanted leader, in mode single the one that makes the blocks
    #[command(after_help = "Example:\n  \
        ande cluster promote --config node.toml http://10.0.0.2:8545")]
    Promote {
        /// JSON-RPC or signer of the member
        #[arg(value_name = "MEMBER")]
        member: String,
        #[command(flatten)]
        change: Change,
    },
    /// Give the chain contracts on a settlement chain while it runs
    ///
    /// They name the validators from a later height on: the same nodes, in the same mode. Blocks from there
    /// on are posted, and the chain can be opened to everybody.
    Settle(Settle),
    /// Take the chain back from its contract, in an emergency
    ///
    /// Says which nodes make the blocks from a height on, and signs that for the owner of the contract. It counts when
    /// a quorum of the validators has signed it too, with `ande cluster agree`. Neither the settlement chain nor a
    /// chain that runs is needed.
    Fallback(Propose),
    /// Sign, for the validator on this machine, that other nodes make the chain without the contract
    Agree(Agree),
}

/// How the cluster changes, whatever changes.
#[derive(Debug, Args)]
pub(crate) struct Change {
    /// Configuration of the member on this machine, whose key signs the change
    #[command(flatten)]
    config: ConfigFile,
    /// Who decides from then on; as before when left out
    #[arg(long, value_enum)]
    mode: Option<Mode>,
    /// Key file of an account with ether on this chain, which pays for the transaction; the member's when left
    /// out
    #[arg(long, value_name = "FILE")]
    pay_with: Option<PathBuf>,
    /// Say who the members would be, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Change although the chain may stand: too few of the new voters answer, or contracts wait for the old ones
    #[arg(long)]
    force: bool,
    /// Longest wait for the block that has the change
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_duration)]
    timeout: Duration,
}

/// The answer.
#[derive(Debug, Serialize)]
struct Cluster {
    /// None when nothing was changed.
    transaction: Option<B256>,
    first_height: Option<u64>,
    mode: Mode,
    /// The most wanted leader first.
    members: Vec<String>,
}

impl ClusterCommand {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        // Nodes that join start again before they are needed.
        let delay = if matches!(self, Self::Add { .. }) { JOINING } else { Duration::ZERO };
        let (members, change) = match self {
            Self::Add { nodes, change } => {
                let (config, last) = change.read().await?;
                let mut members = last.members;
                for url in nodes {
                    members.push(newcomer(&config, url).await?);
                }
                (members, change)
            }
            Self::Remove { members: gone, change } => {
                let mut members = change.read().await?.1.members;
                for member in gone {
                    members.remove(position(&members, &member)?);
                }
                ensure!(!members.is_empty(), "a chain without members makes no blocks");
                (members, change)
            }
            Self::Promote { member, change } => {
                let mut members = change.read().await?.1.members;
                let position = position(&members, &member)?;
                members[..=position].rotate_right(1);
                (members, change)
            }
            Self::Settle(settle) => return settle.run(output).await,
            Self::Fallback(propose) => return propose.run(output).await,
            Self::Agree(agree) => return agree.run(output).await,
        };
        output.show(&change.make(members, delay).await?, Cluster::lines)
    }
}

/// Where a member is in the list that was named by its endpoint or signer.
fn position(members: &[ClusterMember], who: &str) -> Result<usize> {
    let url = who.parse::<Url>().ok();
    let is_meant = |it: &ClusterMember| {
        Some(&it.endpoint) == url.as_ref() || it.signer.to_string().eq_ignore_ascii_case(who)
    };
    members.iter().position(is_meant).wrap_err_with(|| {
        let known: Vec<&str> = members.iter().map(|it| it.endpoint.as_str()).collect();
        format!("{who} is no member; the members are {}", known.join(", "))
    })
}

/// The first release takes a change for an ordinary transaction. A majority of such nodes would go on with a chain of
/// its own.
fn all_read_changes(asked: &[Asked]) -> Result<()> {
    for Asked { url, document, .. } in asked {
        ensure!(
            document.as_ref().is_none_or(|status| status.get("forks").is_some()),
            "{url} runs the first release, which would not follow the change: upgrade all members first"
        );
    }
    Ok(())
}

/// Taking a change back needs a block.
fn can_go_on(voters: &[ClusterMember], asked: &[Asked]) -> Result<()> {
    let is_up = |url: &&str| asked.iter().any(|it| it.url == *url && it.answer.is_ok());
    let (up, down): (Vec<_>, Vec<_>) =
        voters.iter().map(|it| it.endpoint.as_str()).partition(is_up);
    ensure!(
        up.len() > down.len(),
        "the chain would stand without {}, from where no answer comes; --force changes it anyway",
        down.join(", ")
    );
    Ok(())
}

/// The members with a vote: in mode single the others have none.
fn voters(mode: Mode, members: &[ClusterMember]) -> &[ClusterMember] {
    if mode == Mode::Single { &members[..1] } else { members }
}

/// The node at an endpoint, which has to be one of this chain.
async fn newcomer(config: &NodeConfig, endpoint: Url) -> Result<ClusterMember> {
    let http = direct_client(ANSWER)?;
    let status = match ask_one(&http, endpoint.as_str()).await {
        Ok(status) => status,
        Err(error) => bail!("{endpoint} does not say who it is: {error}; start the node first"),
    };
    ensure!(
        status.chain.l2_chain_id == config.chain.l2_chain_id,
        "{endpoint} is a node of chain {}, this one is of {}",
        status.chain.l2_chain_id,
        config.chain.l2_chain_id
    );
    let (signer, node_id) = status.node.signer.zip(status.node.node_id).wrap_err_with(|| {
        format!("{endpoint} has no validator key: make one with `ande keys new`, name it in keys.validator, and start the node again")
    })?;
    Ok(ClusterMember { signer, node_id, endpoint })
}

impl Change {
    /// The configuration, and its last cluster.
    async fn read(&self) -> Result<(NodeConfig, ClusterConfig)> {
        let config = self.config.node_with_members().await?;
        let last = config.clusters.last().cloned().wrap_err(
            "the contract names the validators of this chain: see `ande validator register`",
        )?;
        Ok((config, last))
    }

    /// Has the chain take these members after a time under load, and waits until all know it.
    async fn make(&self, members: Vec<ClusterMember>, delay: Duration) -> Result<Cluster> {
        let (config, last) = self.read().await?;
        let mode = self.mode.unwrap_or(last.mode);
        let http = direct_client(ANSWER)?;
        let endpoints = last.members.iter().chain(&members).map(|it| it.endpoint.to_string());
        let asked = ask_all(&http, endpoints.collect::<BTreeSet<_>>()).await;
        all_read_changes(&asked)?;
        if !self.force {
            ensure!(
                config.later_contract.is_none(),
                "the contracts of [l1] will seat the members that registered there, whatever changes before; --force \
                 changes it until then"
            );
            can_go_on(voters(mode, &members), &asked)?;
        }
        let provider = local_provider(&config)?;
        let latest = provider.get_block_number().await;
        let latest = latest.wrap_err("the node on this machine does not answer")?;
        let blocks = delay.as_millis().div_ceil(config.chain.block_time.as_millis().max(1));
        let next = ClusterConfig {
            // The change before may not count yet.
            first: Height(latest + 1 + u64::try_from(blocks)?).max(last.first.next()),
            era: last.era.next(),
            mode,
            rotation_interval: last.rotation_interval.filter(|_| mode.has_rotation()),
            members,
            fallback: None,
        };
        let change = ClusterChange::new(&config.clusters, &next)?;
        let mut cluster = Cluster {
            transaction: None,
            first_height: None,
            mode,
            members: next.members.iter().map(|it| it.endpoint.to_string()).collect(),
        };
        if self.dry_run {
            return Ok(cluster);
        }
        cluster.transaction = Some(self.send(&config, &change).await?);
        let since = Instant::now();
        let changed = loop {
            let clusters = self.read().await?.0.clusters;
            if let Some(changed) = clusters.get(config.clusters.len()) {
                break changed.clone();
            }
            ensure!(
                since.elapsed() < WRITTEN,
                "the change is in a block, and not in {}: the log of the node says whether it cannot \
                 write there, or why the change does not count",
                config.file.display()
            );
            tokio::time::sleep(POLL).await;
        };
        ensure!(changed.members == next.members, "another change came first; try again");
        cluster.first_height = Some(changed.first.0);
        Ok(cluster)
    }

    /// Sends the signed change to the node on this machine, and waits for its block.
    async fn send(&self, config: &NodeConfig, change: &ClusterChange) -> Result<B256> {
        let key = config.keys.validator.as_ref();
        let key = read_configured_key(key.wrap_err("only a member can change the cluster")?)?;
        let input = change.signed(ande_node::genesis_hash(config)?, &key)?;
        let payer = match &self.pay_with {
            Some(file) => read_validator_key(file)?,
            None => key,
        };
        let wallet = EthereumWallet::from(signer(&payer));
        let provider =
            ProviderBuilder::new().wallet(wallet).connect_provider(local_provider(config)?);
        ensure!(
            !provider.get_balance(payer.address()).await?.is_zero(),
            "{} has no ether on this chain to pay for the transaction: send it some, or name another \
             key with --pay-with",
            payer.address()
        );
        let request = TransactionRequest::default().with_to(CLUSTER_ADDRESS).with_input(input);
        let hash = *provider.send_transaction(request).await?.tx_hash();
        let receipt = tokio::time::timeout(self.timeout, wait_for_receipt(&provider, hash)).await;
        let receipt = receipt.wrap_err("the change is in no block yet")??;
        Ok(receipt.transaction_hash)
    }
}

/// Where clients ask the configured node on this machine.
fn rpc(config: &NodeConfig) -> Result<Url> {
    Ok(local_url(config.rpc.listen).parse()?)
}

fn local_provider(config: &NodeConfig) -> Result<RootProvider> {
    provider_of(rpc(config)?)
}

/// Members reach each other without the proxy of the environment.
fn provider_of(member: Url) -> Result<RootProvider> {
    let http = alloy::transports::http::Client::builder().no_proxy().build()?;
    Ok(ProviderBuilder::default().connect_reqwest(http, member))
}

impl Cluster {
    fn lines(&self) -> String {
        let mode = self.mode.name();
        let mut text = match self.first_height {
            Some(first) => format!("mode {mode} from height {first} on, with\n"),
            None => format!("would be mode {mode}, with\n"),
        };
        for member in &self.members {
            text.push_str(&format!("  {member}\n"));
        }
        text
    }
}
