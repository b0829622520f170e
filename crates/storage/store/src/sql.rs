//! Small bridges between SQLite's types and ours.

use std::{path::Path, time::Duration};

use alloy_primitives::{Address, B256};
use ande_primitives::{Block, Height};
use sqlx::{
    Connection as _, Row, SqliteConnection, SqlitePool,
    sqlite::{
        SqliteConnectOptions, SqliteJournalMode, SqlitePoolOptions, SqliteRow, SqliteSynchronous,
    },
};

use crate::StoreError;

/// Pages of the write-ahead log after which the writer copies [the rest](crate::log_copier) into the database (4 KiB each).
const CHECKPOINT_PAGES: &str = "4000";
/// What is kept of a log that readers have made longer.
const LOG_BYTES: &str = "67108864";
const BUSY_TIMEOUT: Duration = Duration::from_secs(10);
/// Readers wait for one of few connections; longer than this means that the node is stuck.
const ACQUIRE_TIMEOUT: Duration = Duration::from_secs(30);
const READERS: u32 = 4;

fn options(path: &Path) -> SqliteConnectOptions {
    SqliteConnectOptions::new()
        .filename(path)
        .journal_mode(SqliteJournalMode::Wal)
        .synchronous(SqliteSynchronous::Full)
        .foreign_keys(true)
        .busy_timeout(BUSY_TIMEOUT)
        .pragma("wal_autocheckpoint", CHECKPOINT_PAGES)
        .pragma("journal_size_limit", LOG_BYTES)
        // Or large writes need a directory for temporary files, which a container may not have.
        .pragma("temp_store", "MEMORY")
        // Only macOS knows it, where a plain sync leaves the data in the disk's cache.
        .pragma("fullfsync", "1")
}

fn pool(connections: u32) -> SqlitePoolOptions {
    SqlitePoolOptions::new()
        .max_connections(connections)
        .min_connections(1)
        .acquire_timeout(ACQUIRE_TIMEOUT)
        .idle_timeout(None)
        .max_lifetime(None)
        .test_before_acquire(false)
}

/// The one connection that writes.
pub(crate) async fn open_writer(path: &Path) -> Result<SqlitePool, StoreError> {
    pool(1)
        .after_release(|connection, _| Box::pin(is_usable(connection)))
        .connect_with(options(path).create_if_missing(true))
        .await
        .map_err(StoreError::sql("open the database"))
}

/// On a full disk SQLite ends a transaction by itself. The library then fails to end it, and never begins another.
async fn is_usable(connection: &mut SqliteConnection) -> sqlx::Result<bool> {
    if connection.is_in_transaction() {
        // Waits for the rollback.
        connection.ping().await?;
    }
    Ok(!connection.is_in_transaction())
}

/// Connections that only read.
pub(crate) async fn open_readers(path: &Path) -> Result<SqlitePool, StoreError> {
    pool(READERS)
        .connect_with(options(path).pragma("query_only", "1"))
        .await
        .map_err(StoreError::sql("open the database for reading"))
}

/// Heights, nonces and times as SQLite stores them.
pub(crate) fn to_sql(what: &'static str, value: u64) -> Result<i64, StoreError> {
    i64::try_from(value).map_err(|_| StoreError::TooLarge {
        what,
        size: value,
        limit: i64::MAX.unsigned_abs(),
    })
}

/// The nearest number that SQLite stores: for sizes and times, which never exceed 63 bits, and for upper bounds.
pub(crate) fn clamped(value: impl TryInto<i64>) -> i64 {
    value.try_into().unwrap_or(i64::MAX)
}

/// One row of a table, read with errors that name it.
#[derive(Debug)]
pub(crate) struct RowReader<'a> {
    pub(crate) table: &'static str,
    pub(crate) row: &'a SqliteRow,
}

impl RowReader<'_> {
    fn wrong(&self, column: &'static str, reason: impl std::fmt::Display) -> StoreError {
        StoreError::Corrupt {
            table: self.table,
            row: format!("(column {column})"),
            reason: reason.to_string(),
        }
    }

    pub(crate) fn int(&self, column: &'static str) -> Result<i64, StoreError> {
        self.row.try_get(column).map_err(|error| self.wrong(column, error))
    }

    pub(crate) fn unsigned(&self, column: &'static str) -> Result<u64, StoreError> {
        u64::try_from(self.int(column)?).map_err(|error| self.wrong(column, error))
    }

    pub(crate) fn unsigned32(&self, column: &'static str) -> Result<u32, StoreError> {
        u32::try_from(self.int(column)?).map_err(|error| self.wrong(column, error))
    }

    pub(crate) fn height(&self, column: &'static str) -> Result<Height, StoreError> {
        self.unsigned(column).map(Height)
    }

    pub(crate) fn blob(&self, column: &'static str) -> Result<Vec<u8>, StoreError> {
        self.row.try_get(column).map_err(|error| self.wrong(column, error))
    }

    pub(crate) fn text(&self, column: &'static str) -> Result<String, StoreError> {
        self.row.try_get(column).map_err(|error| self.wrong(column, error))
    }

    pub(crate) fn hash(&self, column: &'static str) -> Result<B256, StoreError> {
        let bytes = self.blob(column)?;
        B256::try_from(bytes.as_slice()).map_err(|error| self.wrong(column, error))
    }

    pub(crate) fn address(&self, column: &'static str) -> Result<Address, StoreError> {
        let bytes = self.blob(column)?;
        Address::try_from(bytes.as_slice()).map_err(|error| self.wrong(column, error))
    }
}

/// The time, for bookkeeping columns only.
pub(crate) fn now() -> i64 {
    clamped(ande_util::clock::now_ms())
}

/// Key of a block in its checksums.
pub(crate) fn height_to_sql(block: &Block) -> Result<i64, StoreError> {
    to_sql("block height", block.height().0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn writing_goes_on_after_the_disk_was_full() {
        let dir = tempfile::tempdir().unwrap();
        let writer = open_writer(&dir.path().join("db")).await.unwrap();
        let run = async |statement: &'static str| {
            let mut transaction = writer.begin_with("BEGIN IMMEDIATE").await?;
            sqlx::query(statement).execute(&mut *transaction).await?;
            transaction.commit().await
        };
        run("CREATE TABLE t (data BLOB)").await.unwrap();
        run("PRAGMA max_page_count = 10").await.unwrap();
        let full = run("INSERT INTO t VALUES (zeroblob(1000000))").await.unwrap_err();
        assert!(full.to_string().contains("full"), "{full}");
        run("INSERT INTO t VALUES (zeroblob(1))").await.unwrap();
    }
}
