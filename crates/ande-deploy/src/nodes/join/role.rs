//! The command lines of the commands that set up a node.

use std::path::PathBuf;

use alloy::primitives::Address;
use ande_client::address::parse_address;
use ande_haproxy::{Backend, Trust};
use clap::Args;
use eyre::Result;
use url::Url;

use super::{Joined, Source, join};

/// The operator's own access to L1 and to Celestia, which a network file does not contain.
#[derive(Debug, Args)]
pub(crate) struct Endpoints {
    /// L1 JSON-RPC endpoint; repeat it for several providers, preferably three
    #[arg(
        long,
        value_name = "URL",
        env = "CONSENSUS_RPC_URL",
        hide_env_values = true,
        required = true
    )]
    pub(crate) l1_rpc: Vec<Url>,
    /// L1 beacon node, which serves blobs; can be repeated. Validators and attesters need one if
    /// batches can use blobs
    #[arg(long, value_name = "URL")]
    pub(crate) beacon_url: Vec<Url>,
    /// Your Celestia node, if the network uses Celestia for data availability
    #[arg(long, value_name = "URL", requires = "network")]
    pub(super) celestia_url: Option<Url>,
    /// File with the Celestia node's auth token
    #[arg(long, value_name = "FILE", requires = "celestia_url")]
    pub(super) celestia_token: Option<PathBuf>,
}

/// The role of a node in its network.
pub(crate) enum Role {
    Validator(Validator),
    Follower,
    Attester { endpoint: Option<Url> },
}

/// The settings that only a validator has.
#[derive(Debug, Args)]
pub(crate) struct Validator {
    /// Public URL of this node's JSON-RPC port. The node listens on the port of an http:// URL; for
    /// any other URL it listens on 127.0.0.1:8545, behind your proxy
    #[arg(long, value_name = "URL", value_parser = parse_endpoint)]
    pub(super) endpoint: Url,
    /// Public address of this node's consensus port [default: the host of --endpoint, port 30303]
    #[arg(long, value_name = "HOST:PORT")]
    pub(super) p2p: Option<String>,
    /// Name of the node in logs, metrics and `ande status` [default: the host of --endpoint]
    #[arg(long)]
    pub(super) name: Option<String>,
    /// Account that receives the tips of this validator's blocks [default: the owner of the stake]
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    pub(super) fee_recipient: Option<Address>,
}

/// Accepts only the endpoints that `ande validator register` accepts.
fn parse_endpoint(text: &str) -> Result<Url> {
    Backend::of("own", text, None, Trust::Operator)
        .map_err(|error| eyre::eyre!("{error}; use a URL such as http://node.example:8545"))?;
    Ok(text.parse()?)
}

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
    pub(crate) async fn make(self) -> Result<Joined> {
        join(&self.network, &Role::Validator(self.validator), &self.endpoints, &self.dir).await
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
    pub(crate) async fn make(self) -> Result<Joined> {
        let role = Role::Attester { endpoint: self.endpoint };
        join(&self.network, &role, &self.endpoints, &self.dir).await
    }
}
