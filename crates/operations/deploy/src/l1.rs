//! The connection to L1.

use std::time::Duration;

use alloy::{
    eips::BlockId,
    primitives::{Address, Bytes},
    providers::{DynProvider, Provider as _},
};
use ande_client::provider::provider;
use ande_contracts::{CREATE2_FACTORY, CREATE2_FACTORY_CODE};
use ande_l1::L1Client;
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use revm::primitives::eip7825::TX_GAS_LIMIT_CAP;
use url::Url;

/// Timeout for one L1 request.
const TIMEOUT: Duration = Duration::from_secs(30);
/// Gas limit of a transaction under Amsterdam, which has no cap on the gas for new state.
const AMSTERDAM_GAS: u64 = 1 << 30;
/// Code size of a key with an EIP-7702 delegation. A contract is longer.
const DELEGATION_BYTES: usize = 23;

/// Returns the highest gas limit of one transaction, apart from the block's gas limit.
pub(crate) const fn max_transaction_gas(is_amsterdam: bool) -> u64 {
    if is_amsterdam { AMSTERDAM_GAS } else { TX_GAS_LIMIT_CAP }
}

/// An endpoint of L1.
#[derive(Debug)]
pub(crate) struct L1 {
    pub(crate) provider: DynProvider,
    pub(crate) client: L1Client,
    pub(crate) is_amsterdam: bool,
    /// The highest gas limit of one transaction.
    pub(crate) max_gas: u64,
    pub(crate) has_blobs: bool,
}

impl L1 {
    pub(crate) async fn connect(url: &Url) -> Result<Self> {
        let provider = provider(url)?;
        let served = provider.get_chain_id().await;
        let served = served.wrap_err_with(|| format!("the L1 endpoint {url} does not respond"))?;
        let latest = provider.get_block(BlockId::latest()).await?;
        let latest = latest.wrap_err("the L1 endpoint returned no latest block")?;
        let (gas_limit, has_blobs) =
            (latest.header.gas_limit, latest.header.excess_blob_gas.is_some());
        let client = L1Client::new(std::slice::from_ref(url), served, TIMEOUT)?;
        client.wait_out_rate_limits();
        let is_amsterdam = client.latest_block().await?.is_amsterdam;
        // The next block's gas limit can be lower by 1/1024.
        let max_gas = max_transaction_gas(is_amsterdam).min(gas_limit - gas_limit / 1_024);
        Ok(Self { provider, client, is_amsterdam, max_gas, has_blobs })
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
