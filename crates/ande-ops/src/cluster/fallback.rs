//! `ande cluster fallback` and `ande cluster agree`: continue the chain without its L1 contract.

use std::{path::PathBuf, time::Duration};

use alloy::{eips::BlockId, primitives::Address, providers::Provider as _};
use ande_client::{address::parse_address, text::note};
use ande_config::{ClusterConfig, Mode, NodeConfig};
use ande_contracts::AndeConsensus;
use ande_execution::GATE;
use ande_keys::{read_text, read_validator_key, replace_text};
use ande_l1::{L1Config, L1Reader};
use ande_membership::{Agreement, agreement, last_named_height, propose_fallback, sign_fallback};
use ande_primitives::Height;
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use humantime::parse_duration;
use serde::Serialize;
use url::Url;

use super::{
    members::{REQUEST_TIMEOUT, local_provider, newcomer, provider_of, rpc, voters},
    readiness::require_fit,
};
use crate::{config_file::ConfigFile, nodes::Role, output::Output, voting_key};

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    ande cluster fallback --config node.toml --owner-key owner.key --in 30m fallback.toml http://10.0.0.1:8545 http://10.0.0.2:8545 http://10.0.0.3:8545\n  \
    ande cluster fallback --config node.toml --owner-key owner.key --in 0s fallback.toml http://10.0.0.1:8545    # stalled chain")]
pub(crate) struct Propose {
    #[command(flatten)]
    config: ConfigFile,
    /// Key file of the contract owner
    #[arg(long, value_name = "FILE")]
    owner_key: PathBuf,
    /// Time until the fallback takes effect; restart all nodes before then. Use 0s if the chain has
    /// stalled
    #[arg(long = "in", value_name = "TIME", default_value = "30m", value_parser = parse_duration)]
    time: Duration,
    /// Consensus mode after the fallback
    #[arg(long, value_enum, default_value_t = Mode::Raft)]
    mode: Mode,
    /// Propose even though a majority of the new voters is behind or not ready
    #[arg(long)]
    force: bool,
    /// Output file for the signed proposal, which must not exist
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// JSON-RPC endpoints of the new members, in order of leader priority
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
    /// Address of the contract owner, for when L1 is unreachable
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    owner: Option<Address>,
    /// Show the proposal and the weight that has signed it, without signing
    #[arg(long)]
    dry_run: bool,
    /// Sign even though the chain has passed the fallback height; blocks from that height on are
    /// reorged out, unless they are finalized
    #[arg(long)]
    void_blocks: bool,
    /// Proposal file written by `ande cluster fallback`
    #[arg(value_name = "FILE")]
    file: PathBuf,
}

/// A fallback proposal and the weight that has signed it.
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
            "this chain's validator set does not come from a contract: use `ande cluster add` and \
             `remove`"
        );
        ensure!(!self.file.exists(), "{} already exists", self.file.display());
        let rollup = local_provider(&config)?;
        let gate =
            tokio::time::timeout(REQUEST_TIMEOUT, rollup.get_code_at(GATE).into_future()).await;
        if matches!(gate, Ok(Ok(code)) if !code.is_empty()) {
            note(
                "a fallback ends the bridge: no root is recorded afterwards, so holders leave with \
                 their balances at the last recorded root. Stop deposits now, as \
                 docs/chain-owners/add-l1-settlement.md#emergency-fallback describes",
            );
        }
        // A block that any of the nodes has is certified.
        let mut latest = height(&rpc(&config)?).await?;
        let mut members = Vec::with_capacity(self.nodes.len());
        for url in self.nodes {
            latest = latest.max(height(&url).await?);
            members.push(newcomer(&config, url).await?);
        }
        if !self.force {
            require_fit(&config, voters(self.mode, &members), |_| Role::Voter).await?;
        }
        let blocks = self.time.as_millis().div_ceil(config.chain.block_time.as_millis().max(1));
        let mut first = Height(latest + 1 + u64::try_from(blocks)?);
        let key = read_validator_key(&self.owner_key)?;
        match owner(&config.l1).await {
            Ok(owner) => ensure!(
                owner == key.address(),
                "the owner of the contract is {owner}: pass that account's key, or, if it is a timelock, \
                 have it transfer the ownership to a key first"
            ),
            // Without L1, the chain stalls after the last epoch whose validator set is known.
            Err(_) => {
                first = first.min(last_named_height(&config).await?.next());
                note(&format!("L1 does not respond: the new members take over at block {first}"));
            }
        }
        let cluster = propose_fallback(&config, first, self.mode, members, &key).await?;
        std::fs::write(&self.file, file_text(&cluster))
            .wrap_err_with(|| format!("cannot write {}", self.file.display()))?;
        show(output, &config, &cluster, self.file).await
    }
}

impl Agree {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let config = self.config.node().await?;
        let text = read_text(&self.file)
            .wrap_err_with(|| format!("cannot read {}", self.file.display()))?;
        let mut cluster = ClusterConfig::parse(&text).wrap_err_with(|| {
            format!("{} is not a proposal from `ande cluster fallback`", self.file.display())
        })?;
        let named = cluster.fallback.as_ref().map(|fallback| fallback.owner);
        let owner = match self.owner {
            Some(owner) => owner,
            None => owner(&config.l1).await?,
        };
        ensure!(
            named == Some(owner),
            "the owner of the contract is {owner}, but a different key signed this proposal"
        );
        if let Ok(latest) = height(&rpc(&config)?).await
            && latest >= cluster.first.0
        {
            let first = cluster.first;
            note(&format!(
                "the chain has passed the fallback height: this fallback reorgs out blocks \
                 {first} to {latest}"
            ));
            ensure!(
                self.dry_run || self.void_blocks,
                "nothing was signed: ask for a proposal with a later height, or pass --void-blocks"
            );
        }
        if !self.dry_run {
            // Sign nothing that nodes reject, such as a file that drops finalized blocks.
            agreement(&config, &cluster).await?;
            cluster = sign_fallback(&config, cluster, &*voting_key::open(&config)?).await?;
            replace_text::<std::io::Error>(&self.file, &file_text(&cluster), |_| Ok(()))
                .wrap_err_with(|| format!("cannot write {}", self.file.display()))?;
        }
        show(output, &config, &cluster, self.file).await
    }
}

/// Returns a node's latest block number.
async fn height(url: &Url) -> Result<u64> {
    let provider = provider_of(url.clone())?;
    let latest = async {
        eyre::Ok(tokio::time::timeout(REQUEST_TIMEOUT, provider.get_block_number()).await??)
    };
    latest.await.wrap_err_with(|| format!("{url} does not respond"))
}

/// Reads the contract's current owner from a majority of the L1 endpoints.
async fn owner(l1: &L1Config) -> Result<Address> {
    let client = L1Reader::connect(l1.clone())?.client().by_majority();
    let owner = client.call(l1.consensus, &AndeConsensus::ownerCall {}, BlockId::latest()).await;
    owner.wrap_err(
        "cannot read the contract owner from L1: if you know the address, pass it with --owner",
    )
}

/// Starts with a newline, because the text is appended to a file that may not end with one.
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
    let Agreement { signed, total, is_enough } = agreed
        .wrap_err("this node does not know the validator set that must agree: try another node")?;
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
        let mut text = format!("mode {} from height {first_height}, with members\n", mode.name());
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
