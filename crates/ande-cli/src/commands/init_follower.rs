//! `ande init follower`: what a node without a vote needs.

use std::{path::PathBuf, time::Duration};

use ande_node::config::{self, Overrides};
use clap::Args;
use eyre::{Context as _, Result, ensure, eyre};
use serde::Serialize;
use url::Url;

use crate::{
    nodes::{Settlement, ask_one},
    output::{note, plain},
};

/// Longest wait for the genesis.
const TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Args)]
pub(crate) struct FollowerOptions {
    /// Any node of the chain: it tells the contracts and gives the genesis
    #[arg(value_name = "URL")]
    node: Url,
    /// Endpoint of the settlement chain
    #[arg(long, value_name = "URL", env = "CONSENSUS_RPC_URL", hide_env_values = true)]
    l1_rpc: Url,
    /// Directory; made when it is not there
    #[arg(long, value_name = "DIR", default_value = "follower")]
    dir: PathBuf,
    /// Settlement blocks after which one counts as final, where that chain does not say so itself, as
    /// development chains
    #[arg(long, value_name = "BLOCKS")]
    finality_depth: Option<u64>,
}

/// What was made.
#[derive(Debug, Serialize)]
pub(crate) struct Follower {
    config: PathBuf,
    l2_chain_id: u64,
    l1_chain_id: u64,
    consensus: String,
    coordinator: String,
}

impl FollowerOptions {
    pub(crate) async fn make(self) -> Result<Follower> {
        let http = ande_http_client::within([&self.node], TIMEOUT).build()?;
        let status = ask_one(&http, self.node.as_str())
            .await
            .map_err(|error| eyre!("{} does not say what it is: {error}", self.node))?;
        let Some(l1) = status.l1 else {
            return Err(eyre!(
                "this chain has no settlement chain. Take node.toml and genesis.json of one of its nodes, and \
                 leave out [keys]"
            ));
        };
        let Settlement { chain_id, consensus, coordinator, .. } = l1;
        let file = self.dir.join("node.toml");
        ensure!(!file.exists(), "{} is there already", file.display());
        let genesis = self.node.join("/genesis.json")?;
        let answer = http.get(genesis.clone()).send().await?.error_for_status();
        let genesis =
            answer.wrap_err_with(|| format!("no genesis at {}", plain(genesis.as_str())))?;
        let genesis = genesis.bytes().await?;
        std::fs::create_dir_all(&self.dir)?;
        std::fs::write(self.dir.join("genesis.json"), &genesis)?;
        let finality = self
            .finality_depth
            .map_or_else(String::new, |depth| format!("finality = {{ depth = {depth} }}\n"));
        let chain = status.chain;
        let text = format!(
            r#"# A node that follows; docs/followers.md
mode = "contract"
data_dir = "data"
name = "follower"

[chain]
l2_chain_id = {}
genesis = "genesis.json"
block_time_ms = {}
heartbeat_ms = {}

[l1]
rpc_urls = ["{}"]
chain_id = {chain_id}
consensus = "{consensus}"
coordinator = "{coordinator}"
{finality}"#,
            chain.l2_chain_id, chain.block_time_ms, chain.heartbeat_ms, self.l1_rpc,
        );
        std::fs::write(&file, text)?;
        if ande_node::without_secrets(self.l1_rpc.as_str()) != self.l1_rpc.as_str() {
            note(&format!("{} has the key of the endpoint: mind who can read it", file.display()));
        }
        config::load(&file, &Overrides::default())
            .wrap_err("the node's answers make no configuration")?;
        note("compare the contracts with those that the operators of the chain publish");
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
    pub(crate) fn lines(&self) -> String {
        format!(
            "chain        {}\nsettled on   {}\nconsensus    {}\ncoordinator  {}\n\nStart it:\n  \
             ande-node --config {}\n",
            self.l2_chain_id,
            self.l1_chain_id,
            self.consensus,
            self.coordinator,
            self.config.display()
        )
    }
}
