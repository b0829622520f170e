//! Transactions for a test cluster.

use std::time::Duration;

use ande_client::{rpc::Rpc, wait::wait_until};
use ande_devnet::{LOAD_SENDERS, Load, LoadPlan, SignedTransaction, Wallet};
use eyre::{Result, bail};

use crate::TestCluster;

impl TestCluster {
    /// An L2 account of its own.
    ///
    /// # Errors
    /// When no node answers.
    pub async fn wallet(&self) -> Result<Wallet> {
        self.cluster().wallet().await
    }

    /// Sends a transaction to an endpoint and waits for the acknowledgement.
    ///
    /// # Errors
    /// When it is refused or nobody answers for ten seconds.
    pub async fn submit(&self, rpc: &Rpc, signed: &SignedTransaction) -> Result<()> {
        wait_until("a transaction is acknowledged", Duration::from_secs(10), async || {
            match rpc.send_raw(&signed.raw).await {
                Ok(hash) if hash == signed.hash => Ok(Some(())),
                Ok(hash) => bail!("acknowledged as {hash}, sent {}", signed.hash),
                Err(error) if error.is_temporary() => Ok(None),
                Err(error) => Err(error.into()),
            }
        })
        .await
    }

    /// Starts load on every node.
    ///
    /// # Errors
    /// An impossible plan, or no node that answers.
    pub async fn load(&self, per_second: u32) -> Result<Load> {
        self.load_without(None, per_second).await
    }

    /// Starts load on every node but one, which may lose its disk: what only that node has acknowledged
    /// would be lost with it.
    ///
    /// # Errors
    /// As [`load`](Self::load).
    pub async fn load_without(&self, spared: Option<usize>, per_second: u32) -> Result<Load> {
        let nodes = self.cluster().nodes().iter().enumerate();
        let nodes = nodes.filter(|(index, _)| Some(*index) != spared);
        Load::start(LoadPlan {
            wallets: self.cluster().wallets(LOAD_SENDERS).await?,
            endpoints: nodes.map(|(_, node)| node.rpc_url()).collect(),
            per_second,
            answer_limit: Duration::from_secs(3),
            give_up: Duration::from_secs(60),
        })
    }
}
