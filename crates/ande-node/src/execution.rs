//! The executor of the node and what others read of it.

use std::sync::Arc;

use alloy_primitives::Address;
use ande_execution::{
    ClientStatus, ClientTimeouts, EmbeddedExecutor, EvmConfig, EvmGenesis, EvmReader,
    ExecutionClient, ExecutionClientConfig, ExecutionClientExecutor, Executor, JwtSecret,
    MAX_GENESIS_BYTES, NoneExecutor, NoneGenesis, Payload, state::StateOptions,
};
use ande_pool::{AccountSource, UnknownAccounts};
use ande_primitives::Height;
use ande_sequencer::{EvmAccounts, Ordering, SenderCache, StoreIndex};
use ande_store::Store;
use tokio::sync::watch;
use tracing::warn;

use crate::{
    config::{ExecutorConfig, NodeConfig},
    data_dir::STATE_DIR,
    error::{GenesisFault, NodeError},
    forks::Forks,
    text_file::read_text,
};

/// Block 0 of the configured chain.
pub(crate) enum Genesis {
    /// Of the EVM, and how much of its past is kept.
    Evm(Box<EvmGenesis>, StateOptions),
    /// Of a chain that executes nothing.
    None(NoneGenesis),
}

impl Genesis {
    /// Reads what the configuration names.
    ///
    /// # Errors
    /// A file that is no genesis of this chain.
    pub(crate) fn read(config: &NodeConfig) -> Result<Self, NodeError> {
        let ExecutorConfig::Evm { genesis: path, kept, .. } = &config.chain.executor else {
            return Ok(Self::None(NoneGenesis::new(config.chain.l2_chain_id)));
        };
        let wrong = |source: GenesisFault| NodeError::Genesis { path: path.clone(), source };
        let text = Self::text(path).map_err(|error| wrong(error.into()))?;
        let genesis = EvmGenesis::from_json(&text).map_err(|error| wrong(error.into()))?;
        let (found, expected) = (genesis.chain_id(), config.chain.l2_chain_id);
        if found != expected {
            return Err(wrong(GenesisFault::Chain { found, expected }));
        }
        if let Some(link) = genesis
            .bridge()
            .filter(|link| config.settles() && link.l1_chain_id != config.l1.chain_id)
        {
            return Err(wrong(GenesisFault::Bridge(link.l1_chain_id)));
        }
        Ok(Self::Evm(Box::new(genesis), kept.clone()))
    }

    /// The text of a genesis file.
    ///
    /// # Errors
    /// It cannot be read, or is too long.
    pub(crate) fn text(path: &std::path::Path) -> std::io::Result<zeroize::Zeroizing<String>> {
        let size = std::fs::metadata(path)?.len();
        if size > MAX_GENESIS_BYTES as u64 {
            return Err(std::io::Error::other(format!("{size} bytes are too many")));
        }
        read_text(path)
    }

    /// Block 0.
    pub(crate) fn payload(&self) -> Payload {
        match self {
            Self::Evm(genesis, _) => genesis.payload(),
            Self::None(genesis) => genesis.payload(),
        }
    }

    /// The bridge on the settlement chain, if the chain has one.
    pub(crate) fn bridge(&self) -> Option<Address> {
        let Self::Evm(genesis, _) = self else { return None };
        genesis.bridge().map(|link| link.bridge)
    }

    /// Whether blocks may have transactions without a chain id.
    pub(crate) fn takes_unprotected(&self) -> bool {
        matches!(self, Self::Evm(genesis, _) if genesis.takes_unprotected())
    }

    /// Order inside blocks: one that validators check wherever tips mean something.
    pub(crate) const fn ordering(&self) -> Ordering {
        match self {
            Self::Evm(..) => Ordering::TipDescending,
            Self::None(_) => Ordering::Arrival,
        }
    }
}

/// An open executor.
pub(crate) struct Execution {
    pub(crate) executor: Arc<dyn Executor>,
    pub(crate) accounts: Arc<dyn AccountSource>,
    pub(crate) gas_limit: u64,
    /// As they were at the start.
    pub(crate) forks: Forks,
    evm: Option<EmbeddedExecutor>,
    client: Option<watch::Receiver<ClientStatus>>,
}

impl Execution {
    /// Lets the states before a final block go, as far as the configuration does.
    pub(crate) fn keep_from(&self, settled: Height) {
        if let Some(reader) = self.reader() {
            reader.keep_from(settled.0);
        }
    }

    /// Reads the state, if there is one.
    pub(crate) fn reader(&self) -> Option<EvmReader> {
        self.evm.as_ref().map(EmbeddedExecutor::reader)
    }

    /// How the external execution client is doing, if there is one.
    pub(crate) fn client(&self) -> Option<watch::Receiver<ClientStatus>> {
        self.client.clone()
    }

    /// Writes what is not on disk yet.
    pub(crate) async fn close(&self) {
        if let Some(evm) = &self.evm
            && let Err(error) = evm.flush().await
        {
            warn!(%error, "the state could not be written; it is made again from the blocks");
        }
    }
}

/// An external execution client and how long it is waited for.
pub(crate) struct Client {
    client: ExecutionClient,
    timeouts: ClientTimeouts,
}

/// The configured execution client, not connected to yet.
///
/// # Errors
/// A URL that cannot be asked.
pub(crate) fn client(
    config: &NodeConfig,
    secret: Option<JwtSecret>,
) -> Result<Option<Client>, NodeError> {
    let (Some(client), Some(secret)) = (&config.execution_client, secret) else { return Ok(None) };
    let execution = ExecutionClient::new(ExecutionClientConfig {
        request_timeout: client.request_timeout,
        builder: client.builder.clone(),
        ..ExecutionClientConfig::new(client.url.clone(), secret)
    })
    .map_err(NodeError::Client)?;
    Ok(Some(Client { client: execution, timeouts: client.timeouts }))
}

/// Opens the executor of a genesis.
///
/// # Errors
/// A state that cannot be read or is another chain's.
pub(crate) async fn open(
    genesis: Genesis,
    client: Option<Client>,
    config: &NodeConfig,
    store: &Store,
    senders: Arc<SenderCache>,
) -> Result<Execution, NodeError> {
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
    // Tables of an older version are completed, which may take a while.
    let evm = tokio::task::spawn_blocking(move || EmbeddedExecutor::open(settings, senders))
        .await
        .map_err(|_| NodeError::Service("opening the state"))??;
    let reader = evm.reader();
    reader.set_forks(forks.schedule());
    if client.is_some() {
        for missing in reader.missing_for_clients(forks.schedule().at(u64::MAX)) {
            warn!(missing, "execution clients need something that this chain does not have");
        }
    }
    // A new era may go back to the last final block. Set before anything is executed.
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
