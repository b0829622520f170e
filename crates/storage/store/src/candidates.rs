//! Blocks that are proposed and not decided.

use alloy_primitives::B256;
use ande_consensus_api::Candidate;
use ande_primitives::{Canonical as _, Height, Round};
use sqlx::{Row as _, Sqlite, SqliteConnection, Transaction, sqlite::SqliteRow};

use crate::{
    Store, StoreError,
    blocks::{BODIES, body_id, body_key, decode_body},
    checksum::KeyBytes,
    sql::{self, RowReader, to_sql},
};

const TABLE: &str = "candidates";
/// Most different candidates kept for one round. An honest proposer makes one; more are the work of
/// an equivocator and need no place.
const MAX_PER_ROUND: usize = 16;
const NO_ROUND: i64 = -1;
const SELECT: &str = "SELECT c.height AS height, c.round AS round, c.valid_round AS valid_round,
       c.proposer AS proposer, c.built_here AS built_here, c.seal AS seal,
       d.hash AS hash, d.body AS body
FROM candidates c LEFT JOIN bodies d ON d.id = c.body_id ";

impl Store {
    /// Stores an undecided block; durable on return. Storing it again does nothing, but may mark it
    /// as built here. Candidates of committed heights are of no use and not stored.
    ///
    /// # Errors
    /// [`StoreError::TurnTaken`] when another block was built here for this turn,
    /// [`StoreError::TooManyCandidates`] for a flood; the database cannot be written.
    pub async fn put_candidate(
        &self,
        candidate: &Candidate,
        built_here: bool,
    ) -> Result<(), StoreError> {
        let latest = self.latest();
        if candidate.block.height() <= latest {
            tracing::debug!(height = %candidate.block.height(), "not storing a proposed block for a height that is already decided");
            return Ok(());
        }
        let failed = || StoreError::sql("store a proposed block");
        let mut tx = self.inner.writer.begin_with("BEGIN IMMEDIATE").await.map_err(failed())?;
        let written = insert(&mut tx, candidate, built_here).await?;
        if written != Written::Nothing {
            tx.commit().await.map_err(failed())?;
        }
        if written == Written::WithBody {
            *self.inner.written.lock() = Some(candidate.block.clone());
        }
        Ok(())
    }

    /// Makes room in a round that is full: drops its last candidate that was not built here. Only for a height that is
    /// decided, where no vote needs it any more.
    ///
    /// # Errors
    /// The database cannot be written.
    pub async fn drop_last_candidate(
        &self,
        height: Height,
        round: Round,
    ) -> Result<(), StoreError> {
        let failed = || StoreError::sql("drop a proposed block");
        let mut tx = self.inner.writer.begin_with("BEGIN IMMEDIATE").await.map_err(failed())?;
        *self.inner.written.lock() = None;
        let dropped = sqlx::query(
            "DELETE FROM candidates WHERE height = ?1 AND round = ?2 AND body_id =
             (SELECT max(body_id) FROM candidates WHERE height = ?1 AND round = ?2 AND built_here = 0)
             RETURNING body_id",
        )
        .bind(to_sql("block height", height.0)?)
        .bind(i64::from(round.0))
        .fetch_all(&mut *tx)
        .await
        .map_err(failed())?;
        drop_unused_bodies(&mut tx, &dropped).await?;
        tx.commit().await.map_err(failed())
    }

    /// Stored candidates of a height, by ascending round.
    ///
    /// # Errors
    /// The database cannot be read or a row is damaged.
    pub async fn candidates(&self, height: Height) -> Result<Vec<Candidate>, StoreError> {
        let rows = sqlx::query(sqlx::AssertSqlSafe(format!(
            "{SELECT} WHERE c.height = ? ORDER BY c.round, c.body_id"
        )))
        .bind(to_sql("block height", height.0)?)
        .fetch_all(self.readers())
        .await
        .map_err(StoreError::sql("read proposed blocks"))?;
        rows.iter().map(decode).collect()
    }

    /// The block that was built here for a turn.
    ///
    /// # Errors
    /// The database cannot be read or the row is damaged.
    pub async fn built_candidate(
        &self,
        height: Height,
        round: Round,
    ) -> Result<Option<Candidate>, StoreError> {
        let row = sqlx::query(sqlx::AssertSqlSafe(format!(
            "{SELECT} WHERE c.height = ? AND c.round = ? AND c.built_here = 1"
        )))
        .bind(to_sql("block height", height.0)?)
        .bind(i64::from(round.0))
        .fetch_optional(self.readers())
        .await
        .map_err(StoreError::sql("read proposed blocks"))?;
        row.as_ref().map(decode).transpose()
    }

    /// Drops the candidates up to a height, which a new era decides anew.
    ///
    /// # Errors
    /// The database cannot be written.
    pub async fn drop_candidates(&self, height: Height) -> Result<(), StoreError> {
        let failed = || StoreError::sql("drop proposed blocks");
        let mut tx = self.inner.writer.begin_with("BEGIN IMMEDIATE").await.map_err(failed())?;
        prune(&mut tx, to_sql("block height", height.0)?).await?;
        tx.commit().await.map_err(failed())
    }
}

/// Drops candidates up to a height.
pub(crate) async fn prune(tx: &mut SqliteConnection, height: i64) -> Result<(), StoreError> {
    let failed = || StoreError::sql("drop proposed blocks");
    let rows = sqlx::query("DELETE FROM candidates WHERE height <= ? RETURNING body_id")
        .bind(height)
        .fetch_all(&mut *tx)
        .await
        .map_err(failed())?;
    drop_unused_bodies(tx, &rows).await
}

/// Drops the bodies of dropped blocks or candidates, unless the chain or another candidate has them.
pub(crate) async fn drop_unused_bodies(
    tx: &mut SqliteConnection,
    dropped: &[SqliteRow],
) -> Result<(), StoreError> {
    let failed = || StoreError::sql("drop the bodies of blocks");
    let mut ids: Vec<i64> =
        dropped.iter().map(|row| row.try_get(0)).collect::<Result<_, _>>().map_err(failed())?;
    ids.sort_unstable();
    ids.dedup();
    for id in ids {
        sqlx::query(
            "DELETE FROM bodies WHERE id = ?1
             AND NOT EXISTS (SELECT 1 FROM blocks WHERE body_id = ?1)
             AND NOT EXISTS (SELECT 1 FROM candidates WHERE body_id = ?1)",
        )
        .bind(id)
        .execute(&mut *tx)
        .await
        .map_err(failed())?;
    }
    Ok(())
}

/// What storing a candidate took.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Written {
    Nothing,
    /// Its body was there, of another round.
    Row,
    WithBody,
}

async fn insert(
    tx: &mut Transaction<'_, Sqlite>,
    candidate: &Candidate,
    built_here: bool,
) -> Result<Written, StoreError> {
    let failed = || StoreError::sql("store a proposed block");
    let hash = candidate.block.hash();
    let height = sql::height_to_sql(&candidate.block)?;
    let round = i64::from(candidate.round.0);
    let present = sqlx::query(
        "SELECT d.hash AS hash, c.built_here AS built_here
         FROM candidates c JOIN bodies d ON d.id = c.body_id WHERE c.height = ? AND c.round = ?",
    )
    .bind(height)
    .bind(round)
    .fetch_all(&mut **tx)
    .await
    .map_err(failed())?;
    let mut known = false;
    for row in &present {
        let row = RowReader { table: TABLE, row };
        let (stored, was_built) = (row.hash("hash")?, row.int("built_here")? == 1);
        if stored == hash {
            if was_built || !built_here {
                return Ok(Written::Nothing);
            }
            known = true;
        } else if was_built && built_here {
            return Err(StoreError::TurnTaken {
                height: candidate.block.height(),
                round: candidate.round,
                stored,
            });
        }
    }
    // The own block always has a place.
    if !known && !built_here && present.len() >= MAX_PER_ROUND {
        return Err(StoreError::TooManyCandidates {
            height: candidate.block.height(),
            round: candidate.round,
            limit: MAX_PER_ROUND,
        });
    }
    let body = body_key(hash, height).at(BODIES).seal(candidate.block.to_canonical());
    let inserted = sqlx::query(
        "INSERT INTO bodies (hash, height, body) VALUES (?, ?, ?) ON CONFLICT (hash) DO NOTHING",
    )
    .bind(hash.to_vec())
    .bind(height)
    .bind(body)
    .execute(&mut **tx)
    .await
    .map_err(failed())?;
    let body_id = body_id(tx, hash).await?;
    let valid_round = candidate.valid_round.map_or(NO_ROUND, |round| i64::from(round.0));
    let columns = Columns { height, round, valid_round, built_here: i64::from(built_here), hash };
    sqlx::query(
        "INSERT OR REPLACE INTO candidates
         (height, round, body_id, valid_round, proposer, built_here, seal)
         VALUES (?, ?, ?, ?, ?, ?, ?)",
    )
    .bind(height)
    .bind(round)
    .bind(body_id)
    .bind(valid_round)
    .bind(candidate.proposer.to_vec())
    .bind(columns.built_here)
    .bind(columns.key(candidate.proposer.as_slice()).at(TABLE).seal(Vec::new()))
    .execute(&mut **tx)
    .await
    .map_err(failed())?;
    Ok(if inserted.rows_affected() == 0 { Written::Row } else { Written::WithBody })
}

struct Columns {
    height: i64,
    round: i64,
    valid_round: i64,
    built_here: i64,
    hash: B256,
}

impl Columns {
    fn key(&self, proposer: &[u8]) -> KeyBytes {
        KeyBytes::new()
            .int(self.height)
            .int(self.round)
            .int(self.valid_round)
            .int(self.built_here)
            .bytes(self.hash.as_slice())
            .bytes(proposer)
    }
}

fn decode(row: &SqliteRow) -> Result<Candidate, StoreError> {
    let row = RowReader { table: TABLE, row };
    let columns = Columns {
        height: row.int("height")?,
        round: row.int("round")?,
        valid_round: row.int("valid_round")?,
        built_here: row.int("built_here")?,
        hash: row.hash("hash")?,
    };
    let proposer = row.address("proposer")?;
    let name = format!("height {} round {}", columns.height, columns.round);
    columns.key(proposer.as_slice()).at(TABLE).unseal(&name, row.blob("seal")?)?;
    let valid_round = match columns.valid_round {
        NO_ROUND => None,
        _ => Some(Round(row.unsigned32("valid_round")?)),
    };
    Ok(Candidate {
        block: decode_body(columns.hash, columns.height, row.blob("body")?)?,
        round: Round(row.unsigned32("round")?),
        valid_round,
        proposer,
    })
}
