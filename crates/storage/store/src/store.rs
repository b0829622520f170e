//! The store as a whole: opening, closing, heads.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Arc,
};

use ande_consensus_api::Heads;
use ande_primitives::{Block, Epoch, EpochSet, Height};
use parking_lot::{Mutex, RwLock};
use sqlx::SqlitePool;
use tokio::sync::{Semaphore, watch};

use crate::{
    ChainIdentity, ContractStart, EraStart, FjallStore, KvStore, StoreError,
    blocks::{hash_at, oldest, read_range},
    chain::Tip,
    index::{self, IndexedBlock, TransactionIndex},
    journal::Journal,
    lock::DirLock,
    log_copier::LogCopier,
    meta::{self, Settled},
    recent::Recent,
    role::Role,
    schema::{check_version, schema},
    sql,
};

/// The database in a data directory.
pub(crate) const DATABASE: &str = "ande.sqlite";
const HOT: &str = "hot";
/// Bytes of blocks read at once while the index is brought up to the tip.
const REPLAY_BYTES: usize = 8 << 20;
/// Concurrent index lookups for clients and peers. Block execution needs threads of the same blocking pool.
const MAX_LOOKUPS: usize = 64;

/// Choices at the opening of a store.
#[derive(Clone, Debug, Default)]
pub struct StoreOptions {
    /// The hot store; none opens a [`FjallStore`] in the data directory.
    pub hot: Option<Arc<dyn KvStore>>,
}

/// Everything durable of a node. Clones share one store.
#[derive(Clone, Debug)]
pub struct Store {
    pub(crate) inner: Arc<Inner>,
    pub(crate) role: Role,
}

#[derive(Debug)]
pub(crate) struct Inner {
    pub(crate) identity: ChainIdentity,
    pub(crate) writer: SqlitePool,
    pub(crate) readers: SqlitePool,
    /// For many blocks at once: the small reads of consensus must not wait behind these.
    pub(crate) range_readers: SqlitePool,
    /// Reserved for [`Store::for_consensus`].
    consensus_readers: SqlitePool,
    /// Replace `readers` and `range_readers` for [`Store::for_clients`].
    client_readers: SqlitePool,
    client_range_readers: SqlitePool,
    /// Limits the blocking threads that all other handles occupy with index lookups.
    pub(crate) lookups: Arc<Semaphore>,
    pub(crate) log_copier: LogCopier,
    /// Held while a block is committed.
    pub(crate) tip: tokio::sync::Mutex<Tip>,
    pub(crate) recent: RwLock<Recent>,
    /// The candidate whose body this process wrote last.
    pub(crate) written: Mutex<Option<Block>>,
    /// Settled heads as the settlement chain has them, possibly above our own tip.
    pub(crate) settled: tokio::sync::Mutex<Settled>,
    heads: watch::Sender<Heads>,
    /// Whether an operator has paused the node.
    pub(crate) paused: watch::Sender<bool>,
    pub(crate) eras: RwLock<Vec<EraStart>>,
    pub(crate) contract_start: Option<ContractStart>,
    pub(crate) sets: Mutex<BTreeMap<Epoch, Arc<EpochSet>>>,
    pub(crate) index: TransactionIndex,
    pub(crate) journal: Journal,
    lock: Mutex<Option<DirLock>>,
}

impl Store {
    /// Opens or creates the store in `dir`. The first open binds the directory to `identity`.
    ///
    /// # Errors
    /// Another process has the directory, it belongs to another chain or to newer software, or its
    /// content is damaged. Every message says what to do.
    pub async fn open(dir: &Path, identity: ChainIdentity) -> Result<Self, StoreError> {
        Self::open_with(dir, identity, StoreOptions::default()).await
    }

    /// [`open`](Self::open) with choices.
    ///
    /// # Errors
    /// As [`open`](Self::open).
    pub async fn open_with(
        dir: &Path,
        identity: ChainIdentity,
        options: StoreOptions,
    ) -> Result<Self, StoreError> {
        create_dir(dir)?;
        let lock = DirLock::take(dir)?;
        let database = dir.join(DATABASE);
        let writer = sql::open_writer(&database).await?;
        prepare(&writer, dir, &database, &identity).await?;
        let readers = sql::open_readers(&database).await?;
        let tip = Tip::load(&readers, &identity).await?;
        let recent = Recent::from_tip(tip.read_commit(&readers).await?);
        let settled = meta::load_settled(&readers).await?;
        let eras = meta::load_eras(&readers).await?;
        let contract_start = meta::load_contract(&readers).await?;
        let paused = watch::Sender::new(meta::load_paused(&readers).await);
        let kv = match options.hot {
            Some(kv) => kv,
            None => open_hot(dir.join(HOT)).await?,
        };
        bring_up(&readers, Arc::clone(&kv), &tip).await?;
        let index = TransactionIndex::start(kv)?;
        let journal = Journal::start(writer.clone(), &readers).await?;
        let heads = watch::Sender::new(heads_of(tip.height, settled));
        let inner = Inner {
            identity,
            writer,
            readers,
            range_readers: sql::open_readers(&database).await?,
            consensus_readers: sql::open_readers(&database).await?,
            client_readers: sql::open_readers(&database).await?,
            client_range_readers: sql::open_readers(&database).await?,
            lookups: Arc::new(Semaphore::new(MAX_LOOKUPS)),
            log_copier: LogCopier::default(),
            tip: tokio::sync::Mutex::new(tip),
            recent: RwLock::new(recent),
            written: Mutex::default(),
            settled: tokio::sync::Mutex::new(settled),
            heads,
            paused,
            eras: RwLock::new(eras),
            contract_start,
            sets: Mutex::default(),
            index,
            journal,
            lock: Mutex::new(Some(lock)),
        };
        tracing::info!(dir = %dir.display(), height = %inner.heads.borrow().latest, "store opened");
        Ok(Self { inner: Arc::new(inner), role: Role::Node })
    }

    /// A handle for building and validating blocks. Its reads of candidates, validator sets, forced transactions and
    /// the transaction index never queue behind the reads of other handles, which clients can multiply at will.
    #[must_use]
    pub fn for_consensus(self) -> Self {
        Self { role: Role::Consensus, ..self }
    }

    /// A handle for RPC clients, whose reads then do not delay posting or syncing validators.
    #[must_use]
    pub fn for_clients(self) -> Self {
        Self { role: Role::Clients, ..self }
    }

    /// This handle's connections for small reads.
    pub(crate) fn readers(&self) -> &SqlitePool {
        match self.role {
            Role::Node => &self.inner.readers,
            Role::Consensus => &self.inner.consensus_readers,
            Role::Clients => &self.inner.client_readers,
        }
    }

    /// This handle's connections for reading many blocks at once.
    pub(crate) fn range_readers(&self) -> &SqlitePool {
        match self.role {
            Role::Node | Role::Consensus => &self.inner.range_readers,
            Role::Clients => &self.inner.client_range_readers,
        }
    }

    /// The chain that the data directory belongs to.
    #[must_use]
    pub fn identity(&self) -> &ChainIdentity {
        &self.inner.identity
    }

    /// The three heads. Changes after the data they name can be read.
    #[must_use]
    pub fn heads(&self) -> watch::Receiver<Heads> {
        self.inner.heads.subscribe()
    }

    /// Moves the settled heads forward; a head below the known one is ignored. The settlement chain
    /// may be ahead of this node: the heads then follow as blocks are committed.
    ///
    /// # Errors
    /// The database cannot be written.
    pub async fn set_settled(&self, safe: Height, finalized: Height) -> Result<(), StoreError> {
        let mut settled = self.inner.settled.lock().await;
        let finalized = finalized.max(settled.finalized);
        let next = Settled { safe: safe.max(settled.safe).max(finalized), finalized };
        if next != *settled {
            meta::store_settled(&self.inner.writer, next).await?;
            *settled = next;
            let latest = self.latest();
            self.publish_heads(latest, next);
        }
        Ok(())
    }

    /// Height of the last committed block, 0 before the first.
    #[must_use]
    pub fn latest(&self) -> Height {
        self.inner.heads.borrow().latest
    }

    pub(crate) fn publish_heads(&self, latest: Height, settled: Settled) {
        self.inner.heads.send_if_modified(|heads| {
            let next = heads_of(latest.max(heads.latest), settled);
            let changed = next != *heads;
            *heads = next;
            changed
        });
    }

    /// Finishes what is under way, makes everything durable and releases the data directory. Later
    /// calls fail with [`StoreError::Closed`].
    pub async fn close(&self) {
        self.inner.journal.close().await;
        // A commit that is under way holds the tip.
        let tip = self.inner.tip.lock().await;
        let inner = Arc::clone(&self.inner);
        if tokio::task::spawn_blocking(move || inner.index.close()).await.is_err() {
            tracing::error!("closing the transaction index failed");
        }
        self.inner.readers.close().await;
        self.inner.range_readers.close().await;
        self.inner.consensus_readers.close().await;
        self.inner.client_readers.close().await;
        self.inner.client_range_readers.close().await;
        self.inner.writer.close().await;
        drop(tip);
        drop(self.inner.lock.lock().take());
    }
}

fn heads_of(latest: Height, settled: Settled) -> Heads {
    Heads { latest, safe: settled.safe.min(latest), finalized: settled.finalized.min(latest) }
}

pub(crate) fn create_dir(dir: &Path) -> Result<(), StoreError> {
    use std::os::unix::fs::DirBuilderExt as _;
    std::fs::DirBuilder::new().recursive(true).mode(0o700).create(dir).map_err(|source| {
        StoreError::Io { doing: "create the data directory", path: dir.to_owned(), source }
    })
}

/// Checks version and chain, migrates, and binds a new database to its chain.
pub(crate) async fn prepare(
    writer: &SqlitePool,
    dir: &Path,
    database: &Path,
    identity: &ChainIdentity,
) -> Result<(), StoreError> {
    check_version(writer, database).await?;
    schema().run(writer).await.map_err(StoreError::Migrate)?;
    match meta::load_identity(writer).await? {
        Some(stored) if stored == *identity => Ok(()),
        Some(stored) => Err(StoreError::WrongChain {
            path: dir.to_owned(),
            stored: Box::new(stored),
            given: Box::new(*identity),
        }),
        None => meta::begin(writer, identity).await,
    }
}

async fn open_hot(dir: PathBuf) -> Result<Arc<dyn KvStore>, StoreError> {
    let opened = tokio::task::spawn_blocking(move || FjallStore::open(&dir)).await;
    match opened {
        Ok(Ok(store)) => Ok(Arc::new(store)),
        Ok(Err(error)) => Err(index::hot(error)),
        Err(_) => Err(index::hot(crate::KvError {
            doing: "open it",
            source: "fjall panicked on the existing files".into(),
        })),
    }
}

/// Writes the index entries of every block that the hot store does not have.
async fn bring_up(readers: &SqlitePool, kv: Arc<dyn KvStore>, tip: &Tip) -> Result<(), StoreError> {
    let marker = blocking(&kv, index::marker).await?;
    let known = match marker {
        Some((height, hash)) if height <= tip.height => {
            hash_at(readers, height).await?.is_some_and(|stored| stored == hash)
        }
        _ => false,
    };
    let mut next = match marker {
        Some((height, _)) if known => height.next(),
        _ => {
            blocking(&kv, index::reset).await?;
            oldest(readers).await?
        }
    };
    while next <= tip.height {
        let commits = read_range(readers, next..=tip.height, REPLAY_BYTES).await?;
        let Some(last) = commits.last() else {
            return Err(StoreError::Corrupt {
                table: "blocks",
                row: next.to_string(),
                reason: "missing".into(),
            });
        };
        next = last.block.height().next();
        let blocks: Vec<_> = commits
            .iter()
            .map(|commit| IndexedBlock::from_block(&commit.block, commit.certificate.block_hash))
            .collect();
        blocking(&kv, move |kv| index::write_blocks(kv, &blocks)).await?;
    }
    blocking(&kv, |kv| kv.sync()).await
}

/// Runs a blocking operation of the hot store off the async threads.
async fn blocking<T: Send + 'static>(
    kv: &Arc<dyn KvStore>,
    work: impl FnOnce(&dyn KvStore) -> Result<T, crate::KvError> + Send + 'static,
) -> Result<T, StoreError> {
    let kv = Arc::clone(kv);
    tokio::task::spawn_blocking(move || work(kv.as_ref()))
        .await
        .map_err(|_| StoreError::Closed)?
        .map_err(index::hot)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use alloy_primitives::{Address, B256};
    use ande_primitives::Round;

    use super::*;

    #[tokio::test]
    async fn consensus_reads_while_clients_hold_every_connection_and_lookup_thread() {
        let dir = tempfile::tempdir().unwrap();
        let identity = ChainIdentity {
            l1_chain_id: 1,
            consensus: Address::ZERO,
            coordinator: Address::ZERO,
            l2_chain_id: 2,
            genesis_hash: B256::ZERO,
        };
        let clients = Store::open(dir.path(), identity).await.unwrap();
        let mut connections = Vec::new();
        for _ in 0..clients.readers().options().get_max_connections() {
            connections.push(clients.readers().acquire().await.unwrap());
        }
        let _lookups = clients.inner.lookups.acquire_many(MAX_LOOKUPS as u32).await.unwrap();

        let store = clients.clone().for_consensus();
        let reads = async {
            assert!(store.set_at(Height(1)).await.unwrap().is_none());
            assert!(store.built_candidate(Height(1), Round(0)).await.unwrap().is_none());
            assert!(store.candidates(Height(1)).await.unwrap().is_empty());
            assert!(store.forced(0, 1).await.unwrap().is_empty());
            assert_eq!(store.included(&[B256::ZERO]).await.unwrap(), [false]);
        };
        let done = tokio::time::timeout(Duration::from_secs(20), reads).await;
        assert!(done.is_ok(), "consensus waits behind the reads of clients");
    }
}
