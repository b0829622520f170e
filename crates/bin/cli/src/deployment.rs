//! The flags that select a chain and its consensus contract.

use std::path::PathBuf;

use alloy::primitives::Address;
use ande_client::deployment::{Deployment, connect};
use ande_client::owner::Launched;
use ande_config::{Genesis, NetworkFile, NodeConfig, Overrides};
use ande_execution::EvmGenesis;
use eyre::{ContextCompat as _, Result, bail, ensure};
use url::Url;

/// Selects a chain by a node's configuration, or by an L1 endpoint with a network file or a contract
/// address.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct ChainArgs {
    /// Configuration file of a node, which supplies the L1 endpoints, contract addresses and keys
    #[arg(
        long,
        short,
        value_name = "FILE",
        env = "ANDE_CONFIG",
        hide_env_values = true,
        global = true
    )]
    config: Option<PathBuf>,
    /// The chain's network.json, which supplies the contract addresses. Needs --l1-rpc or --config
    #[arg(long, value_name = "FILE", global = true)]
    network: Option<PathBuf>,
    /// L1 JSON-RPC endpoint
    #[arg(
        long,
        value_name = "URL",
        env = "CONSENSUS_RPC_URL",
        hide_env_values = true,
        global = true
    )]
    l1_rpc: Option<Url>,
    /// Address of the AndeConsensus contract on L1
    #[arg(long, value_name = "ADDRESS", global = true)]
    consensus: Option<Address>,
}

impl ChainArgs {
    /// The node's configuration, where one is given.
    pub(crate) fn node(&self) -> Result<Option<NodeConfig>> {
        let load = |file: &PathBuf| ande_config::load(file, &Overrides::default());
        let node = self.config.as_ref().map(load).transpose()?;
        if let Some(node) = &node
            && let Some(network) = self.network()?
        {
            let of_node = node.contracts().map(|l1| (l1.chain_id, l1.consensus));
            ensure!(
                of_node == Some((network.l1_chain_id, network.contracts.consensus)),
                "--network names another chain than --config or ANDE_CONFIG"
            );
        }
        Ok(node)
    }

    /// The network file, where one is given.
    pub(crate) fn network(&self) -> Result<Option<NetworkFile>> {
        let Some(file) = &self.network else { return Ok(None) };
        let network = NetworkFile::read(file)?;
        ensure!(
            self.consensus.is_none_or(|given| given == network.contracts.consensus),
            "--consensus differs from the contract in {}",
            file.display()
        );
        Ok(Some(network))
    }

    /// Whether a flag names the consensus contract.
    pub(crate) const fn names_contract(&self) -> bool {
        self.config.is_some() || self.network.is_some() || self.consensus.is_some()
    }

    /// Returns these flags with `--consensus` set.
    pub(crate) fn with_consensus(&self, consensus: Address) -> Self {
        Self { consensus: Some(consensus), ..self.clone() }
    }

    /// Returns the sponsor contract that the network file names.
    pub(crate) fn sponsor(&self) -> Result<Option<Address>> {
        Ok(self.network()?.and_then(|network| network.contracts.others.get("sponsor").copied()))
    }

    /// Returns the genesis of the network file, or else that of the configuration of an EVM chain.
    pub(crate) fn genesis(&self) -> Result<Option<EvmGenesis>> {
        if let Some(network) = self.network()? {
            return Ok(Some(EvmGenesis::from_json(network.genesis.get())?));
        }
        Ok(match self.node()?.as_ref().map(Genesis::read).transpose()? {
            Some(Genesis::Evm(genesis, _)) => Some(*genesis),
            _ => None,
        })
    }

    /// Returns what the network file, or else the configuration of an EVM chain, says of the launch.
    pub(crate) fn launched(&self) -> Result<Option<Launched>> {
        let settings = match self.network()? {
            Some(it) => Some((it.settings.adjustable(), it.settings.l1_finality)),
            None => self.node()?.map(|it| (it.adjustable(), it.l1.finality)),
        };
        let both = self.genesis()?.zip(settings);
        Ok(both.map(|(genesis, (settings, finality))| Launched { genesis, settings, finality }))
    }

    /// Like [`Self::node`], with `--l1-rpc` in place of the configured endpoints.
    ///
    /// # Errors
    /// The file cannot be read, or its contract differs from `--consensus`.
    pub(crate) fn node_with_flags(&self) -> Result<Option<NodeConfig>> {
        let Some(mut node) = self.node()? else { return Ok(None) };
        ensure!(
            self.consensus
                .is_none_or(|given| node.contracts().is_some_and(|l1| l1.consensus == given)),
            "--consensus differs from the contract in the configuration"
        );
        if let Some(url) = &self.l1_rpc {
            if node.l1.rpc_urls.len() > 1 {
                ande_client::text::note(&format!(
                    "using only {url} instead of l1.rpc_urls, because --l1-rpc or \
                     CONSENSUS_RPC_URL is set"
                ));
            }
            node.l1.rpc_urls = vec![url.clone()];
        }
        Ok(Some(node))
    }

    /// Returns `--l1-rpc`, or else the first L1 endpoint of the node's configuration.
    ///
    /// # Errors
    /// Neither names an endpoint.
    pub(crate) fn l1_url(&self, node: Option<&NodeConfig>) -> Result<Url> {
        match (&self.l1_rpc, node.and_then(NodeConfig::contracts)) {
            (Some(url), _) => Ok(url.clone()),
            (None, Some(l1)) => {
                let first = l1.rpc_urls.first().cloned();
                first.wrap_err("the configuration has no L1 endpoint (l1.rpc_urls)")
            }
            (None, None) => bail!("no L1 endpoint: pass --config or --l1-rpc"),
        }
    }

    /// Connects to the contract and checks that it is `AndeConsensus`. Flags override the
    /// configuration.
    ///
    /// # Errors
    /// No address is given, the endpoint does not respond, or the address holds another contract.
    pub(crate) async fn open(&self) -> Result<Deployment> {
        let node = self.node()?;
        let l1 = match &node {
            Some(node) => {
                let l1 = node.contracts();
                Some(l1.wrap_err("the configuration has no [l1]: the chain has no contracts")?)
            }
            None => None,
        };
        let url = self.l1_url(node.as_ref())?;
        let (chain_id, consensus) = match l1 {
            Some(l1) => Some((l1.chain_id, l1.consensus)),
            None => self.network()?.map(|it| (it.l1_chain_id, it.contracts.consensus)),
        }
        .unzip();
        let address = self
            .consensus
            .or(consensus)
            .wrap_err("no contract address: pass --config or --consensus, or --network")?;
        connect(url, address, chain_id).await
    }
}
