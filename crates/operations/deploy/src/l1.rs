//! The connection to L1.

use alloy::{
    eips::BlockId,
    primitives::{Address, Bytes},
    providers::{DynProvider, Provider as _},
};
use ande_client::provider::connect;
use ande_contracts::{CREATE2_FACTORY, CREATE2_FACTORY_CODE};
use ande_l1::L1Client;
use eyre::{ContextCompat as _, Result, ensure};
use url::Url;

/// Code size of a key with an EIP-7702 delegation. A contract is longer.
const DELEGATION_BYTES: usize = 23;

/// An endpoint of L1.
#[derive(Debug)]
pub(crate) struct L1 {
    pub(crate) provider: DynProvider,
    pub(crate) client: L1Client,
    pub(crate) is_amsterdam: bool,
    /// The highest gas limit of one transaction.
    pub(crate) max_gas: u64,
    pub(crate) has_blobs: bool,
    /// The confirmations after which a transaction counts as done.
    pub(crate) confirmations: u64,
}

impl L1 {
    pub(crate) async fn connect(url: &Url) -> Result<Self> {
        let client = connect(url).await?;
        let provider = client.provider().erased();
        let header = provider.get_block(BlockId::latest()).await?;
        let header = header.wrap_err("the L1 endpoint returned no latest block")?.header;
        let latest = client.latest_block().await?;
        Ok(Self {
            is_amsterdam: latest.is_amsterdam,
            max_gas: latest.max_transaction_gas(),
            has_blobs: header.excess_blob_gas.is_some(),
            confirmations: client.confirmations().await,
            provider,
            client,
        })
    }

    pub(crate) async fn has_code(&self, address: Address) -> Result<bool> {
        Ok(!self.client.code(address).await?.is_empty())
    }

    /// Returns whether an account is a contract, and not a key with or without a delegation.
    pub(crate) async fn is_contract(&self, account: Address) -> Result<bool> {
        Ok(self.client.code(account).await?.len() > DELEGATION_BYTES)
    }

    /// Requires the contract through which the production profile deploys its shared parts.
    pub(crate) async fn require_deterministic_deployer(&self) -> Result<()> {
        ensure!(
            self.client.code(CREATE2_FACTORY).await? == CREATE2_FACTORY_CODE.parse::<Bytes>()?,
            "L1 lacks the deterministic deployer at {CREATE2_FACTORY}; create it with its presigned \
             transaction (github.com/Arachnid/deterministic-deployment-proxy)"
        );
        Ok(())
    }
}
