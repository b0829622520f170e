//! Sends L1 transactions from one account.

use std::time::Duration;

use alloy::{
    network::{Ethereum, EthereumWallet, TransactionBuilder as _},
    primitives::{Address, B256, U256},
    providers::{DynProvider, Provider, ProviderBuilder},
    rpc::types::{TransactionReceipt, TransactionRequest},
    signers::local::PrivateKeySigner,
};
use ande_contracts::Reverted;
use eyre::{Context as _, Result, bail, eyre};

use crate::anvil;

/// Intervals for polling a receipt, on a local and on a remote endpoint.
const POLL: Duration = Duration::from_millis(50);
const REMOTE_POLL: Duration = Duration::from_secs(1);

/// An L1 account with its key.
#[derive(Clone, Debug)]
pub struct Account {
    provider: DynProvider<Ethereum>,
    address: Address,
}

impl Account {
    /// An account with its key on the chain at `url`.
    ///
    /// # Errors
    /// A malformed address.
    pub fn new(url: &str, key: PrivateKeySigner) -> Result<Self> {
        let url = url.parse().wrap_err("invalid L1 URL")?;
        let address = key.address();
        let provider = ProviderBuilder::new()
            .wallet(EthereumWallet::from(key))
            .connect_client(ande_l1::rpc_client(ande_net::http_client::for_rpc(&url)?, url.clone()))
            .erased();
        let client = provider.client();
        client.set_poll_interval(if client.is_local() { POLL } else { REMOTE_POLL });
        Ok(Self { provider, address })
    }

    /// The owner and bank of a local cluster.
    ///
    /// # Errors
    /// A malformed address.
    pub fn bank(url: &str) -> Result<Self> {
        Self::new(url, anvil::bank_key()?)
    }

    /// The connection.
    #[must_use]
    pub const fn provider(&self) -> &DynProvider<Ethereum> {
        &self.provider
    }

    /// Returns the account's address.
    #[must_use]
    pub const fn address(&self) -> Address {
        self.address
    }

    /// Returns the number of transactions that the account has sent.
    ///
    /// # Errors
    /// L1 does not respond.
    pub async fn nonce(&self) -> Result<u64> {
        Ok(self.provider.get_transaction_count(self.address).await?)
    }

    /// Sends a transaction and waits for its success.
    ///
    /// # Errors
    /// A revert, with the contract's reason.
    pub async fn send(
        &self,
        what: &str,
        request: TransactionRequest,
    ) -> Result<TransactionReceipt> {
        let pending = self.provider.send_transaction(request).await.map_err(|error| {
            let revert = error.as_error_resp().and_then(|answer| answer.as_revert_data());
            eyre!(
                "{what}: {}",
                revert.map_or_else(|| error.to_string(), |d| Reverted::decode(d).to_string())
            )
        })?;
        let receipt = wait_for_receipt(&self.provider, *pending.tx_hash())
            .await
            .wrap_err_with(|| what.to_owned())?;
        if !receipt.status() {
            bail!("{what}: transaction {} reverted", receipt.transaction_hash);
        }
        Ok(receipt)
    }

    /// Sends ether.
    ///
    /// # Errors
    /// When the transaction fails.
    pub async fn send_ether(&self, to: Address, wei: U256) -> Result<()> {
        let request = TransactionRequest::default().with_to(to).with_value(wei);
        self.send("send ether", request).await.map(|_| ())
    }
}

/// Waits until a transaction is in a block. alloy's own watcher gives up when an endpoint shows the
/// block before the receipt.
///
/// # Errors
/// The endpoint does not respond.
pub async fn wait_for_receipt(provider: &impl Provider, hash: B256) -> Result<TransactionReceipt> {
    loop {
        if let Some(receipt) = provider.get_transaction_receipt(hash).await? {
            return Ok(receipt);
        }
        tokio::time::sleep(provider.client().poll_interval()).await;
    }
}
