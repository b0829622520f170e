//! Opens the executor of a data directory: the embedded EVM, optionally with an external execution
//! client, or the executor `none`.

use std::{fmt, sync::Arc};

use alloy_primitives::B256;
use ande_bridge::{Deposits, ExitRetention, exit_height_to_keep};
use ande_config::{Genesis, NodeConfig};
use ande_execution::{
    ClientStatus, ClientTimeouts, EmbeddedExecutor, EvmConfig, EvmReader, ExecutionClient,
    ExecutionClientConfig, ExecutionClientError, ExecutionClientExecutor, Executor, JwtSecret,
    NoneExecutor,
    state::{StateError, StateStore},
};
use ande_primitives::Height;
use ande_sequencer::{EvmAccounts, SenderCache, StoreIndex};
use ande_store::Store;
use ande_txpool::{AccountSource, UnknownAccounts};
use tokio::sync::watch;
use tracing::warn;

use crate::{
    data_dir::state_dir, error::SyncError, forks::Forks, imported_state::GenesisStateFile,
};

/// An open executor, with the handles through which other services read its state.
pub struct Execution {
    /// Builds, validates and commits blocks.
    pub executor: Arc<dyn Executor>,
    /// Gives the mempool the nonces and balances of accounts.
    pub accounts: Arc<dyn AccountSource>,
    /// The block gas limit at the time when the executor was opened.
    pub gas_limit: u64,
    /// The fork schedule at the time when the executor was opened.
    pub forks: Forks,
    evm: Option<EmbeddedExecutor>,
    client: Option<watch::Receiver<ClientStatus>>,
}

impl fmt::Debug for Execution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Execution").field("gas_limit", &self.gas_limit).finish_non_exhaustive()
    }
}

impl Execution {
    /// Returns the handle that releases old states for pruning, or `None` with the executor `none`.
    pub fn retention(&self, config: &NodeConfig, store: &Store) -> Option<ExitRetention> {
        self.reader().map(|evm| ExitRetention::new(config, store.clone(), evm))
    }

    /// Returns a reader of the EVM state, or `None` with the executor `none`.
    pub fn reader(&self) -> Option<EvmReader> {
        self.evm.as_ref().map(EmbeddedExecutor::reader)
    }

    /// Returns the status of the external execution client, if there is one.
    pub fn client(&self) -> Option<watch::Receiver<ClientStatus>> {
        self.client.clone()
    }

    /// Checks that the state is at one of the stored blocks, so that replaying the later blocks
    /// brings it to the tip. A crash preserves this, but a copy of a running node's directory may
    /// not.
    ///
    /// # Errors
    /// [`SyncError::StateMismatch`], or the database cannot be read.
    pub async fn check_state(&self, store: &Store) -> Result<(), SyncError> {
        let Some(head) = self.reader().map(|reader| reader.head()) else { return Ok(()) };
        check_head(Height(head.number), head.hash, store).await
    }

    /// Flushes the state to disk.
    pub(crate) async fn flush(&self) {
        if let Some(evm) = &self.evm
            && let Err(error) = evm.flush().await
        {
            warn!(%error, "cannot flush the state; the next start replays the missing blocks");
        }
    }

    /// Flushes the state and prepares it for a quick start. No block can be committed afterwards.
    pub async fn close(&self) {
        if let Some(evm) = &self.evm
            && let Err(error) = evm.close().await
        {
            warn!(%error, "cannot close the state; the next start replays the missing blocks");
        }
    }
}

async fn check_head(state: Height, hash: B256, store: &Store) -> Result<(), SyncError> {
    let has_all_blocks = store.oldest().await? <= Height(1);
    let fits = match store.commit_at(state).await? {
        Some(commit) => commit.block.header.execution_hash == hash,
        None => state == Height(0) && has_all_blocks,
    };
    if fits {
        return Ok(());
    }
    let remedy = if has_all_blocks {
        "Run `ande-node resync` to rebuild the state from the blocks"
    } else {
        "This node lacks the blocks for `ande-node resync`: move the data directory away, keep the \
         slashing protection file, and run `ande snapshot fetch`"
    };
    Err(SyncError::StateMismatch { state, latest: store.latest(), remedy })
}

/// An external execution client with its timeouts.
#[derive(Debug)]
pub struct Client {
    client: ExecutionClient,
    timeouts: ClientTimeouts,
}

/// Creates the configured execution client without connecting to it.
///
/// # Errors
/// The HTTP client cannot be set up for the configured URL.
pub fn client(
    config: &NodeConfig,
    secret: Option<JwtSecret>,
) -> Result<Option<Client>, ExecutionClientError> {
    let (Some(client), Some(secret)) = (&config.execution_client, secret) else { return Ok(None) };
    let execution = ExecutionClient::new(ExecutionClientConfig {
        request_timeout: client.request_timeout,
        builder: client.builder.clone(),
        ..ExecutionClientConfig::new(client.url.clone(), secret)
    })?;
    Ok(Some(Client { client: execution, timeouts: client.timeouts }))
}

fn open_evm(
    settings: EvmConfig,
    imported: Option<GenesisStateFile>,
    senders: Arc<SenderCache>,
) -> Result<EmbeddedExecutor, SyncError> {
    if let Some(file) = imported {
        file.load_if_empty(&settings)?;
    }
    let (dir, options) = (settings.dir.clone(), settings.state.clone());
    // The executor reports only a message. The state database itself tells whether its content is
    // at fault, which decides the exit code.
    EmbeddedExecutor::open(settings, senders).map_err(|error| {
        match StateStore::open(&dir, options) {
            Err(
                cause @ (StateError::Format { .. }
                | StateError::Damaged(_)
                | StateError::Occupied { .. }),
            ) => SyncError::State(cause),
            _ => error.into(),
        }
    })
}

/// Opens the executor for a genesis.
///
/// # Errors
/// The state is unreadable or belongs to another chain, or the fork schedule contradicts the stored
/// blocks.
pub async fn open(
    genesis: Genesis,
    client: Option<Client>,
    config: &NodeConfig,
    store: &Store,
    senders: Arc<SenderCache>,
) -> Result<Execution, SyncError> {
    let (genesis, state) = match genesis {
        Genesis::None(genesis) => {
            return Ok(Execution {
                executor: Arc::new(NoneExecutor::new(genesis, Arc::new(StoreIndex(store.clone())))),
                accounts: Arc::new(UnknownAccounts),
                gas_limit: u64::MAX,
                forks: Forks::default(),
                evm: None,
                client: None,
            });
        }
        Genesis::Evm(genesis, kept) => (*genesis, kept),
    };
    let forks = Forks::open(&genesis, &state, config, store).await?;
    let imported = GenesisStateFile::locate(config, &genesis);
    let settings = EvmConfig { genesis, dir: state_dir(&config.data_dir), state };
    // Opening loads an imported state or migrates an older database, which may take a while.
    let evm = tokio::task::spawn_blocking(move || open_evm(settings, imported, senders))
        .await
        .map_err(|_| SyncError::Task("opening the state"))??;
    let reader = evm.reader();
    forks.apply_to(&reader);
    if client.is_some() {
        for missing in reader.missing_for_clients(forks.schedule().at(u64::MAX)) {
            warn!(missing, "the chain lacks something that external execution clients need");
        }
    }
    // A new era can reorg back to the last finalized block, and holders may exit at an older one.
    // Protect both states before any block is executed.
    let exit = exit_height_to_keep(store, &reader, config.settles()).await?;
    reader.keep_from(store.heads().borrow().finalized.min(exit).0);
    let (executor, client): (Arc<dyn Executor>, _) = match client {
        None => (Arc::new(evm.clone()), None),
        Some(Client { client, timeouts }) => {
            let source = Arc::new(StoreIndex(store.clone()));
            let joined = ExecutionClientExecutor::new(evm.clone(), client, source, timeouts);
            let status = joined.status();
            (Arc::new(joined), Some(status))
        }
    };
    Ok(Execution {
        executor,
        gas_limit: reader.gas_limit(reader.head().timestamp),
        forks,
        accounts: Arc::new(EvmAccounts::new(reader)),
        evm: Some(evm),
        client,
    })
}

/// Reads which deposits have arrived up to the last stored block. No node may be using the data
/// directory.
pub(crate) async fn arrived_deposits(
    config: &NodeConfig,
    store: &Store,
) -> Result<Deposits, SyncError> {
    let senders = Arc::new(SenderCache::new());
    let execution = open(Genesis::read(config)?, None, config, store, senders).await?;
    let arrived = execution.reader().map(|evm| Deposits::arrived(&evm, store.latest().0));
    execution.close().await;
    Ok(arrived.transpose()?.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use ande_membership::test_support::{chain, identity};

    use super::*;

    #[tokio::test]
    async fn a_state_that_is_at_no_stored_block_is_rejected_with_the_remedy() {
        let commits = chain(5);
        let hash = |height: usize| commits[height - 1].block.header.execution_hash;
        for (first, remedy) in [(1, "Run `ande-node resync`"), (3, "`ande snapshot fetch`")] {
            let dir = tempfile::tempdir().unwrap();
            let store = Store::open(dir.path(), identity()).await.unwrap();
            check_head(Height(0), B256::ZERO, &store).await.unwrap();
            store.commit_first(&commits[first - 1]).await.unwrap();
            for commit in &commits[first..4] {
                store.commit(commit).await.unwrap();
            }
            let check = async |at: usize, hash| check_head(Height(at as u64), hash, &store).await;
            check(3, hash(3)).await.unwrap();
            check(4, hash(4)).await.unwrap();
            for older in [check(0, B256::ZERO).await, check(2, hash(2)).await] {
                assert_eq!(older.is_ok(), first == 1, "{older:?}");
            }
            for wrong in [check(5, hash(5)).await, check(4, hash(3)).await] {
                let error = wrong.unwrap_err().to_string();
                assert!(error.contains(remedy), "{error}");
            }
            store.close().await;
        }
    }
}
