//! `ande init validator` and `ande init attester`, and the output that `ande init follower` shares.

use std::{fmt::Write as _, path::PathBuf};

use ande_client::text::plain;
pub(crate) use ande_deploy::nodes::join::Source;
use ande_deploy::nodes::join::{
    Endpoints, Joined, Keys, NewNode, NextStep, Role, Validator, join, parse_endpoint,
};
use clap::Args;
use eyre::Result;
use url::Url;

use crate::output::Output;

#[derive(Debug, Args)]
pub(crate) struct ValidatorOptions {
    /// The chain's network.json, as a path or a URL
    #[arg(long, value_name = "FILE_OR_URL")]
    network: Source,
    #[command(flatten)]
    validator: Validator,
    #[command(flatten)]
    endpoints: Endpoints,
    /// Output directory; created if missing
    #[arg(long, value_name = "DIR", default_value = "validator")]
    dir: PathBuf,
}

impl ValidatorOptions {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        let node = NewNode::FromNetworkFile(self.network, Role::Validator(self.validator));
        output.show(&join(&node, &self.endpoints, &self.dir).await?, lines)
    }
}

#[derive(Debug, Args)]
pub(crate) struct AttesterOptions {
    /// The chain's network.json, as a path or a URL
    #[arg(long, value_name = "FILE_OR_URL")]
    network: Source,
    /// Public URL of this node's JSON-RPC port, as the bridge's committee lists it. The node listens
    /// on the port of an http:// URL [default: listen on 127.0.0.1:8545, behind your proxy]
    #[arg(long, value_name = "URL", value_parser = parse_endpoint)]
    endpoint: Option<Url>,
    #[command(flatten)]
    endpoints: Endpoints,
    /// Output directory; created if missing
    #[arg(long, value_name = "DIR", default_value = "attester")]
    dir: PathBuf,
}

impl AttesterOptions {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        let role = Role::Attester { endpoint: self.endpoint };
        let node = NewNode::FromNetworkFile(self.network, role);
        output.show(&join(&node, &self.endpoints, &self.dir).await?, lines)
    }
}

/// Renders the chain, the keys and the next steps of a new node.
pub(super) fn lines(joined: &Joined) -> String {
    let Joined { l2_chain_id, l1_chain_id, consensus, coordinator, .. } = joined;
    let mut text = match &joined.network {
        Some(name) => format!(
            "network    {}, chain {l2_chain_id} on L1 chain {l1_chain_id}\nconsensus  {consensus}\n",
            plain(name)
        ),
        None => format!(
            "chain        {l2_chain_id}\nL1 chain     {l1_chain_id}\nconsensus    {consensus}\n\
             coordinator  {coordinator}\n"
        ),
    };
    let Keys { validator, node, poster, attester } = &joined.keys;
    for (name, key) in [("validator", validator), ("poster", poster), ("attester", attester)] {
        text.extend(key.map(|key| format!("{name:<10} {key}\n")));
    }
    text.extend(node.map(|node| format!("node       {node}\n")));
    text.push('\n');
    for NextStep { what, command } in &joined.next {
        let _ = writeln!(text, "{what}");
        text.extend(command.iter().map(|command| format!("  {command}\n")));
    }
    text
}
