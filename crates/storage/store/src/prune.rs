//! Old blocks that a node does not keep.

use std::sync::Arc;

use ande_primitives::Height;

use crate::{
    BatchState, Store, StoreError, candidates::drop_unused_bodies, index::IndexedBlock, sql::to_sql,
};

/// Bytes of blocks that are removed in one transaction, so that no commit waits for long.
const STEP_BYTES: usize = 1 << 20;

impl Store {
    /// Removes some of the oldest blocks below a height, with what names them: their transactions and the
    /// final batches that end before it. Blocks that are not final stay. Returns whether there is more to remove.
    ///
    /// # Errors
    /// The database cannot be read or written.
    pub async fn prune(&self, below: Height) -> Result<bool, StoreError> {
        let failed = || StoreError::sql("remove old blocks");
        // The last final block is what the next batch follows.
        let below = below.min(self.heads().borrow().finalized);
        let oldest = self.oldest().await?;
        if oldest >= below {
            return Ok(false);
        }
        let last = Height(below.0.saturating_sub(1));
        let commits = self.commits(oldest..=last, STEP_BYTES).await?;
        let Some(until) = commits.last().map(|commit| commit.block.height()) else {
            return Ok(false);
        };
        let blocks: Vec<_> = commits
            .iter()
            .map(|commit| IndexedBlock::from_block(&commit.block, commit.certificate.block_hash))
            .collect();
        // First, because the blocks say what there is to forget.
        let inner = Arc::clone(&self.inner);
        tokio::task::spawn_blocking(move || inner.index.forget(&blocks))
            .await
            .map_err(|_| StoreError::Closed)??;
        let height = to_sql("block height", until.0)?;
        let mut tx = self.inner.writer.begin_with("BEGIN IMMEDIATE").await.map_err(failed())?;
        let removed = sqlx::query("DELETE FROM blocks WHERE height <= ? RETURNING body_id")
            .bind(height)
            .fetch_all(&mut *tx)
            .await
            .map_err(failed())?;
        drop_unused_bodies(&mut tx, &removed).await?;
        // The last one says where the next begins. The pluses leave SQLite only the index of the first heights.
        sqlx::query(
            "DELETE FROM batches WHERE start_height <= ?1 + 1 AND end_height <= ?1 AND +state = ?2 AND +batch_index <
             (SELECT max(batch_index) FROM batches WHERE state = ?2 AND start_height <= end_height)",
        )
        .bind(height)
        .bind(i64::from(BatchState::Finalized as u8))
        .execute(&mut *tx)
        .await
        .map_err(failed())?;
        tx.commit().await.map_err(failed())?;
        self.inner.recent.write().forget(until);
        Ok(until < last)
    }
}
