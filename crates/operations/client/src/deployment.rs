//! A verified connection to the consensus contract on L1.

use std::time::Duration;

use alloy::{
    primitives::Address,
    providers::{DynProvider, Provider as _},
    signers::local::PrivateKeySigner,
};
use ande_contracts::AndeConsensus::{self, AndeConsensusInstance};
use ande_l1::L1Client;
use ande_primitives::{Domain, ValidatorKey};
use eyre::{Context as _, Result, ensure};
use url::Url;

use crate::{proposal::admin_of, provider::provider, send::refused};

/// Timeout for one L1 request.
const TIMEOUT: Duration = Duration::from_secs(30);

/// A connection to the consensus contract.
#[derive(Debug)]
pub struct Deployment {
    /// The L1 endpoint.
    pub url: Url,
    /// The contract.
    pub consensus: AndeConsensusInstance<DynProvider>,
}

impl Deployment {
    /// Returns the node's L1 client for the same endpoint.
    pub async fn client(&self) -> Result<L1Client> {
        let chain_id = self.consensus.provider().get_chain_id().await?;
        Ok(L1Client::new(std::slice::from_ref(&self.url), chain_id, TIMEOUT)?)
    }

    /// Returns the signing domain of the contract.
    pub async fn domain(&self) -> Result<Domain> {
        let consensus = &self.consensus;
        let l2_chain_id = consensus.config().call().await.map_err(refused)?.l2ChainId;
        let l1_chain_id = consensus.provider().get_chain_id().await?;
        let domain = Domain::new(l1_chain_id, *consensus.address(), l2_chain_id);
        let theirs = consensus.domainSeparator().call().await.map_err(refused)?;
        ensure!(theirs == domain.separator(), "the contract uses a different signing domain");
        Ok(domain)
    }
}

/// Connects to `AndeConsensus` at `address`. The endpoint must serve `chain_id`, if one is given.
pub async fn connect(url: Url, address: Address, chain_id: Option<u64>) -> Result<Deployment> {
    let provider = provider(&url)?;
    let got = provider.get_chain_id().await;
    let got = got.wrap_err_with(|| format!("the L1 endpoint {url} does not respond"))?;
    // A deployer gets the same addresses on every chain, so check the chain ID.
    if let Some(wanted) = chain_id {
        ensure!(
            got == wanted,
            "l1.chain_id is {wanted}, but {url} serves chain {got}; check --l1-rpc and \
             CONSENSUS_RPC_URL"
        );
    }
    let code = provider.get_code_at(address).await?;
    ensure!(!code.is_empty(), "there is no contract at {address} on the chain at {url}");
    let consensus = AndeConsensus::new(address, provider);
    // A proposal must be able to replace a proxy's broken implementation.
    if let Err(error) = consensus.version().call().await
        && admin_of(consensus.provider(), address).await?.is_zero()
    {
        return Err(error).wrap_err(format!("the contract at {address} is not AndeConsensus"));
    }
    Ok(Deployment { url, consensus })
}

/// Converts a key into an account that signs transactions.
pub fn signer(key: &ValidatorKey) -> PrivateKeySigner {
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
