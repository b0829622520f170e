//! `ande init follower`: generates the configuration and genesis of a non-voting node.

use std::path::PathBuf;

use ande_deploy::nodes::join::{Endpoints, NewNode, Role, RunningNode, Source, join};
use clap::Args;
use eyre::{ContextCompat as _, Result};
use url::Url;

use super::join::lines;
use crate::output::Output;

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

impl FollowerOptions {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        let node = match self.network {
            Some(network) => NewNode::FromNetworkFile(network, Role::Follower),
            None => NewNode::FromNode(RunningNode {
                url: self.node.wrap_err("pass the URL of a node, or --network")?,
                consensus: self.consensus,
                finality_depth: self.finality_depth,
            }),
        };
        output.show(&join(&node, &self.endpoints, &self.dir).await?, lines)
    }
}
