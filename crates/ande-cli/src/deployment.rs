//! Which chain is meant, and where its contracts are.

use std::path::PathBuf;

use alloy::{
    primitives::Address,
    providers::{DynProvider, Provider as _, ProviderBuilder},
    signers::local::PrivateKeySigner,
};
use ande_contracts::AndeConsensus::{self, AndeConsensusInstance};
use ande_node::config::{self, NodeConfig, Overrides};
use ande_primitives::ValidatorKey;
use eyre::{Context as _, ContextCompat as _, Result, bail, ensure};
use url::Url;

/// Which chain is meant: that of a node's configuration, or a settlement chain and its contract.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct ChainArgs {
    /// Configuration of a node: says where the contracts are and which keys it has
    #[arg(
        long,
        short,
        value_name = "FILE",
        env = "ANDE_CONFIG",
        hide_env_values = true,
        global = true
    )]
    config: Option<PathBuf>,
    /// Endpoint of the settlement chain
    #[arg(
        long,
        value_name = "URL",
        env = "CONSENSUS_RPC_URL",
        hide_env_values = true,
        global = true
    )]
    l1_rpc: Option<Url>,
    /// Address of AndeConsensus
    #[arg(long, value_name = "ADDRESS", global = true)]
    consensus: Option<Address>,
}

/// A contract that was found.
pub(crate) struct Deployment {
    pub(crate) url: Url,
    pub(crate) consensus: AndeConsensusInstance<DynProvider>,
}

impl ChainArgs {
    /// The node's configuration, where one is given.
    pub(crate) fn node(&self) -> Result<Option<NodeConfig>> {
        let load = |file: &PathBuf| config::load(file, &Overrides::default());
        Ok(self.config.as_ref().map(load).transpose()?)
    }

    /// The same with the endpoint that is given in place of its own.
    ///
    /// # Errors
    /// When it cannot be read, or names another contract than the one that is given.
    pub(crate) fn node_with_flags(&self) -> Result<Option<NodeConfig>> {
        let Some(mut node) = self.node()? else { return Ok(None) };
        ensure!(
            self.consensus
                .is_none_or(|given| node.contracts().is_some_and(|l1| l1.consensus == given)),
            "--consensus is not the contract of the configuration"
        );
        if let Some(url) = &self.l1_rpc {
            if node.l1.rpc_urls.len() > 1 {
                crate::output::note(&format!(
                    "only {url} is asked, not l1.rpc_urls: see --l1-rpc and CONSENSUS_RPC_URL"
                ));
            }
            node.l1.rpc_urls = vec![url.clone()];
        }
        Ok(Some(node))
    }

    /// Finds the contract and asks it for its version. What is given comes before the configuration.
    ///
    /// # Errors
    /// When nothing says where it is, the endpoint does not answer, or something else is there.
    pub(crate) async fn open(&self) -> Result<Deployment> {
        let node = self.node()?;
        let l1 = match &node {
            Some(node) => {
                let l1 = node.contracts();
                Some(l1.wrap_err("the configuration has no [l1]: the chain has no contracts")?)
            }
            None => None,
        };
        let url = match (&self.l1_rpc, l1) {
            (Some(url), _) => url.clone(),
            (None, Some(l1)) => l1
                .rpc_urls
                .first()
                .cloned()
                .wrap_err("the configuration names no settlement endpoint")?,
            (None, None) => bail!("say where the settlement chain is: --config or --l1-rpc"),
        };
        let address = self
            .consensus
            .or(l1.map(|l1| l1.consensus))
            .wrap_err("say which contract is meant: --config or --consensus")?;
        connect(url, address, l1.map(|l1| l1.chain_id)).await
    }
}

/// Asks an endpoint of either chain.
pub(crate) fn provider(url: &Url) -> Result<DynProvider> {
    Ok(ProviderBuilder::new()
        .connect_reqwest(ande_http_client::for_rpc(url)?, url.clone())
        .erased())
}

async fn connect(url: Url, address: Address, chain_id: Option<u64>) -> Result<Deployment> {
    let provider = provider(&url)?;
    let got = provider.get_chain_id().await;
    let got = got.wrap_err_with(|| format!("the settlement chain at {url} does not answer"))?;
    // The same deployer gets the same addresses on every chain.
    if let Some(wanted) = chain_id {
        ensure!(
            got == wanted,
            "l1.chain_id is {wanted}, and {url} is of chain {got}; see --l1-rpc and CONSENSUS_RPC_URL"
        );
    }
    let code = provider.get_code_at(address).await?;
    ensure!(!code.is_empty(), "there is no contract at {address} on the chain of {url}");
    let consensus = AndeConsensus::new(address, provider);
    let version = consensus.version().call().await;
    version.wrap_err_with(|| format!("the contract at {address} is not AndeConsensus"))?;
    Ok(Deployment { url, consensus })
}

/// A key that pays and signs.
pub(crate) fn signer(key: &ValidatorKey) -> PrivateKeySigner {
    PrivateKeySigner::from_signing_key(key.signing_key().clone())
}

#[cfg(test)]
mod tests {
    use ande_l1::test_support::{Anvil, L1_CHAIN_ID};

    use super::*;

    #[tokio::test]
    async fn an_endpoint_of_another_chain_than_the_configured_one_is_refused() {
        let anvil = Anvil::start().await;
        for (chain_id, reason) in [(1, "l1.chain_id is 1"), (L1_CHAIN_ID, "there is no contract")] {
            let error = connect(anvil.url(), Address::ZERO, Some(chain_id)).await.err().unwrap();
            assert!(error.to_string().contains(reason), "{error}");
        }
    }
}
