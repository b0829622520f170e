//! The chain's batches as rows in the store, cut by this node or adopted from L1.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use alloy_primitives::{Address, B256};
use ande_batch_codec::{BatchTip, Built, Claim};
use ande_consensus_api::BatchRoom;
use ande_primitives::{BatchHeader, Block, EpochSet, Era, Header, Height, MAX_BATCH_BLOCKS};
use ande_store::{BatchRow, BatchState, Store};
use ande_util::{
    clock::{Scheduled, now_ms},
    failpoint::failpoint,
};
use tokio::sync::{Mutex, watch};
use tracing::{debug, info};

use crate::{BatcherError, CutRules, Fees, OpenBatch, attempt, background};

/// Bytes of blocks that are read at once.
const PAGE_BYTES: usize = 1 << 20;

/// Maximum number of batches that one call cuts or tracks. A long backlog must not block other
/// work, and batches cut after one that L1 accepted with different content are wasted.
pub(crate) const MAX_STEPS: u64 = 64;
/// Time limit for cutting batches in one call. On a busy machine the chain can complete batches as
/// fast as they are cut.
const CUTTING_TIMEOUT: Duration = Duration::from_secs(1);

/// The batches of this node's chain. Clones share one lock: rows are written one at a time.
#[derive(Clone, Debug)]
pub struct Ledger {
    inner: Arc<Inner>,
}

#[derive(Debug)]
struct Inner {
    store: Store,
    l2_chain_id: u64,
    l2_genesis_hash: B256,
    rules: Scheduled<CutRules>,
    fees: Fees,
    /// The key whose index in the validator set is the number of this node's first attempt.
    signer: Address,
    /// The write lock, which holds the blocks already read for the next batch.
    writing: Mutex<Option<OpenBatch>>,
    room: watch::Sender<Option<BatchRoom>>,
}

impl Ledger {
    /// Creates the ledger of a store. `signer` is this node's validator address, which need not be
    /// in a validator set. `room` receives the capacity of the next batch while batches fill up.
    #[must_use]
    pub fn new(
        store: Store,
        l2_chain_id: u64,
        l2_genesis_hash: B256,
        rules: Scheduled<CutRules>,
        fees: Fees,
        signer: Address,
        room: watch::Sender<Option<BatchRoom>>,
    ) -> Self {
        let inner = Inner {
            store,
            l2_chain_id,
            l2_genesis_hash,
            rules,
            fees,
            signer,
            room,
            writing: Mutex::default(),
        };
        Self { inner: Arc::new(inner) }
    }

    /// The store.
    #[must_use]
    pub fn store(&self) -> &Store {
        &self.inner.store
    }

    /// The chain's scheduled fees.
    pub(crate) fn fees(&self) -> &Fees {
        &self.inner.fees
    }

    /// Whether this node has a validator key. A follower passes the zero address as its signer.
    pub(crate) fn is_of_validator(&self) -> bool {
        !self.inner.signer.is_zero()
    }

    /// The batch before batch 1.
    #[must_use]
    pub fn genesis(&self) -> BatchTip {
        before_first(&self.inner.store, self.inner.l2_chain_id, self.inner.l2_genesis_hash)
    }

    /// Returns the tip that the batch after `index` extends, or `None` if `index` is not stored.
    ///
    /// # Errors
    /// The store fails.
    pub async fn tip_at(&self, index: u64) -> Result<Option<BatchTip>, BatcherError> {
        if index == 0 {
            return Ok(Some(self.genesis()));
        }
        match self.inner.store.batch_summary(index).await? {
            Some(it) => tip_of(&self.inner.store, &self.genesis(), &it.header).await.map(Some),
            None => Ok(None),
        }
    }

    /// The last stored batch.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn tip(&self) -> Result<BatchTip, BatcherError> {
        last_tip(&self.inner.store, &self.genesis()).await
    }

    /// Cuts and stores some of the next complete batches, and returns how many.
    ///
    /// # Errors
    /// The store fails, or stored blocks do not form a batch.
    pub async fn extend(&self) -> Result<u64, BatcherError> {
        let (mut count, begun) = (0, Instant::now());
        while count == 0 || count < MAX_STEPS && begun.elapsed() < CUTTING_TIMEOUT {
            // Lock for each batch separately, because the poster needs the lock for earlier
            // batches.
            let mut open = self.inner.writing.lock().await;
            if !self.cut_one(&mut open).await? {
                break;
            }
            count += 1;
            failpoint("batcher-after-create").await;
        }
        Ok(count)
    }

    async fn cut_one(&self, kept: &mut Option<OpenBatch>) -> Result<bool, BatcherError> {
        let Some((built, set)) = self.next_batch(kept).await? else { return Ok(false) };
        let (store, index) = (&self.inner.store, built.header.batch_index);
        let now = now_ms();
        let row = BatchRow {
            header: built.header,
            da: built.da,
            attempt: attempt::first(&set.committee, self.inner.signer),
            state: BatchState::Created,
            skips: built.skips,
            data: built.data,
            qc: None,
            l1_tx: None,
            l1_block: None,
            created_at_ms: now,
            updated_at_ms: now,
            error: None,
        };
        store.put_batch(&row).await?;
        info!(
            batch = index,
            start = %row.header.start_height,
            end = %row.header.end_height,
            transactions = row.header.tx_count,
            bytes = row.data.len(),
            "batch cut"
        );
        Ok(true)
    }

    /// Returns the next batch if the stored blocks complete it. Otherwise the blocks read so far
    /// stay in `kept`.
    async fn next_batch(
        &self,
        kept: &mut Option<OpenBatch>,
    ) -> Result<Option<(Built, Arc<EpochSet>)>, BatcherError> {
        let store = &self.inner.store;
        let Some(mut open) = self.reopen(kept.take()).await? else { return Ok(None) };
        let (index, first) = (open.previous.index + 1, open.previous.end_height.next());
        let until = Height(first.0.saturating_add(MAX_BATCH_BLOCKS as u64)).min(store.latest());
        loop {
            let from = open.commits.last().map_or(first, |last| last.block.height().next());
            let page = if from <= until {
                store.commits(from..=until, PAGE_BYTES).await?
            } else {
                Vec::new()
            };
            if page.is_empty() {
                *kept = Some(open);
                return Ok(None);
            }
            open.commits.extend(page);
            let Header { era, epoch, height, timestamp_ms, .. } = open.commits[0].block.header;
            // The rules of the first block apply to the whole batch, so that block always fits.
            let rules = self.inner.rules.at_ms(timestamp_ms);
            if height != first || era < store.era_of(first) || era < self.last_era().await? {
                debug!(height = %first, "not cutting a batch: its blocks are missing or belong to an ended era");
                return Ok(None);
            }
            let set = store.set_in(era, epoch).await?.ok_or(BatcherError::MissingSet(epoch))?;
            if open.may_close(&rules, &set) {
                let closing =
                    background::finish(|| (), move || (open.close(&rules, &set), open, set));
                let (built, same, set) =
                    closing.await.map_err(|source| BatcherError::Thread { index, source })?;
                let built = built.map_err(|source| BatcherError::Cut { index, source })?;
                let after =
                    built.as_ref().map_or(same.previous.end_height, |it| it.header.end_height);
                self.inner.room.send_replace(
                    same.capacity(&rules, &set).map(|bytes| BatchRoom { after, bytes }),
                );
                match built {
                    Some(built) => return Ok(Some((built, set))),
                    None => open = same,
                }
            }
        }
    }

    /// Opens the batch after the last stored one. Returns `None` while that batch was adopted and
    /// its blocks have not arrived.
    async fn reopen(&self, kept: Option<OpenBatch>) -> Result<Option<OpenBatch>, BatcherError> {
        let previous = self.tip().await?;
        if let Some(open) = kept.filter(|open| open.previous == previous) {
            return Ok(Some(open));
        }
        let open =
            |previous_ms| OpenBatch::after(previous, previous_ms).with_fees(self.fees().clone());
        if previous.end_height == Height(0) {
            return Ok(Some(open(None)));
        }
        let last = self.inner.store.commit_at(previous.end_height).await?;
        Ok(last.map(|last| open(Some(last.block.header.timestamp_ms))))
    }

    /// Era of the last stored batch. An escape batch begins an era before that era is final.
    async fn last_era(&self) -> Result<Era, BatcherError> {
        let last = self.inner.store.last_batch().await?;
        Ok(last.map_or(Era(0), |last| last.header.era))
    }

    /// Changes a stored batch and returns the stored row. Writes nothing if the row has different
    /// content by now, or if `change` leaves it unchanged.
    ///
    /// # Errors
    /// The store fails.
    pub async fn update(
        &self,
        index: u64,
        content: B256,
        change: impl FnOnce(&mut BatchRow) + Send,
    ) -> Result<Option<BatchRow>, BatcherError> {
        let _writing = self.inner.writing.lock().await;
        let Some(mut row) = self.inner.store.batch(index).await? else { return Ok(None) };
        if row.header.content_hash() != content {
            return Ok(None);
        }
        let before = row.clone();
        change(&mut row);
        if row != before {
            row.updated_at_ms = now_ms();
            self.inner.store.update_batch(&row).await?;
        }
        Ok(Some(row))
    }

    /// Removes an escape batch that was reorged out of L1, and the batches cut after it.
    ///
    /// # Errors
    /// The store fails.
    pub async fn forget(&self, index: u64) -> Result<(), BatcherError> {
        let _writing = self.inner.writing.lock().await;
        Ok(self.inner.store.drop_batches(index).await?)
    }

    /// Stores an accepted batch in place of any stored one. If the content differs, later batches
    /// are removed.
    ///
    /// # Errors
    /// The store fails.
    pub async fn adopt(&self, row: &BatchRow) -> Result<(), BatcherError> {
        let _writing = self.inner.writing.lock().await;
        Ok(self.inner.store.put_batch(row).await?)
    }
}

/// The tip that batch 1 extends: the genesis, or the last block that was made without the contract.
pub(crate) fn before_first(store: &Store, l2_chain_id: u64, l2_genesis_hash: B256) -> BatchTip {
    let genesis = BatchTip::genesis(l2_chain_id, l2_genesis_hash);
    let Some(start) = store.contract_start() else { return genesis };
    BatchTip {
        end_height: Height(start.first.0.saturating_sub(1)),
        last_block_hash: start.parent,
        term: start.term,
        ..genesis
    }
}

/// The last stored batch, which the next one extends.
pub(crate) async fn last_tip(store: &Store, genesis: &BatchTip) -> Result<BatchTip, BatcherError> {
    match store.last_batch().await? {
        Some(last) => tip_of(store, genesis, &last.header).await,
        None => Ok(*genesis),
    }
}

/// Returns a stored batch as the tip for the next one. An escape batch has no blocks, so the next
/// batch extends the last block before it.
async fn tip_of(
    store: &Store,
    genesis: &BatchTip,
    header: &BatchHeader,
) -> Result<BatchTip, BatcherError> {
    let (tip, mut last) = (BatchTip::from(header), *header);
    while is_escape(&last) {
        let index = last.batch_index.saturating_sub(1);
        if index == 0 {
            return Ok(BatchTip { last_block_hash: genesis.last_block_hash, ..tip });
        }
        last = store.batch_summary(index).await?.ok_or(BatcherError::MissingBatch(index))?.header;
    }
    Ok(BatchTip { last_block_hash: last.last_block_hash, ..tip })
}

/// Whether this is an escape batch, which the contract creates without certificate and blocks.
pub(crate) fn is_escape(header: &BatchHeader) -> bool {
    header.start_height > header.end_height
}

/// A stored batch as a [`Claim`] to verify.
pub(crate) fn claim_of(row: &BatchRow) -> Claim<'_> {
    Claim { header: &row.header, da: &row.da, skips: &row.skips, data: &row.data }
}

/// Returns the stored blocks of a batch, or `None` while any is missing.
pub(crate) async fn blocks_of(
    store: &Store,
    header: &BatchHeader,
) -> Result<Option<Vec<Block>>, BatcherError> {
    let (mut blocks, mut next) = (Vec::new(), header.start_height);
    while next <= header.end_height {
        let page = store.commits(next..=header.end_height, PAGE_BYTES).await?;
        let Some(last) = page.last() else { return Ok(None) };
        next = last.block.height().next();
        blocks.extend(page.into_iter().map(|commit| commit.block));
    }
    Ok(Some(blocks))
}
