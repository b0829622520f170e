//! The forced queue, as far as it is final on the settlement chain.

use alloy_primitives::B256;
use alloy_rlp::{RlpDecodable, RlpEncodable};
use ande_primitives::{Canonical, ForcedPosition, ForcedTransaction};
use sqlx::{SqliteConnection, sqlite::SqliteRow};

use crate::{
    Store, StoreError,
    checksum::KeyBytes,
    meta,
    sql::{RowReader, clamped, to_sql},
};

const TABLE: &str = "forced";
const READING: &str = "read forced transactions";

/// What the chain had consumed of the queue when a store began with the state of another node. It has none of these entries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub struct ForcedStart {
    /// Where the stored queue begins.
    pub position: ForcedPosition,
    /// Messages of the bridge that had arrived.
    pub deposits: u64,
    /// The gate's `arrivedHash` after them.
    pub arrived_hash: B256,
}

impl Canonical for ForcedStart {
    const VERSION: u8 = 1;
    const MAX_BYTES: usize = 96;
}

impl Store {
    /// Appends entries to the stored queue, all or none; durable on return.
    ///
    /// # Errors
    /// [`StoreError::ForcedQueue`] when they do not extend the stored queue or one another; the
    /// database cannot be read or written.
    pub async fn put_forced(&self, entries: &[ForcedTransaction]) -> Result<(), StoreError> {
        let failed = || StoreError::sql("store forced transactions");
        let mut tx = self.inner.writer.begin_with("BEGIN IMMEDIATE").await.map_err(failed())?;
        let mut end = end_of(&mut tx).await?;
        for entry in entries {
            if entry.index != end.up_to || !entry.extends(end.acc) {
                return Err(StoreError::ForcedQueue { expected: end.up_to, got: entry.index });
            }
            end = entry.end();
            let index = to_sql("forced index", entry.index)?;
            sqlx::query("INSERT INTO forced (queue_index, body) VALUES (?, ?)")
                .bind(index)
                .bind(key(index).at(TABLE).seal(entry.to_canonical()))
                .execute(&mut *tx)
                .await
                .map_err(failed())?;
        }
        tx.commit().await.map_err(failed())
    }

    /// Stored entries from `from` on, in order, at most `limit`.
    ///
    /// # Errors
    /// The database cannot be read or a row is damaged.
    pub async fn forced(
        &self,
        from: u64,
        limit: usize,
    ) -> Result<Vec<ForcedTransaction>, StoreError> {
        let rows = sqlx::query(
            "SELECT queue_index, body FROM forced WHERE queue_index >= ?
             ORDER BY queue_index LIMIT ?",
        )
        .bind(to_sql("forced index", from)?)
        .bind(clamped(limit))
        .fetch_all(self.readers())
        .await
        .map_err(StoreError::sql(READING))?;
        rows.iter().map(decode).collect()
    }

    /// Where the stored queue ends.
    ///
    /// # Errors
    /// The database cannot be read or a row is damaged.
    pub async fn forced_end(&self) -> Result<ForcedPosition, StoreError> {
        let connection = self.readers().acquire().await;
        end_of(&mut *connection.map_err(StoreError::sql(READING))?).await
    }

    /// What lies before it; nothing, unless the store began with the state of another node.
    ///
    /// # Errors
    /// The database cannot be read or the value is damaged.
    pub async fn forced_start(&self) -> Result<ForcedStart, StoreError> {
        meta::load_forced_start(self.readers()).await
    }

    /// Sets that; durable on return. The position must not change once an entry is stored.
    ///
    /// # Errors
    /// The database cannot be written.
    pub async fn put_forced_start(&self, start: &ForcedStart) -> Result<(), StoreError> {
        meta::store_forced_start(&self.inner.writer, start).await
    }
}

async fn end_of(database: &mut SqliteConnection) -> Result<ForcedPosition, StoreError> {
    let last =
        sqlx::query("SELECT queue_index, body FROM forced ORDER BY queue_index DESC LIMIT 1");
    match last.fetch_optional(&mut *database).await.map_err(StoreError::sql(READING))? {
        Some(row) => Ok(decode(&row)?.end()),
        None => Ok(meta::load_forced_start(database).await?.position),
    }
}

fn key(index: i64) -> KeyBytes {
    KeyBytes::new().int(index)
}

fn decode(row: &SqliteRow) -> Result<ForcedTransaction, StoreError> {
    let row = RowReader { table: TABLE, row };
    let index = row.int("queue_index")?;
    let key = key(index);
    let checksum = key.at(TABLE);
    let body = checksum.unseal(index, row.blob("body")?)?;
    ForcedTransaction::from_canonical(&body)
        .map_err(|error| checksum.corrupt(index, error.to_string()))
}
