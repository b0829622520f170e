//! The entrance to the settlement chain: checks the deployment and starts to follow the chain.

use alloy::primitives::{Address, B256};
use ande_primitives::{Era, Height};
use ande_store::{ChainReader, Store, StoreError};
use tokio::{sync::watch, task::JoinHandle};
use tokio_util::sync::CancellationToken;

use crate::{
    ContractConfig, Coordinators, DeploymentError, L1Block, L1Client, L1Config, L1Error, L1View,
    Pace, bridge::check_bridge, deployment::check_deployment, poller::Poller,
};

/// Why the reader stopped. The node must exit: its validator sets are in doubt.
#[derive(Debug, thiserror::Error)]
pub enum ReaderError {
    /// The store failed, or a frozen set differs from the stored one.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Reads the settlement chain: its heads, the contracts' state, and the set of every frozen epoch
/// once the block that froze it is final.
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
    /// Prepares a reader; asks nothing yet.
    ///
    /// # Errors
    /// [`L1Error::NoEndpoint`].
    pub fn connect(config: L1Config) -> Result<Self, L1Error> {
        let client = L1Client::new(&config.rpc_urls, config.chain_id, config.timeout)?;
        let coordinators = Coordinators::first(config.coordinator);
        let first = (Height(0), Era(0));
        Ok(Self { client, config, pace: Pace::new(), first, coordinators, bridge: None })
    }

    /// Begins with the coordinators that an earlier reader has left in the store.
    ///
    /// # Errors
    /// When the store cannot be read.
    pub async fn remembering(mut self, store: &Store) -> Result<Self, StoreError> {
        self.coordinators = Coordinators::stored(store, self.config.coordinator).await?;
        Ok(self)
    }

    /// The same for a tool, beside a node that may be running.
    ///
    /// # Errors
    /// When its database cannot be read.
    pub async fn beside(mut self, chain: &ChainReader) -> Result<Self, StoreError> {
        self.coordinators = Coordinators::read(chain, self.config.coordinator).await?;
        Ok(self)
    }

    /// For a store that will begin with a block of this height and era. Leaves out the sets and eras that end
    /// before it, and needs no event of them or of the coordinators of their time.
    #[must_use]
    pub fn beginning_with(mut self, first: Height, era: Era) -> Self {
        self.first = (first, era);
        self.coordinators = Coordinators::assuming_first(self.config.coordinator);
        self
    }

    /// Checks and follows the bridge too, if the chain has one.
    #[must_use]
    pub const fn with_bridge(mut self, bridge: Option<Address>) -> Self {
        self.bridge = bridge;
        self
    }

    /// The client, for other questions.
    #[must_use]
    pub const fn client(&self) -> &L1Client {
        &self.client
    }

    /// Says how often to look.
    #[must_use]
    pub fn pace(&self) -> Pace {
        self.pace.clone()
    }

    /// Asks the contracts who they are and compares with what the node expects. Nothing may be signed
    /// before this succeeded once: a wrong contract address means a wrong signing domain.
    ///
    /// # Errors
    /// The first thing that differs; [`DeploymentError::L1`] when the chain cannot be asked.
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

    /// The final block now, as a majority of the endpoints has it.
    ///
    /// # Errors
    /// When they do not answer or do not agree.
    pub async fn final_block(&self) -> Result<L1Block, L1Error> {
        let client = self.client.by_majority();
        let latest = client.latest_block().await?;
        self.config.finality.final_block(&client, &latest).await
    }

    /// Follows the chain until `shutdown`, believing a majority of the endpoints. An unreachable or
    /// misbehaving chain is shown in the view and tried again for ever; the task ends with an error
    /// only when the stored sets are in doubt or cannot be written.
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
