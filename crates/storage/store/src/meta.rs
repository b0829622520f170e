//! Single values: storage version, chain identity, settled heads, the settlement cursor, whether the
//! node is paused, and values of other services by key.

use std::path::Path;

use alloy_primitives::B256;
use ande_primitives::{Canonical, Era, Height, with_causes};
use sqlx::{Row as _, SqliteConnection, SqliteExecutor, SqlitePool};
use tokio::sync::watch;

use crate::{
    ChainIdentity, ContractStart, EraStart, ForcedStart, Store, StoreError,
    checksum::{Checksum, KeyBytes},
};

/// Version of everything in the data directory. Grows with every change that older software would
/// misread.
pub const STORAGE_VERSION: u32 = 1;

const TABLE: &str = "meta";
const VERSION: &str = "storage_version";
const IDENTITY: &str = "chain_identity";
const SETTLED: &str = "settled";
const CURSOR: &str = "l1_cursor";
const ERAS: &str = "eras";
const VOTES_FROM: &str = "votes_from";
const FORCED_START: &str = "forced_start";
const PAUSED: &str = "paused";
const CONTRACT_START: &str = "contract_start";
/// Bytes of an era in its list.
const ERA_BYTES: usize = 28;
/// Keys of other services start with this, so that they cannot touch the store's own.
const USER: &str = "user:";
/// Largest value of another service.
const MAX_VALUE_BYTES: usize = 1 << 20;

/// Settled heads as the settlement chain has them, possibly above our own tip.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Settled {
    pub(crate) safe: Height,
    pub(crate) finalized: Height,
}

/// Last settlement block whose events are in the database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct L1Cursor {
    /// Its number.
    pub number: u64,
    /// Its hash.
    pub hash: B256,
}

impl Store {
    /// A value of another service.
    ///
    /// # Errors
    /// The database cannot be read or the value is damaged.
    pub async fn meta(&self, key: &str) -> Result<Option<Vec<u8>>, StoreError> {
        user(&self.inner.readers, key).await
    }

    /// Stores a value of another service. Durable on return.
    ///
    /// # Errors
    /// The database cannot be written, or the value is above 1 MiB.
    pub async fn put_meta(&self, key: &str, value: &[u8]) -> Result<(), StoreError> {
        if value.len() > MAX_VALUE_BYTES {
            return Err(StoreError::TooLarge {
                what: "a value",
                size: value.len() as u64,
                limit: MAX_VALUE_BYTES as u64,
            });
        }
        put(&self.inner.writer, &format!("{USER}{key}"), value.to_vec()).await
    }

    /// The first height from which on every block is here with votes of its own. Blocks that came from
    /// the settlement chain have none but in the last block of a batch.
    ///
    /// # Errors
    /// The database cannot be read or the value is damaged.
    pub async fn votes_from(&self) -> Result<Height, StoreError> {
        let oldest = self.oldest().await?;
        let Some(value) = get(&self.inner.readers, VOTES_FROM).await? else { return Ok(oldest) };
        let height = value.try_into().map_err(|_| wrong(VOTES_FROM))?;
        Ok(oldest.max(Height(u64::from_be_bytes(height))))
    }

    /// How far the settlement chain was read.
    ///
    /// # Errors
    /// The database cannot be read or the value is damaged.
    pub async fn l1_cursor(&self) -> Result<Option<L1Cursor>, StoreError> {
        let Some(value) = get(&self.inner.readers, CURSOR).await? else { return Ok(None) };
        let parts = value.split_first_chunk::<8>().and_then(|(number, hash)| {
            Some(L1Cursor { number: u64::from_be_bytes(*number), hash: B256::try_from(hash).ok()? })
        });
        parts.map(Some).ok_or_else(|| wrong(CURSOR))
    }

    /// Notes how far the settlement chain was read. Durable on return.
    ///
    /// # Errors
    /// The database cannot be written.
    pub async fn put_l1_cursor(&self, cursor: L1Cursor) -> Result<(), StoreError> {
        let mut value = cursor.number.to_be_bytes().to_vec();
        value.extend_from_slice(cursor.hash.as_slice());
        put(&self.inner.writer, CURSOR, value).await
    }

    /// Whether an operator has paused this node.
    #[must_use]
    pub fn paused(&self) -> watch::Receiver<bool> {
        self.inner.paused.subscribe()
    }

    /// Pauses this node or lets it go on, also after a restart. Durable on return.
    ///
    /// # Errors
    /// The database cannot be written.
    pub async fn set_paused(&self, paused: bool) -> Result<(), StoreError> {
        let inner = self.inner.clone();
        // Disk and memory agree also when the caller stops waiting.
        let whole = async move {
            put(&inner.writer, PAUSED, vec![u8::from(paused)]).await?;
            inner.paused.send_replace(paused);
            Ok(())
        };
        tokio::spawn(whole).await.map_err(|_| StoreError::Closed)?
    }
}

/// A value of another service.
pub(crate) async fn user(pool: &SqlitePool, key: &str) -> Result<Option<Vec<u8>>, StoreError> {
    get(pool, &format!("{USER}{key}")).await
}

/// Version of the database; none for a new one.
pub(crate) async fn storage_version(
    pool: &SqlitePool,
    database: &Path,
) -> Result<Option<u32>, StoreError> {
    let rows = sqlx::query("SELECT name FROM sqlite_master WHERE type = 'table'")
        .fetch_all(pool)
        .await
        .map_err(StoreError::sql("read the list of tables"))?;
    let names: Vec<String> = rows
        .iter()
        .map(|row| row.try_get(0))
        .collect::<Result<_, _>>()
        .map_err(StoreError::sql("read the list of tables"))?;
    if names.is_empty() {
        return Ok(None);
    }
    // The migrator makes its own table first; a crash in between leaves only that.
    if !names.iter().any(|name| name == TABLE) {
        return if names.iter().all(|name| name == "_sqlx_migrations") {
            Ok(None)
        } else {
            Err(StoreError::Foreign { path: database.to_owned() })
        };
    }
    match get(pool, VERSION).await? {
        None => Ok(None),
        Some(value) => match <[u8; 4]>::try_from(value.as_slice()) {
            Ok(version) => Ok(Some(u32::from_be_bytes(version))),
            Err(_) => Err(wrong(VERSION)),
        },
    }
}

pub(crate) async fn load_identity(pool: &SqlitePool) -> Result<Option<ChainIdentity>, StoreError> {
    decoded(pool, IDENTITY).await
}

async fn decoded<T: Canonical>(
    database: impl SqliteExecutor<'_>,
    key: &str,
) -> Result<Option<T>, StoreError> {
    let Some(value) = get(database, key).await? else { return Ok(None) };
    T::from_canonical(&value)
        .map(Some)
        .map_err(|error| with_checksum(key, |checksum| checksum.corrupt(key, error.to_string())))
}

/// Binds a new database to its chain: version and identity together.
pub(crate) async fn begin(pool: &SqlitePool, identity: &ChainIdentity) -> Result<(), StoreError> {
    let doing = "bind the database to its chain";
    let mut tx = pool.begin().await.map_err(StoreError::sql(doing))?;
    for (key, value) in
        [(VERSION, STORAGE_VERSION.to_be_bytes().to_vec()), (IDENTITY, identity.to_canonical())]
    {
        sqlx::query("INSERT OR REPLACE INTO meta (key, value) VALUES (?, ?)")
            .bind(key)
            .bind(sealed(key, value))
            .execute(&mut *tx)
            .await
            .map_err(StoreError::sql(doing))?;
    }
    tx.commit().await.map_err(StoreError::sql(doing))
}

pub(crate) async fn load_settled(pool: &SqlitePool) -> Result<Settled, StoreError> {
    let Some(value) = get(pool, SETTLED).await? else { return Ok(Settled::default()) };
    let (words, rest) = value.as_chunks::<8>();
    match (words, rest) {
        ([safe, finalized], []) => Ok(Settled {
            safe: Height(u64::from_be_bytes(*safe)),
            finalized: Height(u64::from_be_bytes(*finalized)),
        }),
        _ => Err(wrong(SETTLED)),
    }
}

pub(crate) async fn store_settled(
    database: impl SqliteExecutor<'_>,
    settled: Settled,
) -> Result<(), StoreError> {
    let mut value = settled.safe.0.to_be_bytes().to_vec();
    value.extend_from_slice(&settled.finalized.0.to_be_bytes());
    put(database, SETTLED, value).await
}

pub(crate) async fn load_contract(pool: &SqlitePool) -> Result<Option<ContractStart>, StoreError> {
    decoded(pool, CONTRACT_START).await
}

pub(crate) async fn load_forced_start(
    database: impl SqliteExecutor<'_>,
) -> Result<ForcedStart, StoreError> {
    Ok(decoded(database, FORCED_START).await?.unwrap_or_default())
}

pub(crate) async fn store_forced_start(
    pool: &SqlitePool,
    start: &ForcedStart,
) -> Result<(), StoreError> {
    put(pool, FORCED_START, start.to_canonical()).await
}

/// Binds the database to the chain that its own becomes.
pub(crate) async fn store_identity(
    database: impl SqliteExecutor<'_>,
    identity: &ChainIdentity,
) -> Result<(), StoreError> {
    put(database, IDENTITY, identity.to_canonical()).await
}

pub(crate) async fn store_contract(
    database: impl SqliteExecutor<'_>,
    start: &ContractStart,
) -> Result<(), StoreError> {
    put(database, CONTRACT_START, start.to_canonical()).await
}

/// Whether an operator has paused the node. What cannot be read counts as paused.
pub(crate) async fn load_paused(pool: &SqlitePool) -> bool {
    match get(pool, PAUSED).await {
        Ok(value) => value.is_some_and(|value| value != [0]),
        Err(error) => {
            let error = with_causes(&error);
            tracing::error!(
                error,
                "cannot read whether this node is paused; treating it as paused"
            );
            true
        }
    }
}

pub(crate) async fn load_eras(pool: &SqlitePool) -> Result<Vec<EraStart>, StoreError> {
    let Some(value) = get(pool, ERAS).await? else { return Ok(Vec::new()) };
    let (entries, []) = value.as_chunks::<ERA_BYTES>() else { return Err(wrong(ERAS)) };
    let start = |entry: &[u8; ERA_BYTES]| {
        let (era, rest) = entry.split_first_chunk::<4>()?;
        let (first, rest) = rest.split_first_chunk::<8>()?;
        let (forced_up_to, l1_block) = rest.split_first_chunk::<8>()?;
        Some(EraStart {
            era: Era(u32::from_be_bytes(*era)),
            first: Height(u64::from_be_bytes(*first)),
            forced_up_to: u64::from_be_bytes(*forced_up_to),
            l1_block: u64::from_be_bytes(l1_block.try_into().ok()?),
        })
    };
    entries.iter().map(|entry| start(entry).ok_or_else(|| wrong(ERAS))).collect()
}

pub(crate) async fn store_eras(
    database: impl SqliteExecutor<'_>,
    eras: &[EraStart],
) -> Result<(), StoreError> {
    let mut value = Vec::with_capacity(eras.len() * ERA_BYTES);
    for start in eras {
        value.extend_from_slice(&start.era.0.to_be_bytes());
        value.extend_from_slice(&start.first.0.to_be_bytes());
        value.extend_from_slice(&start.forced_up_to.to_be_bytes());
        value.extend_from_slice(&start.l1_block.to_be_bytes());
    }
    put(database, ERAS, value).await
}

fn with_checksum<T>(key: &str, then: impl FnOnce(Checksum<'_>) -> T) -> T {
    let bytes = KeyBytes::new().bytes(key.as_bytes());
    then(bytes.at(TABLE))
}

fn sealed(key: &str, value: Vec<u8>) -> Vec<u8> {
    with_checksum(key, |checksum| checksum.seal(value))
}

fn wrong(key: &str) -> StoreError {
    with_checksum(key, |checksum| checksum.corrupt(key, "the value has a wrong length"))
}

async fn get(database: impl SqliteExecutor<'_>, key: &str) -> Result<Option<Vec<u8>>, StoreError> {
    let doing = "read table meta";
    let row = sqlx::query("SELECT value FROM meta WHERE key = ?")
        .bind(key)
        .fetch_optional(database)
        .await
        .map_err(StoreError::sql(doing))?;
    let Some(row) = row else { return Ok(None) };
    let value: Vec<u8> = row.try_get(0).map_err(StoreError::sql(doing))?;
    with_checksum(key, |checksum| checksum.unseal(key, value)).map(Some)
}

/// Notes that a block without votes is in the chain.
pub(crate) async fn store_votes_after(
    tx: &mut SqliteConnection,
    height: Height,
) -> Result<(), StoreError> {
    put(tx, VOTES_FROM, height.next().0.to_be_bytes().to_vec()).await
}

async fn put(
    database: impl SqliteExecutor<'_>,
    key: &str,
    value: Vec<u8>,
) -> Result<(), StoreError> {
    sqlx::query("INSERT OR REPLACE INTO meta (key, value) VALUES (?, ?)")
        .bind(key)
        .bind(sealed(key, value))
        .execute(database)
        .await
        .map_err(StoreError::sql("write table meta"))?;
    Ok(())
}
