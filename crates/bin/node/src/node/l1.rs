//! Connects a node to L1: checks the deployment and starts the L1 reader.

use alloy::eips::BlockId;
use ande_config::{Genesis, NodeConfig};
use ande_l1::{L1Client, L1Reader, L1View, Pace, ReaderError, read_beginning};
use ande_preflight::verify_deployment;
use ande_primitives::Height;
use ande_store::Store;
use tokio::{sync::watch, task::JoinHandle};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::error::NodeError;

/// The connection to L1, as the services of a node use it.
pub(super) struct Settlement {
    pub(super) client: L1Client,
    pub(super) pace: Pace,
    pub(super) view: watch::Receiver<L1View>,
    pub(super) reader: JoinHandle<Result<(), ReaderError>>,
    /// Returns an error if the deployment is wrong. Otherwise it runs until the node stops.
    pub(super) check: JoinHandle<Result<(), NodeError>>,
}

impl Settlement {
    /// Checks the deployment and starts the L1 reader. A node with stored validator sets has
    /// checked the deployment before, so it repeats the check in the background.
    ///
    /// # Errors
    /// The deployment is wrong, or the node needs a state sync first.
    pub(super) async fn connect(
        config: &NodeConfig,
        store: &Store,
        genesis: &Genesis,
        stop: &CancellationToken,
    ) -> Result<Self, NodeError> {
        let reader = L1Reader::connect(config.l1.clone())?.with_bridge(genesis.bridge());
        let reader = reader.remembering(store).await?;
        let genesis_hash = genesis.payload().hash();
        if let Genesis::Evm(genesis, _) = genesis
            && genesis.bridge().is_some()
            && !genesis.uncovered().is_zero()
        {
            warn!(wei = %genesis.uncovered(), "the genesis allocates ether that no deposit covers: deposit nothing of value");
        }
        let has_sets = store.last_set().await?.is_some();
        let cursor = store.l1_cursor().await?;
        let read_to = has_sets.then(|| cursor.map_or(0, |cursor| cursor.number));
        if !has_sets {
            verify_deployment(&reader, config, None, genesis_hash, stop).await?;
        }
        let check = tokio::spawn({
            let (reader, config, stop) = (reader.clone(), config.clone(), stop.clone());
            async move {
                if has_sets {
                    let verified =
                        verify_deployment(&reader, &config, read_to, genesis_hash, &stop);
                    stop.run_until_cancelled(verified).await.transpose()?;
                }
                stop.cancelled().await;
                Ok(())
            }
        });
        if store.latest() == Height(0) {
            let client = reader.client().by_majority();
            let begins = read_beginning(&client, config.l1.coordinator, BlockId::latest()).await;
            if let Ok(Some((first, _))) = begins {
                return Err(NodeError::NeedsState { first });
            }
        }
        let (client, pace) = (reader.client().clone(), reader.pace());
        let (view, reader) = reader.spawn(store.clone(), stop.clone());
        Ok(Self { client, pace, view, reader, check })
    }
}
