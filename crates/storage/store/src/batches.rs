//! The stored batches: which may follow, replace or leave which.

use alloy_primitives::B256;
use ande_primitives::Height;
use sqlx::{SqliteConnection, sqlite::SqliteRow};

use crate::{
    BatchRow, BatchState, BatchSummary, Store, StoreError,
    batch_row::{COLUMNS, TABLE, WITHOUT_DATA, decode, decode_summary, write},
    sql::{self, RowReader, to_sql},
};

/// Most batches that one call returns.
const MAX_LISTED: usize = 1024;

impl Store {
    /// Stores a new batch; durable on return. A batch of the same number that is not final is
    /// replaced; if its content differs, the batches after it are dropped, for they extend it.
    ///
    /// # Errors
    /// [`StoreError::BatchRefused`] when it does not follow the stored batches or a final batch
    /// stands in its place; the database cannot be written.
    pub async fn put_batch(&self, row: &BatchRow) -> Result<(), StoreError> {
        let failed = || StoreError::sql("store a batch");
        let refused =
            |reason: String| StoreError::BatchRefused { index: row.header.batch_index, reason };
        let index = to_sql("batch index", row.header.batch_index)?;
        let mut tx = self.inner.writer.begin_with("BEGIN IMMEDIATE").await.map_err(failed())?;
        if let Some(previous) = read(&mut tx, index.saturating_sub(1)).await? {
            let parent = previous.header.content_hash();
            if row.header.parent_batch_hash != parent
                || row.header.start_height != previous.header.end_height.next()
            {
                return Err(refused(format!(
                    "its parent is {} and it starts at {}, batch {} is {parent} and ends at {}",
                    row.header.parent_batch_hash,
                    row.header.start_height,
                    previous.header.batch_index,
                    previous.header.end_height,
                )));
            }
        }
        let content = row.header.content_hash();
        if let Some(stored) = read(&mut tx, index).await? {
            let same = stored.header.content_hash() == content;
            if stored.state == BatchState::Finalized && !(same && row.state == stored.state) {
                return Err(refused("a final batch has this number".into()));
            }
            if !same {
                if has_final_after(&mut tx, index).await? {
                    return Err(refused("a final batch extends the one it would replace".into()));
                }
                drop_after(&mut tx, index).await?;
            }
        } else if has_after(&mut tx, index).await? {
            return Err(refused("later batches are stored, this one would leave a gap".into()));
        }
        write(&mut tx, index, content, row).await?;
        tx.commit().await.map_err(failed())
    }

    /// Writes the new state of a stored batch; durable on return.
    ///
    /// # Errors
    /// [`StoreError::BatchRefused`] when no batch with this number and content is stored,
    /// [`StoreError::BatchTransition`] when its state forbids the step; the database cannot be
    /// written.
    pub async fn update_batch(&self, row: &BatchRow) -> Result<(), StoreError> {
        let failed = || StoreError::sql("update a batch");
        let index = to_sql("batch index", row.header.batch_index)?;
        let content = row.header.content_hash();
        let mut tx = self.inner.writer.begin_with("BEGIN IMMEDIATE").await.map_err(failed())?;
        let stored = read(&mut tx, index)
            .await?
            .filter(|stored| stored.header.content_hash() == content)
            .ok_or_else(|| StoreError::BatchRefused {
                index: row.header.batch_index,
                reason: "no batch with this content is stored".into(),
            })?;
        if !stored.state.may_become(row.state) {
            return Err(StoreError::BatchTransition {
                index: row.header.batch_index,
                from: stored.state,
                to: row.state,
            });
        }
        write(&mut tx, index, content, row).await?;
        tx.commit().await.map_err(failed())
    }

    /// Drops the batches from a number on; durable on return.
    ///
    /// # Errors
    /// [`StoreError::BatchRefused`] when one of them is final; the database cannot be written.
    pub async fn drop_batches(&self, from: u64) -> Result<(), StoreError> {
        let failed = || StoreError::sql("drop batches");
        let before = to_sql("batch index", from)?.saturating_sub(1);
        let mut tx = self.inner.writer.begin_with("BEGIN IMMEDIATE").await.map_err(failed())?;
        if has_final_after(&mut tx, before).await? {
            let reason = "a final batch would be dropped".into();
            return Err(StoreError::BatchRefused { index: from, reason });
        }
        drop_after(&mut tx, before).await?;
        tx.commit().await.map_err(failed())
    }

    /// The batch with a number. Nothing else reads the data of a batch.
    ///
    /// # Errors
    /// The database cannot be read or the row is damaged.
    pub async fn batch(&self, index: u64) -> Result<Option<BatchRow>, StoreError> {
        let index = to_sql("batch index", index)?;
        let row = self.one_row(COLUMNS, "WHERE batch_index = ?", |query| query.bind(index)).await?;
        row.as_ref().map(decode).transpose()
    }

    /// The summary of the batch with a number.
    ///
    /// # Errors
    /// The database cannot be read or the row is damaged.
    pub async fn batch_summary(&self, index: u64) -> Result<Option<BatchSummary>, StoreError> {
        let index = to_sql("batch index", index)?;
        self.one_summary("WHERE batch_index = ?", |query| query.bind(index)).await
    }

    /// The batch with a content hash.
    ///
    /// # Errors
    /// The database cannot be read or the row is damaged.
    pub async fn batch_by_content_hash(
        &self,
        hash: B256,
    ) -> Result<Option<BatchSummary>, StoreError> {
        self.one_summary("WHERE content_hash = ? ORDER BY batch_index DESC LIMIT 1", |query| {
            query.bind(hash.to_vec())
        })
        .await
    }

    /// Up to `limit` (at most 1024) batches from a number upwards.
    ///
    /// # Errors
    /// The database cannot be read or a row is damaged.
    pub async fn batches(&self, from: u64, limit: usize) -> Result<Vec<BatchSummary>, StoreError> {
        let from = to_sql("batch index", from)?;
        let limit = sql::clamped(limit.min(MAX_LISTED));
        let rows = sqlx::query(sqlx::AssertSqlSafe(format!(
            "{WITHOUT_DATA} WHERE batch_index >= ? ORDER BY batch_index LIMIT ?"
        )))
        .bind(from)
        .bind(limit)
        .fetch_all(self.readers())
        .await
        .map_err(StoreError::sql("read batches"))?;
        rows.iter().map(decode_summary).collect()
    }

    /// How many batches from a number upwards are in each state, in the order of the states.
    ///
    /// # Errors
    /// The database cannot be read.
    pub async fn batch_counts(&self, from: u64) -> Result<[u64; 5], StoreError> {
        // Without the plus SQLite goes through the index of the states, and so through all batches.
        let rows = sqlx::query(
            "SELECT state, COUNT(*) AS count FROM batches WHERE batch_index >= ? GROUP BY +state",
        )
        .bind(to_sql("batch index", from)?)
        .fetch_all(self.readers())
        .await
        .map_err(StoreError::sql("count batches"))?;
        let mut counts = [0; 5];
        for row in &rows {
            let reader = RowReader { table: TABLE, row };
            let state = usize::try_from(reader.int("state")?).ok();
            if let Some(count) = state.and_then(|state| counts.get_mut(state)) {
                *count = reader.unsigned("count")?;
            }
        }
        Ok(counts)
    }

    /// The batch with the highest number.
    ///
    /// # Errors
    /// The database cannot be read or the row is damaged.
    pub async fn last_batch(&self) -> Result<Option<BatchSummary>, StoreError> {
        self.one_summary("ORDER BY batch_index DESC LIMIT 1", |query| query).await
    }

    /// The batch with the highest number in a state.
    ///
    /// # Errors
    /// The database cannot be read or the row is damaged.
    pub async fn last_batch_in_state(
        &self,
        state: BatchState,
    ) -> Result<Option<BatchSummary>, StoreError> {
        self.one_summary("WHERE state = ? ORDER BY batch_index DESC LIMIT 1", |query| {
            query.bind(i64::from(state as u8))
        })
        .await
    }

    /// The batch that has a block.
    ///
    /// # Errors
    /// The database cannot be read or the row is damaged.
    pub async fn batch_of_height(
        &self,
        height: Height,
    ) -> Result<Option<BatchSummary>, StoreError> {
        let at = to_sql("block height", height.0)?;
        let row = self
            .one_summary(
                // Not an escape batch, which has none.
                "WHERE start_height <= ? AND start_height <= end_height
                 ORDER BY start_height DESC LIMIT 1",
                |query| query.bind(at),
            )
            .await?;
        Ok(row.filter(|row| row.header.end_height >= height))
    }

    async fn one_summary(
        &self,
        clause: &'static str,
        bind: impl FnOnce(Query) -> Query + Send,
    ) -> Result<Option<BatchSummary>, StoreError> {
        self.one_row(WITHOUT_DATA, clause, bind).await?.as_ref().map(decode_summary).transpose()
    }

    async fn one_row(
        &self,
        columns: &'static str,
        clause: &'static str,
        bind: impl FnOnce(Query) -> Query + Send,
    ) -> Result<Option<SqliteRow>, StoreError> {
        let query = bind(sqlx::query(sqlx::AssertSqlSafe(format!("{columns} {clause}"))));
        query.fetch_optional(self.readers()).await.map_err(StoreError::sql("read a batch"))
    }
}

type Query = sqlx::query::Query<'static, sqlx::Sqlite, sqlx::sqlite::SqliteArguments>;

async fn read(tx: &mut SqliteConnection, index: i64) -> Result<Option<BatchSummary>, StoreError> {
    let row = sqlx::query(sqlx::AssertSqlSafe(format!("{WITHOUT_DATA} WHERE batch_index = ?")))
        .bind(index)
        .fetch_optional(tx)
        .await
        .map_err(StoreError::sql("read a batch"))?;
    row.as_ref().map(decode_summary).transpose()
}

async fn has_after(tx: &mut SqliteConnection, index: i64) -> Result<bool, StoreError> {
    let row = sqlx::query("SELECT 1 FROM batches WHERE batch_index > ? LIMIT 1")
        .bind(index)
        .fetch_optional(tx)
        .await
        .map_err(StoreError::sql("read batches"))?;
    Ok(row.is_some())
}

async fn has_final_after(tx: &mut SqliteConnection, index: i64) -> Result<bool, StoreError> {
    let row = sqlx::query("SELECT 1 FROM batches WHERE batch_index > ? AND state = ? LIMIT 1")
        .bind(index)
        .bind(i64::from(BatchState::Finalized as u8))
        .fetch_optional(tx)
        .await
        .map_err(StoreError::sql("read batches"))?;
    Ok(row.is_some())
}

async fn drop_after(tx: &mut SqliteConnection, index: i64) -> Result<(), StoreError> {
    sqlx::query("DELETE FROM batches WHERE batch_index > ?")
        .bind(index)
        .execute(tx)
        .await
        .map_err(StoreError::sql("drop replaced batches"))?;
    Ok(())
}
