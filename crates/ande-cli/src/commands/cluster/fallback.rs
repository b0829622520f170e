//! `ande cluster fallback` and `ande cluster agree`: the chain without its contract.

use std::{path::PathBuf, time::Duration};

use alloy::{eips::BlockId, primitives::Address, providers::Provider as _};
use ande_contracts::AndeConsensus;
use ande_devnet::parse_duration;
use ande_execution::GATE;
use ande_l1::{L1Config, L1Reader};
use ande_node::{
    Agreement, agreement,
    config::{ClusterConfig, Mode, NodeConfig},
    last_named_height, propose_fallback, read_configured_key, read_text, read_validator_key,
    replace_text, sign_fallback,
};
use ande_primitives::Height;
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use serde::Serialize;
use url::Url;

use super::members::{ANSWER, local_provider, newcomer, provider_of, rpc};
use crate::{
    address::parse_address,
    config_file::ConfigFile,
    output::{Output, note},
};

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    ande cluster fallback --config node.toml --owner-key owner.key --in 30m fallback.toml http://10.0.0.1:8545 http://10.0.0.2:8545 http://10.0.0.3:8545\n  \
    ande cluster fallback --config node.toml --owner-key owner.key --in 0s fallback.toml http://10.0.0.1:8545    # the chain stands")]
pub(crate) struct Propose {
    #[command(flatten)]
    config: ConfigFile,
    /// Key file of the contract's owner
    #[arg(long, value_name = "FILE")]
    owner_key: PathBuf,
    /// Time until the nodes take the chain over: all must be restarted by then. None when the chain stands
    #[arg(long = "in", value_name = "TIME", default_value = "30m", value_parser = parse_duration)]
    time: Duration,
    /// Who decides from then on
    #[arg(long, value_enum, default_value_t = Mode::Raft)]
    mode: Mode,
    /// New file for what is signed
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// JSON-RPC of the nodes that are to make the chain, the most wanted leader first
    #[arg(required = true, value_name = "URL")]
    nodes: Vec<Url>,
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    ande cluster agree --config node.toml --dry-run fallback.toml\n  \
    ande cluster agree --config node.toml fallback.toml")]
pub(crate) struct Agree {
    #[command(flatten)]
    config: ConfigFile,
    /// The contract's owner, if you know it and the settlement chain does not answer
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    owner: Option<Address>,
    /// Say what would be and who agrees, and sign nothing
    #[arg(long)]
    dry_run: bool,
    /// Sign although the chain has passed the height: its blocks from there on become void, unless they are finalized
    #[arg(long)]
    void_blocks: bool,
    /// What `ande cluster fallback` has written
    #[arg(value_name = "FILE")]
    file: PathBuf,
}

/// What is signed, and by how many.
#[derive(Debug, Serialize)]
struct Proposal {
    file: PathBuf,
    first_height: u64,
    mode: Mode,
    members: Vec<String>,
    /// Weight of the validators that agree.
    signed: u64,
    total: u64,
    is_enough: bool,
}

impl Propose {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let config = self.config.node().await?;
        ensure!(
            config.settles(),
            "no contract makes this chain: see `ande cluster add` and `remove`"
        );
        ensure!(!self.file.exists(), "{} is there already", self.file.display());
        let rollup = local_provider(&config)?;
        let gate = tokio::time::timeout(ANSWER, rollup.get_code_at(GATE).into_future()).await;
        if matches!(gate, Ok(Ok(code)) if !code.is_empty()) {
            note(
                "this ends the bridge: deposits and withdrawals still take ether, and never arrive. Have the guardian \
                 pause it now, and see docs/guardian.md",
            );
        }
        // What one of them has is certified.
        let mut latest = height(&rpc(&config)?).await?;
        let mut members = Vec::with_capacity(self.nodes.len());
        for url in self.nodes {
            latest = latest.max(height(&url).await?);
            members.push(newcomer(&config, url).await?);
        }
        let blocks = self.time.as_millis().div_ceil(config.chain.block_time.as_millis().max(1));
        let mut first = Height(latest + 1 + u64::try_from(blocks)?);
        let key = read_validator_key(&self.owner_key)?;
        match owner(&config.l1).await {
            Ok(owner) => ensure!(owner == key.address(), "the owner of the contract is {owner}"),
            // The chain stands when the validators that it knows have had their turns.
            Err(_) => {
                first = first.min(last_named_height(&config).await?.next());
                note(&format!(
                    "the settlement chain does not answer: the new members begin with block {first}"
                ));
            }
        }
        let cluster = propose_fallback(&config, first, self.mode, members, &key).await?;
        std::fs::write(&self.file, file_text(&cluster))
            .wrap_err_with(|| format!("{} cannot be written", self.file.display()))?;
        show(output, &config, &cluster, self.file).await
    }
}

impl Agree {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let config = self.config.node().await?;
        let text = read_text(&self.file)
            .wrap_err_with(|| format!("{} cannot be read", self.file.display()))?;
        let mut cluster = ClusterConfig::parse(&text).wrap_err_with(|| {
            format!("{} is not what `ande cluster fallback` writes", self.file.display())
        })?;
        let named = cluster.fallback.as_ref().map(|fallback| fallback.owner);
        let owner = match self.owner {
            Some(owner) => owner,
            None => owner(&config.l1).await?,
        };
        ensure!(
            named == Some(owner),
            "the owner of the contract is {owner}, and another one signed this"
        );
        if let Ok(latest) = height(&rpc(&config)?).await
            && latest >= cluster.first.0
        {
            let first = cluster.first;
            note(&format!(
                "the chain has gone on: this fallback makes blocks {first} to {latest} void"
            ));
            ensure!(
                self.dry_run || self.void_blocks,
                "nothing is signed: ask for a file with a later height, or give --void-blocks"
            );
        }
        if !self.dry_run {
            // Sign nothing that nodes reject, such as a file that drops finalized blocks.
            agreement(&config, &cluster).await?;
            let key = config.keys.validator.as_ref().wrap_err("this node has no validator key")?;
            cluster = sign_fallback(&config, cluster, &read_configured_key(key)?)?;
            replace_text::<std::io::Error>(&self.file, &file_text(&cluster), |_| Ok(()))
                .wrap_err_with(|| format!("{} cannot be written", self.file.display()))?;
        }
        show(output, &config, &cluster, self.file).await
    }
}

/// The last block of a node.
async fn height(url: &Url) -> Result<u64> {
    let provider = provider_of(url.clone())?;
    let latest =
        async { eyre::Ok(tokio::time::timeout(ANSWER, provider.get_block_number()).await??) };
    latest.await.wrap_err_with(|| format!("{url} does not answer"))
}

/// Who owns the contract now.
async fn owner(l1: &L1Config) -> Result<Address> {
    let client = L1Reader::connect(l1.clone())?.client().by_majority();
    let owner = client.call(l1.consensus, &AndeConsensus::ownerCall {}, BlockId::latest()).await;
    owner.wrap_err("the settlement chain does not say who owns the contract: name the owner with --owner if you know it")
}

/// To be added to a file whose last line may have no end.
fn file_text(cluster: &ClusterConfig) -> String {
    format!("\n{}", cluster.section())
}

async fn show(
    output: Output,
    config: &NodeConfig,
    cluster: &ClusterConfig,
    file: PathBuf,
) -> Result<()> {
    let agreed = agreement(config, cluster).await?;
    let Agreement { signed, total, is_enough } = agreed.wrap_err(
        "this node does not know the validators that have to agree: try it on another one",
    )?;
    let proposal = Proposal {
        file,
        first_height: cluster.first.0,
        mode: cluster.mode,
        members: cluster.members.iter().map(|it| it.endpoint.to_string()).collect(),
        signed,
        total,
        is_enough,
    };
    output.show(&proposal, Proposal::lines)
}

impl Proposal {
    fn lines(&self) -> String {
        let Self { first_height, mode, members, signed, total, .. } = self;
        let file = self.file.display();
        let mut text = format!("mode {} from height {first_height} on, with\n", mode.name());
        for member in members {
            text.push_str(&format!("  {member}\n"));
        }
        text.push_str(&format!("agreed       {signed} of {total}\n"));
        text.push_str(&match self.is_enough {
            true => format!(
                "next         on every machine: cat {file} >> node.toml, and restart the node before that height\n"
            ),
            false => format!(
                "next         on the machine of another validator: ande cluster agree --config node.toml {file}\n"
            ),
        });
        text
    }
}

#[cfg(test)]
mod tests {
    use ande_l1::{
        Finality,
        test_support::{Liar, Lie, Plan, TestL1},
    };

    use super::*;

    #[tokio::test]
    async fn the_first_endpoint_alone_neither_hides_nor_names_the_owner() {
        let l1 = TestL1::start(Plan { rotation: 10, windows: 3, min_validators: 1 }).await;
        let true_owner = AndeConsensus::new(l1.consensus, l1.bank()).owner().call().await.unwrap();
        let (first, second) =
            (Liar::start(l1.anvil.url()).await, Liar::start(l1.anvil.url()).await);
        let mut config = l1.config(Finality::Finalized);
        config.rpc_urls.splice(..0, [first.url(), second.url()]);
        for lie in [Lie::State, Lie::Throttled] {
            first.tell(lie);
            assert_eq!(owner(&config).await.unwrap(), true_owner, "{lie:?}");
        }
    }
}
