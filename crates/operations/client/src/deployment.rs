//! A verified connection to the consensus contract on L1.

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

use crate::{proposal::admin_of, provider, send::refused};

/// A connection to the consensus contract.
#[derive(Debug)]
pub struct Deployment {
    /// The L1 endpoint.
    pub url: Url,
    /// The contract.
    pub consensus: AndeConsensusInstance<DynProvider>,
    /// The client through which the contract is read.
    pub client: L1Client,
}

impl Deployment {
    /// Reads the contract at `address` through a client of the endpoint `url`, without checks.
    pub fn new(url: Url, client: L1Client, address: Address) -> Self {
        let consensus = AndeConsensus::new(address, client.provider().erased());
        Self { url, consensus, client }
    }

    /// Returns the signing domain of the contract.
    pub async fn domain(&self) -> Result<Domain> {
        let consensus = &self.consensus;
        let l2_chain_id = consensus.config().call().await.map_err(refused)?.l2ChainId;
        let domain = Domain::new(self.client.chain_id(), *consensus.address(), l2_chain_id);
        let theirs = consensus.domainSeparator().call().await.map_err(refused)?;
        ensure!(theirs == domain.separator(), "the contract uses a different signing domain");
        Ok(domain)
    }
}

/// Connects to `AndeConsensus` at `address`. The endpoint must serve `chain_id`, if one is given.
pub async fn connect(url: Url, address: Address, chain_id: Option<u64>) -> Result<Deployment> {
    let client = provider::connect(&url).await?;
    let got = client.chain_id();
    // A deployer gets the same addresses on every chain, so check the chain ID.
    if let Some(wanted) = chain_id {
        ensure!(
            got == wanted,
            "l1.chain_id is {wanted}, but {url} serves chain {got}; check --l1-rpc and \
             CONSENSUS_RPC_URL"
        );
    }
    let code = client.code(address).await?;
    ensure!(!code.is_empty(), "there is no contract at {address} on the chain at {url}");
    let deployment = Deployment::new(url, client, address);
    let consensus = &deployment.consensus;
    // A proposal must be able to replace a proxy's broken implementation.
    if let Err(error) = consensus.version().call().await
        && admin_of(consensus.provider(), address).await?.is_zero()
    {
        return Err(error).wrap_err(format!("the contract at {address} is not AndeConsensus"));
    }
    Ok(deployment)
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
