//! The end of the chain: a block that is committed becomes the new tip.

use std::sync::Arc;

use alloy_primitives::B256;
use ande_primitives::{Block, Canonical as _, Commit, Height};
use ande_util::failpoint::failpoint;
use sqlx::{SqliteConnection, SqlitePool};

use crate::{
    ChainIdentity, Store, StoreError,
    blocks::{BLOCKS, BODIES, block_key, body_id, body_key, read_one},
    candidates,
    index::IndexedBlock,
    meta::store_votes_after,
    recent::Recent,
    sql::{self, RowReader},
};

/// The last block, genesis at height 0.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Tip {
    pub(crate) height: Height,
    pub(crate) hash: B256,
    /// Set when a write ended in an unknown state: read again before the next one.
    doubtful: bool,
}

impl Tip {
    pub(crate) async fn load(
        readers: &SqlitePool,
        identity: &ChainIdentity,
    ) -> Result<Self, StoreError> {
        let row = sqlx::query("SELECT height, hash FROM blocks ORDER BY height DESC LIMIT 1")
            .fetch_optional(readers)
            .await
            .map_err(StoreError::sql("read the tip"))?;
        let Some(row) = row else {
            return Ok(Self { height: Height(0), hash: identity.genesis_hash, doubtful: false });
        };
        let row = RowReader { table: BLOCKS, row: &row };
        Ok(Self { height: row.height("height")?, hash: row.hash("hash")?, doubtful: false })
    }

    pub(crate) async fn read_commit(
        &self,
        readers: &SqlitePool,
    ) -> Result<Option<Commit>, StoreError> {
        if self.height == Height(0) {
            return Ok(None);
        }
        match read_one(readers, self.height).await? {
            Some(commit) => Ok(Some(commit)),
            None => Err(StoreError::Corrupt {
                table: BLOCKS,
                row: self.height.to_string(),
                reason: "the tip is missing".into(),
            }),
        }
    }
}

impl Store {
    /// The last commit, none before block 1.
    ///
    /// # Errors
    /// None today; the signature leaves room for a store without a cache.
    pub async fn tip(&self) -> Result<Option<Commit>, StoreError> {
        Ok(self.inner.recent.read().tip().cloned())
    }

    /// Makes a block part of the chain: block and certificate in one transaction, durable
    /// on return. Candidates of this and lower heights are dropped. Committing the tip again does
    /// nothing. The certificate is **not** verified here: the caller did, against the epoch's set.
    ///
    /// Completes even if the caller stops waiting.
    ///
    /// # Errors
    /// [`StoreError::NotContiguous`] unless the block extends the tip, [`StoreError::InvalidCommit`]
    /// when block and certificate do not belong together; the database cannot be written.
    pub async fn commit(&self, commit: &Commit) -> Result<(), StoreError> {
        self.commit_whole(commit, false).await
    }

    /// As [`commit`](Self::commit), for the first block of a store that has none: those before it stay
    /// elsewhere.
    ///
    /// # Errors
    /// As [`commit`](Self::commit).
    pub async fn commit_first(&self, commit: &Commit) -> Result<(), StoreError> {
        self.commit_whole(commit, true).await
    }

    async fn commit_whole(&self, commit: &Commit, is_first: bool) -> Result<(), StoreError> {
        let store = self.clone();
        let commit = Arc::new(commit.clone());
        tokio::spawn(async move { store.commit_now(commit, is_first).await })
            .await
            .map_err(|_| StoreError::Closed)?
    }

    async fn commit_now(&self, commit: Arc<Commit>, is_first: bool) -> Result<(), StoreError> {
        let inner = &self.inner;
        let mut tip = inner.tip.lock().await;
        if tip.doubtful {
            *tip = Tip::load(&inner.readers, &inner.identity).await?;
            let last = tip.read_commit(&inner.readers).await?;
            // A block that did get in was never indexed by the failed call.
            if let Some(last) = &last {
                inner.index.add(IndexedBlock::from_block(&last.block, tip.hash)).await?;
            }
            *inner.recent.write() = Recent::from_tip(last);
            let settled = *inner.settled.lock().await;
            self.publish_heads(tip.height, settled);
        }
        let hash = commit.block.hash();
        let height = commit.block.height();
        if height == tip.height && hash == tip.hash {
            return Ok(());
        }
        let follows = height == tip.height.next() && commit.block.header.parent_hash == tip.hash;
        let begins = is_first && tip.height == Height(0);
        if !(follows || begins) {
            return Err(StoreError::NotContiguous {
                tip: tip.height,
                tip_hash: tip.hash,
                height,
                parent: commit.block.header.parent_hash,
            });
        }
        check_commit(&commit, hash, &inner.identity)?;
        inner.index.check()?;
        tip.doubtful = true;
        self.write_commit(&commit, hash).await?;
        *tip = Tip { height, hash, doubtful: false };
        inner.index.add(IndexedBlock::from_block(&commit.block, hash)).await?;
        let bytes = commit.block.canonical_length();
        inner.recent.write().push(commit, bytes);
        let settled = *inner.settled.lock().await;
        self.publish_heads(height, settled);
        inner.log_copier.note_block(bytes, &inner.range_readers);
        Ok(())
    }

    async fn write_commit(&self, commit: &Commit, hash: B256) -> Result<(), StoreError> {
        let failed = || StoreError::sql("commit a block");
        let height = sql::height_to_sql(&commit.block)?;
        let mut tx = self.inner.writer.begin_with("BEGIN IMMEDIATE").await.map_err(failed())?;
        if self.inner.written.lock().take().is_none_or(|written| written != commit.block) {
            put_body(&mut tx, &commit.block, hash, height).await?;
        }
        let body_id = body_id(&mut tx, hash).await?;
        let execution_hash = commit.block.header.execution_hash;
        let certificate = block_key(height, hash, execution_hash, body_id)
            .at(BLOCKS)
            .seal(commit.certificate.to_canonical());
        sqlx::query(
            "INSERT INTO blocks (height, hash, execution_hash, body_id, certificate)
             VALUES (?, ?, ?, ?, ?)",
        )
        .bind(height)
        .bind(hash.as_slice())
        .bind(execution_hash.as_slice())
        .bind(body_id)
        .bind(certificate)
        .execute(&mut *tx)
        .await
        .map_err(failed())?;
        if !commit.certificate.has_votes() {
            store_votes_after(&mut tx, commit.block.height()).await?;
        }
        candidates::prune(&mut tx, height).await?;
        failpoint("store-before-commit").await;
        tx.commit().await.map_err(failed())?;
        failpoint("store-after-commit").await;
        Ok(())
    }
}

/// Stores a body. One that an earlier run left for a candidate is kept if it is still equal.
async fn put_body(
    tx: &mut SqliteConnection,
    block: &Block,
    hash: B256,
    height: i64,
) -> Result<(), StoreError> {
    sqlx::query(
        "INSERT INTO bodies (hash, height, body) VALUES (?1, ?2, ?3)
         ON CONFLICT (hash) DO UPDATE SET body = excluded.body, height = excluded.height
         WHERE body IS NOT excluded.body OR height IS NOT excluded.height",
    )
    .bind(hash.as_slice())
    .bind(height)
    .bind(body_key(hash, height).at(BODIES).seal(block.to_canonical()))
    .execute(tx)
    .await
    .map_err(StoreError::sql("commit a block"))?;
    Ok(())
}

/// Everything that must hold between block, certificate and chain, without judging signatures.
fn check_commit(commit: &Commit, hash: B256, identity: &ChainIdentity) -> Result<(), StoreError> {
    let Commit { block, certificate } = commit;
    let wrong = |reason: String| StoreError::InvalidCommit { height: block.height(), reason };
    block.check().map_err(|error| wrong(error.to_string()))?;
    if block.header.l2_chain_id != identity.l2_chain_id {
        return Err(wrong(format!("it is of chain {}", block.header.l2_chain_id)));
    }
    if certificate.block_hash != hash || certificate.height != block.height() {
        return Err(wrong(format!(
            "its certificate is for block {} {}",
            certificate.height, certificate.block_hash
        )));
    }
    Ok(())
}
