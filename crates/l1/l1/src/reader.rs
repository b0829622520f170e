//! The [`L1Reader`], which checks the deployment and starts the polling task.

use alloy::primitives::{Address, B256};
use ande_primitives::{Era, Height};
use ande_store::{ChainReader, Store, StoreError};
use tokio::{sync::watch, task::JoinHandle};
use tokio_util::sync::CancellationToken;

use crate::{
    ContractConfig, Coordinators, DeploymentError, L1Block, L1Client, L1Config, L1Error, L1View,
    Pace, deployment::check_deployment, poller::Poller, withdrawal_roots::check_bridge,
};

/// Why the reader stopped. The node must exit: its validator sets are in doubt.
#[derive(Debug, thiserror::Error)]
pub enum ReaderError {
    /// The store failed, or a frozen set differs from the stored one.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Reads the heads of L1, the contracts' state, and the validator set of every frozen epoch once
/// the block that froze it is final.
#[derive(Clone, Debug)]
pub struct L1Reader {
    client: L1Client,
    config: L1Config,
    pace: Pace,
    first: (Height, Era),
    coordinators: Coordinators,
    bridge: Option<Address>,
}

impl L1Reader {
    /// Creates a reader without sending a request.
    ///
    /// # Errors
    /// [`L1Error::NoEndpoint`].
    pub fn connect(config: L1Config) -> Result<Self, L1Error> {
        let client = L1Client::new(&config.rpc_urls, config.chain_id, config.timeout)?;
        let coordinators = Coordinators::first(config.coordinator);
        let first = (Height(0), Era(0));
        Ok(Self { client, config, pace: Pace::new(), first, coordinators, bridge: None })
    }

    /// Starts from the list of coordinators that an earlier reader saved in the store.
    ///
    /// # Errors
    /// The store cannot be read.
    pub async fn remembering(mut self, store: &Store) -> Result<Self, StoreError> {
        self.coordinators = Coordinators::stored(store, self.config.coordinator).await?;
        Ok(self)
    }

    /// Like [`remembering`](Self::remembering), for a tool that runs beside a node.
    ///
    /// # Errors
    /// The node's database cannot be read.
    pub async fn beside(mut self, chain: &ChainReader) -> Result<Self, StoreError> {
        self.coordinators = Coordinators::read(chain, self.config.coordinator).await?;
        Ok(self)
    }

    /// Prepares for state sync to a block of this height and era. The reader skips the validator
    /// sets and eras that end before that block, and needs no events from them or from their
    /// coordinators.
    #[must_use]
    pub fn beginning_with(mut self, first: Height, era: Era) -> Self {
        self.first = (first, era);
        self.coordinators = Coordinators::assuming_first(self.config.coordinator);
        self
    }

    /// Also checks and tracks the bridge, if the chain has one.
    #[must_use]
    pub const fn with_bridge(mut self, bridge: Option<Address>) -> Self {
        self.bridge = bridge;
        self
    }

    /// The client, for other requests.
    #[must_use]
    pub const fn client(&self) -> &L1Client {
        &self.client
    }

    /// Returns the handle that controls the polling interval.
    #[must_use]
    pub fn pace(&self) -> Pace {
        self.pace.clone()
    }

    /// Compares the contracts' identity and parameters with what the node expects. Nothing may be
    /// signed before this has succeeded once, because a wrong contract address means a wrong
    /// signing domain.
    ///
    /// # Errors
    /// The first mismatch, or [`DeploymentError::L1`] if L1 cannot be read.
    pub async fn check_deployment(
        &self,
        l2_chain_id: u64,
        l2_genesis_hash: B256,
    ) -> Result<ContractConfig, DeploymentError> {
        let client = self.client.by_majority();
        let contract = check_deployment(
            &client,
            &self.config,
            &self.coordinators,
            l2_chain_id,
            l2_genesis_hash,
        )
        .await?;
        if let Some(bridge) = self.bridge {
            check_bridge(&client, bridge, self.config.consensus).await?;
        }
        Ok(contract)
    }

    /// Returns the final block according to a majority of the endpoints.
    ///
    /// # Errors
    /// Too few endpoints respond or agree.
    pub async fn final_block(&self) -> Result<L1Block, L1Error> {
        let client = self.client.by_majority();
        let latest = client.latest_block().await?;
        self.config.finality.final_block(&client, &latest).await
    }

    /// Polls L1 with quorum reads until `shutdown`. L1 errors are reported in the view and retried
    /// indefinitely. The task fails only if the stored validator sets are in doubt or cannot be
    /// written.
    #[must_use]
    pub fn spawn(
        self,
        store: Store,
        shutdown: CancellationToken,
    ) -> (watch::Receiver<L1View>, JoinHandle<Result<(), ReaderError>>) {
        let (sender, receiver) = watch::channel(L1View::default());
        let client = self.client.by_majority();
        let contracts = (self.coordinators, self.bridge);
        let poller =
            Poller::new(client, self.config, self.pace, contracts, (store, self.first), sender);
        (receiver, tokio::spawn(async move { Ok(poller.run(shutdown).await?) }))
    }
}
