//! Committed blocks with their certificates, read back.

use std::ops::RangeInclusive;

use alloy_primitives::B256;
use ande_primitives::{Block, Canonical as _, Certificate, Commit, Height};
use sqlx::{Row as _, SqliteConnection, SqlitePool, sqlite::SqliteRow};

use crate::{
    Store, StoreError,
    checksum::KeyBytes,
    sql::{RowReader, clamped, to_sql},
};

pub(crate) const BLOCKS: &str = "blocks";
pub(crate) const BODIES: &str = "bodies";
/// Most commits that one call returns.
const MAX_COMMITS: i64 = 1024;

impl Store {
    /// The commit of a height.
    ///
    /// # Errors
    /// The database cannot be read or the row is damaged.
    pub async fn commit_at(&self, height: Height) -> Result<Option<Commit>, StoreError> {
        if let Some(commit) = self.inner.recent.read().get(height) {
            return Ok(Some(commit.clone()));
        }
        read_one(self.readers(), height).await
    }

    /// Commits of a range, in order, from its start, up to `max_bytes` of stored blocks but at least
    /// one if the first exists, and at most 1024.
    ///
    /// # Errors
    /// The database cannot be read or a row is damaged.
    pub async fn commits(
        &self,
        range: RangeInclusive<Height>,
        max_bytes: usize,
    ) -> Result<Vec<Commit>, StoreError> {
        if let Some(commits) = self.inner.recent.read().range(&range, max_bytes) {
            return Ok(commits);
        }
        read_range(self.range_readers(), range, max_bytes).await
    }

    /// The first block that is here; 1 unless older ones were removed or never came.
    ///
    /// # Errors
    /// The database cannot be read.
    pub async fn oldest(&self) -> Result<Height, StoreError> {
        oldest(&self.inner.readers).await
    }

    /// Height of the block with this Ethereum hash.
    ///
    /// # Errors
    /// The database cannot be read.
    pub async fn height_of_block(
        &self,
        execution_hash: B256,
    ) -> Result<Option<Height>, StoreError> {
        let query = sqlx::query("SELECT height FROM blocks WHERE execution_hash = ?")
            .bind(execution_hash.to_vec());
        height_by(self.readers(), query).await
    }

    /// Height of the block with this consensus hash.
    ///
    /// # Errors
    /// The database cannot be read.
    pub async fn height_of_header(&self, hash: B256) -> Result<Option<Height>, StoreError> {
        let query = sqlx::query("SELECT height FROM blocks WHERE hash = ?").bind(hash.to_vec());
        height_by(self.readers(), query).await
    }
}

pub(crate) fn body_key(hash: B256, height: i64) -> KeyBytes {
    KeyBytes::new().bytes(hash.as_slice()).int(height)
}

pub(crate) fn block_key(height: i64, hash: B256, execution_hash: B256, body_id: i64) -> KeyBytes {
    KeyBytes::new().int(height).bytes(hash.as_slice()).bytes(execution_hash.as_slice()).int(body_id)
}

/// Row of the body with this consensus hash.
pub(crate) async fn body_id(tx: &mut SqliteConnection, hash: B256) -> Result<i64, StoreError> {
    let doing = "find a block body";
    sqlx::query("SELECT id FROM bodies WHERE hash = ?")
        .bind(hash.to_vec())
        .fetch_one(tx)
        .await
        .and_then(|row| row.try_get(0))
        .map_err(StoreError::sql(doing))
}

type Query<'q> = sqlx::query::Query<'q, sqlx::Sqlite, sqlx::sqlite::SqliteArguments>;

async fn height_by(pool: &SqlitePool, query: Query<'_>) -> Result<Option<Height>, StoreError> {
    let row = query.fetch_optional(pool).await.map_err(StoreError::sql("find a block"))?;
    row.map(|row| RowReader { table: BLOCKS, row: &row }.height("height")).transpose()
}

/// See [`Store::oldest`].
pub(crate) async fn oldest(readers: &SqlitePool) -> Result<Height, StoreError> {
    let query = sqlx::query("SELECT height FROM blocks ORDER BY height LIMIT 1");
    Ok(height_by(readers, query).await?.unwrap_or(Height(1)))
}

/// Consensus hash of the block at a height.
pub(crate) async fn hash_at(
    readers: &SqlitePool,
    height: Height,
) -> Result<Option<B256>, StoreError> {
    let row = sqlx::query("SELECT hash FROM blocks WHERE height = ?")
        .bind(to_sql("block height", height.0)?)
        .fetch_optional(readers)
        .await
        .map_err(StoreError::sql("find a block"))?;
    row.map(|row| RowReader { table: BLOCKS, row: &row }.hash("hash")).transpose()
}

/// The commit of a height, from the database.
pub(crate) async fn read_one(
    readers: &SqlitePool,
    height: Height,
) -> Result<Option<Commit>, StoreError> {
    Ok(read_range(readers, height..=height, 0).await?.into_iter().next())
}

/// See [`Store::commits`].
pub(crate) async fn read_range(
    readers: &SqlitePool,
    range: RangeInclusive<Height>,
    max_bytes: usize,
) -> Result<Vec<Commit>, StoreError> {
    let doing = "read blocks";
    let (first, last) = (clamped(range.start().0), clamped(range.end().0));
    let sizes = sqlx::query(
        "SELECT b.height AS height, length(d.body) AS size
         FROM blocks b LEFT JOIN bodies d ON d.id = b.body_id
         WHERE b.height BETWEEN ? AND ? ORDER BY b.height LIMIT ?",
    )
    .bind(first)
    .bind(last)
    .bind(MAX_COMMITS)
    .fetch_all(readers)
    .await
    .map_err(StoreError::sql(doing))?;
    let mut total = 0u64;
    let mut end = None;
    for (offset, row) in (0i64..).zip(&sizes) {
        let row = RowReader { table: BLOCKS, row };
        let height = row.int("height")?;
        total = total.saturating_add(row.unsigned("size")?);
        if Some(height) != first.checked_add(offset) || (end.is_some() && total > max_bytes as u64)
        {
            break;
        }
        end = Some(height);
    }
    let Some(end) = end else { return Ok(Vec::new()) };
    let rows = sqlx::query(
        "SELECT b.height AS height, b.hash AS hash, b.execution_hash AS execution_hash,
                b.body_id AS body_id, b.certificate AS certificate, d.hash AS body_hash, d.body AS body
         FROM blocks b LEFT JOIN bodies d ON d.id = b.body_id
         WHERE b.height BETWEEN ? AND ? ORDER BY b.height",
    )
    .bind(first)
    .bind(end)
    .fetch_all(readers)
    .await
    .map_err(StoreError::sql(doing))?;
    rows.iter().map(decode_commit).collect()
}

fn decode_commit(row: &SqliteRow) -> Result<Commit, StoreError> {
    let row = RowReader { table: BLOCKS, row };
    let height = row.int("height")?;
    let hash = row.hash("hash")?;
    let execution_hash = row.hash("execution_hash")?;
    let key = block_key(height, hash, execution_hash, row.int("body_id")?);
    let checksum = key.at(BLOCKS);
    let certificate = checksum.unseal(height, row.blob("certificate")?)?;
    let certificate = Certificate::from_canonical(&certificate)
        .map_err(|error| checksum.corrupt(height, error.to_string()))?;
    let block = decode_body(hash, height, row.blob("body")?)?;
    let agree = row.hash("body_hash")? == hash
        && block.header.execution_hash == execution_hash
        && certificate.block_hash == hash
        && certificate.height == block.height();
    if !agree {
        return Err(checksum.corrupt(height, "block, certificate and row do not belong together"));
    }
    Ok(Commit { block, certificate })
}

/// Reads a stored block and checks that it is the one its row names.
pub(crate) fn decode_body(hash: B256, height: i64, body: Vec<u8>) -> Result<Block, StoreError> {
    let key = body_key(hash, height);
    let checksum = key.at(BODIES);
    let body = checksum.unseal(hash, body)?;
    let block =
        Block::from_canonical(&body).map_err(|error| checksum.corrupt(hash, error.to_string()))?;
    let row_height = u64::try_from(height).ok().map(Height);
    if block.hash() != hash || Some(block.height()) != row_height {
        return Err(checksum.corrupt(hash, "another block is stored under this hash"));
    }
    Ok(block)
}
