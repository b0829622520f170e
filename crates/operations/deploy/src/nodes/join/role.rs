//! The operator's choices for a new node. The CLI parses these types from its flags.

use std::path::PathBuf;

use alloy::primitives::Address;
use ande_client::address::parse_address;
use ande_haproxy::{Backend, Trust};
use clap::Args;
use eyre::Result;
use url::Url;

/// File of the posting key in a validator's directory.
pub const POSTER_KEY_FILE: &str = "poster.key";

/// The operator's own access to L1 and to Celestia, which a network file does not contain.
#[derive(Debug, Args)]
pub struct Endpoints {
    /// L1 JSON-RPC endpoint; repeat it for several providers, preferably three
    #[arg(
        long,
        value_name = "URL",
        env = "CONSENSUS_RPC_URL",
        hide_env_values = true,
        required = true
    )]
    pub(super) l1_rpc: Vec<Url>,
    /// L1 beacon node, which serves blobs; can be repeated. Validators and attesters need one if
    /// batches can use blobs
    #[arg(long, value_name = "URL")]
    pub(super) beacon_url: Vec<Url>,
    /// Your Celestia node, if the network uses Celestia for data availability
    #[arg(long, value_name = "URL", requires = "network")]
    pub(super) celestia_url: Option<Url>,
    /// File with the Celestia node's auth token
    #[arg(long, value_name = "FILE", requires = "celestia_url")]
    pub(super) celestia_token: Option<PathBuf>,
}

/// The role of a node in its network.
#[derive(Debug)]
pub enum Role {
    /// Votes, proposes and posts batches.
    Validator(Validator),
    /// Serves JSON-RPC, and does not vote.
    Follower,
    /// A follower that also signs the bridge's withdrawal roots.
    Attester {
        /// Public URL of the node's JSON-RPC port.
        endpoint: Option<Url>,
    },
}

/// The settings that only a validator has.
#[derive(Debug, Args)]
pub struct Validator {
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
///
/// # Errors
/// The text is not such an endpoint.
pub fn parse_endpoint(text: &str) -> Result<Url> {
    Backend::from_endpoint("own", text, None, Trust::Operator)
        .map_err(|error| eyre::eyre!("{error}; use a URL such as http://node.example:8545"))?;
    Ok(text.parse()?)
}
