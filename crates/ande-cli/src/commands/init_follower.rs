//! `ande init follower`: generates the configuration and genesis of a non-voting node.

use std::{path::PathBuf, time::Duration};

use ande_client::text::plain;
use ande_config::Overrides;
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Result, ensure, eyre};
use serde::Serialize;
use url::Url;

use super::join::{Endpoints, Joined, Role, Source, join, urls, write_config};
use crate::{
    nodes::{Settlement, ask_one},
    output::Output,
};

/// Timeout for downloading the genesis.
const TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Args)]
pub(crate) struct FollowerOptions {
    /// JSON-RPC endpoint of any node of the chain, which supplies the contract addresses and
    /// genesis
    #[arg(value_name = "URL", required_unless_present = "network")]
    node: Option<Url>,
    /// The chain's network.json, as a path or a URL, instead of a node
    #[arg(long, value_name = "FILE_OR_URL", conflicts_with_all = ["node", "finality_depth"])]
    network: Option<Source>,
    /// Address of the AndeConsensus contract as the chain's operators publish it. A node's URL needs
    /// this, unless L1 is a development chain
    #[arg(long, value_name = "ADDRESS", value_parser = ande_client::address::parse_address)]
    #[arg(conflicts_with = "network")]
    consensus: Option<alloy::primitives::Address>,
    #[command(flatten)]
    endpoints: Endpoints,
    /// Output directory; created if missing
    #[arg(long, value_name = "DIR", default_value = "follower")]
    dir: PathBuf,
    /// Number of confirmations after which an L1 block counts as final, for an L1 without finality
    /// such as a development chain
    #[arg(long, value_name = "BLOCKS")]
    finality_depth: Option<u64>,
}

/// Result of `ande init follower`.
#[derive(Debug, Serialize)]
struct Follower {
    config: PathBuf,
    l2_chain_id: u64,
    l1_chain_id: u64,
    consensus: String,
    coordinator: String,
}

impl FollowerOptions {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        if let Some(network) = &self.network {
            let joined = join(network, &Role::Follower, &self.endpoints, &self.dir).await?;
            return output.show(&joined, Joined::lines);
        }
        let node = self.node.as_ref().wrap_err("pass the URL of a node, or --network")?;
        output.show(&self.copy_from(node).await?, Follower::lines)
    }

    /// Takes the genesis and the chain's settings from a running node.
    async fn copy_from(&self, node: &Url) -> Result<Follower> {
        let http = ande_http_client::within([node], TIMEOUT).build()?;
        let status = ask_one(&http, node.as_str())
            .await
            .map_err(|error| eyre!("cannot read the status of {node}: {error}"))?;
        let Some(l1) = status.l1 else {
            return Err(eyre!(
                "this chain does not settle on an L1. Copy node.toml and genesis.json from one of \
                 its nodes, and remove [keys]"
            ));
        };
        let Settlement { chain_id, consensus, coordinator, .. } = l1;
        // Other commands send stake to the contract that this configuration names.
        match (self.consensus, self.endpoints.l1_rpc.first()) {
            (Some(own), _) => ensure!(
                own == consensus,
                "{node} names the consensus contract {consensus} instead of {own}; use another node"
            ),
            (None, l1_rpc) => {
                let l1 = ande_client::provider::provider(l1_rpc.wrap_err("pass --l1-rpc")?)?;
                let is_development = ande_l1::is_development_chain(&l1).await;
                ensure!(
                    is_development.wrap_err("the L1 endpoint does not respond")?,
                    "a dishonest node could name its own contracts: pass --network instead of its \
                     URL, or add --consensus"
                );
            }
        }
        let file = self.dir.join("node.toml");
        ensure!(!file.exists(), "{} already exists", file.display());
        let genesis = node.join("/genesis.json")?;
        let answer = http.get(genesis.clone()).send().await?.error_for_status();
        let genesis =
            answer.wrap_err_with(|| format!("no genesis at {}", plain(genesis.as_str())))?;
        let genesis = genesis.bytes().await?;
        let unwritable = || format!("cannot write to {}", self.dir.display());
        std::fs::create_dir_all(&self.dir).wrap_err_with(unwritable)?;
        std::fs::write(self.dir.join("genesis.json"), &genesis).wrap_err_with(unwritable)?;
        let finality = self
            .finality_depth
            .map_or_else(String::new, |depth| format!("finality = {{ depth = {depth} }}\n"));
        let chain = status.chain;
        let text = format!(
            r#"# A follower (RPC node), which does not vote. See docs/tutorials/rpc-node.md
mode = "contract"
data_dir = "data"
name = "follower"

[chain]
l2_chain_id = {}
genesis = "genesis.json"
block_time_ms = {}
heartbeat_ms = {}

[l1]
rpc_urls = {}
beacon_urls = {}
chain_id = {chain_id}
consensus = "{consensus}"
coordinator = "{coordinator}"
{finality}"#,
            chain.l2_chain_id,
            chain.block_time_ms,
            chain.heartbeat_ms,
            urls(&self.endpoints.l1_rpc),
            urls(&self.endpoints.beacon_url),
        );
        write_config(&file, &text)?;
        ande_config::load(&file, &Overrides::default())
            .wrap_err("the node's responses do not give a valid configuration")?;
        Ok(Follower {
            config: file,
            l2_chain_id: chain.l2_chain_id,
            l1_chain_id: chain_id,
            consensus: consensus.to_string(),
            coordinator: coordinator.to_string(),
        })
    }
}

impl Follower {
    fn lines(&self) -> String {
        format!(
            "chain        {}\n\
             L1 chain     {}\n\
             consensus    {}\n\
             coordinator  {}\n\n\
             Start it:\n  \
             ande-node --config {}\n",
            self.l2_chain_id,
            self.l1_chain_id,
            self.consensus,
            self.coordinator,
            self.config.display()
        )
    }
}
