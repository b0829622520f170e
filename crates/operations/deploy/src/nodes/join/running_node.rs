//! Reads a chain's genesis and settings from one of its nodes, for a follower.

use std::time::Duration;

use alloy::primitives::Address;
use ande_client::{provider::provider, text::plain};
use ande_execution::MAX_GENESIS_BYTES;
use ande_net::http_client::{MAX_REPORT_BYTES, json_rpc};
use eyre::{Context as _, ContextCompat as _, Result, ensure, eyre};
use serde::Deserialize;
use serde_json::json;
use url::Url;

use super::{role::Endpoints, source::read_document};

/// Timeout for each request, including the download of the genesis.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A running node that stands in for a network file.
#[derive(Debug)]
pub struct RunningNode {
    /// The node's JSON-RPC endpoint.
    pub url: Url,
    /// The consensus contract as the chain's operators publish it. Only a development L1 needs none.
    pub consensus: Option<Address>,
    /// Confirmations after which a block is final, for an L1 without finality.
    pub finality_depth: Option<u64>,
}

/// The values that a node has supplied.
pub(super) struct Supplied {
    pub(super) chain: Chain,
    pub(super) l1: Contracts,
    pub(super) genesis: String,
}

/// The parts of `ande_status` that a configuration needs.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Status {
    chain: Chain,
    l1: Option<Contracts>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Chain {
    pub(super) l2_chain_id: u64,
    pub(super) block_time_ms: u64,
    pub(super) heartbeat_ms: u64,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Contracts {
    pub(super) chain_id: u64,
    pub(super) consensus: Address,
    pub(super) coordinator: Address,
}

impl RunningNode {
    /// Reads the node's status and genesis.
    pub(super) async fn read(&self, endpoints: &Endpoints) -> Result<Supplied> {
        let node = &self.url;
        let http = ande_net::http_client::within([node], TIMEOUT).build()?;
        let request = http.post(node.clone());
        let Status { chain, l1 } =
            json_rpc::call(request, "ande_status", json!([]), MAX_REPORT_BYTES).await.map_err(
                |error| eyre!("cannot read the status of {node}: {}", plain(&error.to_string())),
            )?;
        let l1 = l1.wrap_err(
            "this chain does not settle on an L1. Copy node.toml and genesis.json from one of its \
             nodes, and remove [keys]",
        )?;
        self.check_consensus(l1.consensus, endpoints).await?;
        let url = node.join("/genesis.json")?;
        let genesis = read_document(http.get(url.clone()), MAX_GENESIS_BYTES).await;
        let genesis = genesis.wrap_err_with(|| format!("no genesis at {}", plain(url.as_str())))?;
        Ok(Supplied { chain, l1, genesis })
    }

    /// Other commands send stake to the contract that a configuration names, so the node's word is
    /// enough only on a development L1.
    async fn check_consensus(&self, named: Address, endpoints: &Endpoints) -> Result<()> {
        if let Some(own) = self.consensus {
            ensure!(
                own == named,
                "{} names the consensus contract {named} instead of {own}; use another node",
                self.url
            );
            return Ok(());
        }
        let l1 = provider(endpoints.l1_rpc.first().wrap_err("pass --l1-rpc")?)?;
        let is_development = ande_l1::is_development_chain(&l1).await;
        ensure!(
            is_development.wrap_err("the L1 endpoint does not respond")?,
            "a dishonest node could name its own contracts: pass --network instead of its URL, or \
             add --consensus"
        );
        Ok(())
    }
}
