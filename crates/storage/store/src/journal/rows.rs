//! Rows of the journal: many transactions each.

use alloy_primitives::{B256, Bytes, keccak256};
use alloy_rlp::Decodable as _;
use sqlx::{Row as _, SqliteConnection, SqlitePool, sqlite::SqliteRow};

use crate::{StoreError, checksum::KeyBytes, sql};

const TABLE: &str = "journal";
/// Largest row before its checksum and list prefix.
pub const MAX_JOURNAL_GROUP_BYTES: usize = 4 << 20;

pub(super) async fn row_ids(readers: &SqlitePool) -> Result<Vec<i64>, StoreError> {
    let failed = || StoreError::sql("read the transaction journal");
    let rows = sqlx::query("SELECT id FROM journal ORDER BY id")
        .fetch_all(readers)
        .await
        .map_err(failed())?;
    rows.iter().map(|row| row.try_get(0)).collect::<Result<_, _>>().map_err(failed())
}

/// Cuts transactions into rows of bounded size.
pub(super) fn groups(mut transactions: &[(B256, Bytes)]) -> Vec<&[(B256, Bytes)]> {
    let mut groups = Vec::new();
    while !transactions.is_empty() {
        let mut bytes = 0;
        let fitting = transactions
            .iter()
            .take_while(|(_, raw)| {
                bytes += raw.len();
                bytes <= MAX_JOURNAL_GROUP_BYTES
            })
            .count();
        let (group, rest) = transactions.split_at(fitting.max(1));
        groups.push(group);
        transactions = rest;
    }
    groups
}

pub(super) async fn insert_row<'c>(
    into: impl sqlx::SqliteExecutor<'c>,
    group: &[(B256, Bytes)],
) -> Result<i64, StoreError> {
    let mut body = Vec::new();
    let raws: Vec<&Bytes> = group.iter().map(|(_, raw)| raw).collect();
    alloy_rlp::encode_list::<_, Bytes>(&raws, &mut body);
    let count = sql::clamped(group.len());
    let done = sqlx::query("INSERT INTO journal (count, body) VALUES (?, ?)")
        .bind(count)
        .bind(KeyBytes::new().int(count).at(TABLE).seal(body))
        .execute(into)
        .await
        .map_err(StoreError::sql("write the transaction journal"))?;
    Ok(done.last_insert_rowid())
}

pub(super) async fn delete_rows(tx: &mut SqliteConnection, ids: &[i64]) -> Result<(), StoreError> {
    if !ids.is_empty() {
        // One statement: each is a way to the database's thread and back.
        sqlx::query("DELETE FROM journal WHERE id IN (SELECT value FROM json_each(?))")
            .bind(format!("{ids:?}"))
            .execute(tx)
            .await
            .map_err(StoreError::sql("prune the transaction journal"))?;
    }
    Ok(())
}

pub(super) async fn read_row<'c>(
    from: impl sqlx::SqliteExecutor<'c>,
    id: i64,
) -> Result<Vec<(B256, Bytes)>, StoreError> {
    let row = sqlx::query("SELECT id, count, body FROM journal WHERE id = ?")
        .bind(id)
        .fetch_one(from)
        .await
        .map_err(StoreError::sql("read the transaction journal"))?;
    decode(&row)
}

fn decode(row: &SqliteRow) -> Result<Vec<(B256, Bytes)>, StoreError> {
    let row = sql::RowReader { table: TABLE, row };
    let (id, count) = (row.int("id")?, row.int("count")?);
    let key = KeyBytes::new().int(count);
    let checksum = key.at(TABLE);
    let body = checksum.unseal(id, row.blob("body")?)?;
    let raws = Vec::<Bytes>::decode(&mut body.as_slice())
        .map_err(|error| checksum.corrupt(id, error.to_string()))?;
    if sql::clamped(raws.len()) != count {
        return Err(checksum.corrupt(id, "the number of transactions differs"));
    }
    Ok(raws.into_iter().map(|raw| (keccak256(&raw), raw)).collect())
}
