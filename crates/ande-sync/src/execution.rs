//! Opens the executor of a data directory: the embedded EVM, optionally with an external execution
//! client, or the executor `none`.

use std::{fmt, sync::Arc};

use ande_config::{Genesis, NodeConfig};
use ande_execution::{
    ClientStatus, ClientTimeouts, EmbeddedExecutor, EvmConfig, EvmReader, ExecutionClient,
    ExecutionClientConfig, ExecutionClientError, ExecutionClientExecutor, Executor, JwtSecret,
    NoneExecutor,
};
use ande_primitives::Height;
use ande_sequencer::{EvmAccounts, SenderCache, StoreIndex};
use ande_store::Store;
use ande_txpool::{AccountSource, UnknownAccounts};
use tokio::sync::watch;
use tracing::warn;

use crate::{data_dir::STATE_DIR, error::SyncError, forks::Forks};

/// An open executor, with the handles through which other services read its state.
pub struct Execution {
    /// Builds, validates and commits blocks.
    pub executor: Arc<dyn Executor>,
    /// Gives the mempool the nonces and balances of accounts.
    pub accounts: Arc<dyn AccountSource>,
    /// The block gas limit.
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
    /// Allows the states before a finalized block to be pruned, as far as the configured retention
    /// permits.
    pub(crate) fn keep_from(&self, settled: Height) {
        if let Some(reader) = self.reader() {
            reader.keep_from(settled.0);
        }
    }

    /// Returns a reader of the EVM state, or `None` with the executor `none`.
    pub fn reader(&self) -> Option<EvmReader> {
        self.evm.as_ref().map(EmbeddedExecutor::reader)
    }

    /// Returns the status of the external execution client, if there is one.
    pub fn client(&self) -> Option<watch::Receiver<ClientStatus>> {
        self.client.clone()
    }

    /// Flushes the state to disk.
    pub async fn close(&self) {
        if let Some(evm) = &self.evm
            && let Err(error) = evm.flush().await
        {
            warn!(%error, "cannot flush the state; the next start replays the missing blocks");
        }
    }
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
    let settings = EvmConfig { genesis, dir: config.data_dir.join(STATE_DIR), state };
    // Opening migrates the database of an older version, which may take a while.
    let evm = tokio::task::spawn_blocking(move || EmbeddedExecutor::open(settings, senders))
        .await
        .map_err(|_| SyncError::Task("opening the state"))??;
    let reader = evm.reader();
    reader.set_forks(forks.schedule());
    if client.is_some() {
        for missing in reader.missing_for_clients(forks.schedule().at(u64::MAX)) {
            warn!(missing, "the chain lacks something that external execution clients need");
        }
    }
    // A new era can reorg back to the last finalized block, so protect its state before any block
    // is executed.
    reader.keep_from(store.heads().borrow().finalized.0);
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
        gas_limit: reader.gas_limit(),
        forks,
        accounts: Arc::new(EvmAccounts::new(reader)),
        evm: Some(evm),
        client,
    })
}
