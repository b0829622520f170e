//! The flags that select the endpoints and name the bridge.

use std::path::PathBuf;

use alloy::primitives::Address;
use ande_bridge::client::{BridgeClient, L1Bridge, TrustedBridge};
use ande_client::address::parse_address;
use ande_config::{Genesis, NodeConfig, Overrides};
use clap::Args;
use eyre::{ContextCompat as _, Result};
use url::Url;

use crate::commands::join::Source;

/// Names the bridge.
#[derive(Debug, Args)]
struct TrustArgs {
    /// The chain's network.json, as a path or an HTTPS URL, which names the bridge. Sending needs
    /// this or --bridge, unless L1 is a development chain
    #[arg(long, value_name = "FILE_OR_URL", env = Source::VARIABLE, hide_env_values = true)]
    network: Option<Source>,
    /// Address of the bridge on L1, instead of --network
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    bridge: Option<Address>,
}

/// The L2 and L1 endpoints, and the bridge between them.
#[derive(Debug, Args)]
pub(super) struct Endpoints {
    /// JSON-RPC endpoint of a rollup node
    #[arg(long, value_name = "URL", default_value = "http://127.0.0.1:8545")]
    node: Url,
    /// L1 JSON-RPC endpoint
    #[arg(
        long,
        value_name = "URL",
        env = "CONSENSUS_RPC_URL",
        hide_env_values = true,
        default_value = "http://127.0.0.1:18545"
    )]
    l1_rpc: Url,
    #[command(flatten)]
    trusted: TrustArgs,
}

/// Selects the bridge and the source of the rollup's state.
#[derive(Debug, Args)]
pub(super) struct Target {
    /// JSON-RPC endpoint of a rollup node
    #[arg(long, value_name = "URL", required_unless_present_any = ["config", "bridge", "network"])]
    pub(super) node: Option<Url>,
    /// Configuration file of a stopped or restored node, instead of --node
    #[arg(long, short, value_name = "FILE", conflicts_with = "node")]
    config: Option<PathBuf>,
    #[command(flatten)]
    trusted: TrustArgs,
    /// L1 JSON-RPC endpoint [default: l1.rpc_urls of --config]
    #[arg(
        long,
        value_name = "URL",
        env = "CONSENSUS_RPC_URL",
        hide_env_values = true,
        required_unless_present = "config"
    )]
    l1_rpc: Option<Url>,
}

impl TrustArgs {
    async fn read(&self) -> Result<TrustedBridge> {
        Ok(match (self.bridge, &self.network) {
            (Some(address), _) => TrustedBridge::Address(address),
            (None, Some(source)) => {
                TrustedBridge::Network(source.to_string(), Box::new(source.parse().await?))
            }
            (None, None) => TrustedBridge::Unnamed,
        })
    }
}

impl Endpoints {
    /// Connects to both chains for reading.
    pub(super) async fn open(&self) -> Result<BridgeClient> {
        BridgeClient::open(&self.node, &self.l1_rpc, &self.trusted.read().await?).await
    }

    /// Connects to both chains for sending.
    pub(super) async fn open_to_send(&self) -> Result<BridgeClient> {
        BridgeClient::open_to_send(&self.node, &self.l1_rpc, &self.trusted.read().await?).await
    }
}

impl Target {
    /// Loads `--config`, with `--l1-rpc` in place of its endpoints.
    pub(super) fn config(&self) -> Result<Option<NodeConfig>> {
        let Some(file) = &self.config else { return Ok(None) };
        let mut config = ande_config::load(file, &Overrides::default())?;
        if let Some(url) = &self.l1_rpc {
            config.l1.rpc_urls = vec![url.clone()];
        }
        Ok(Some(config))
    }

    /// Finds the bridge and connects to it.
    pub(super) async fn open(&self) -> Result<L1Bridge> {
        let config = self.config()?;
        let trusted = match &config {
            Some(config) if self.trusted.bridge.is_none() => TrustedBridge::Address(
                Genesis::read(config)?.bridge().wrap_err("the chain's genesis has no bridge")?,
            ),
            _ => self.trusted.read().await?,
        };
        L1Bridge::open(config.as_ref(), self.l1_rpc.as_ref(), self.node.as_ref(), &trusted).await
    }
}
