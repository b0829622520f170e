//! Reconciles the stored batches with the batches accepted on L1, and advances the `safe` and
//! `finalized` heads.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use alloy_primitives::B256;
use ande_l1::{BatchTip as AcceptedTip, L1View};
use ande_primitives::{BatchHeader, Height};
use ande_store::{BatchRow, BatchState, Store};
use ande_util::failpoint::failpoint;
use tracing::{info, warn};

use crate::{
    BatcherError, Ledger,
    accepted::{Acceptance, Accepted, AcceptedBatch},
    ledger::{MAX_STEPS, is_escape},
    seen_checkpoints::SeenCheckpoints,
};

/// Delay before the search for a missing acceptance event is repeated.
const SEARCH_RETRY_DELAY: Duration = Duration::from_secs(60);
/// Number of blocks by which an endpoint's logs may lag behind its blocks.
const LOG_LAG_BLOCKS: u64 = 64;
/// Metadata key of the cursor: the final L1 block up to which acceptance events have been read.
const CURSOR: &str = "batcher/acceptances_read";

/// Tracks the coordinator contract's accepted batches in the store.
#[derive(Debug)]
pub(crate) struct BatchTracker {
    ledger: Ledger,
    accepted: Accepted,
    seen_checkpoints: SeenCheckpoints,
    /// Acceptances after the cursor, by batch number.
    known: BTreeMap<u64, Acceptance>,
    /// The final L1 block at the time when `known` was read.
    known_final: u64,
    /// Hash of the latest L1 block at the time when `known` was read.
    known_latest: B256,
    /// When a search last failed to find the first event that it needed, and the L1 block up to
    /// which that search counts as complete.
    searched: Option<(Instant, u64)>,
    /// Highest batch whose row is final.
    finalized: u64,
    /// Lowest final batch whose last block was not compared with this node's chain.
    compare_next: u64,
    /// Accepted batches above `finalized` whose rows agree with L1.
    tracked: BTreeMap<u64, Tracked>,
}

#[derive(Debug)]
struct Tracked {
    /// Content hash and acceptance event.
    seen: (B256, Option<Acceptance>),
    /// The local chain height from which the batch's last block can be compared. `None` once it has
    /// been compared.
    compare_from: Option<Height>,
}

impl BatchTracker {
    pub(crate) async fn start(
        ledger: Ledger,
        accepted: Accepted,
        seen_checkpoints: SeenCheckpoints,
    ) -> Result<Self, BatcherError> {
        let store = ledger.store();
        let finalized = store
            .last_batch_in_state(BatchState::Finalized)
            .await?
            .map_or(0, |row| row.header.batch_index);
        let latest = store.heads().borrow().latest;
        // Blocks up to the latest one were compared when they or their batches arrived.
        let compare_next = match store.batch_of_height(latest).await? {
            Some(row) => row.header.batch_index.min(finalized + 1),
            None if latest == Height(0) => 1,
            None => finalized + 1,
        };
        Ok(Self {
            ledger,
            accepted,
            seen_checkpoints,
            known: BTreeMap::new(),
            known_final: 0,
            known_latest: B256::ZERO,
            searched: None,
            finalized,
            compare_next,
            tracked: BTreeMap::new(),
        })
    }

    /// Reconciles the rows with `view`. Returns true when all rows up to the accepted tip agree,
    /// and false when another call is needed.
    pub(crate) async fn update(&mut self, view: &L1View) -> Result<bool, BatcherError> {
        let Some(tip) = view.tip else { return Ok(false) };
        if view.lacks_sets {
            // Without a final block, every new L1 block would cause a search of all history.
            return Ok(true);
        }
        self.accepted.coordinators = view.coordinators.clone();
        self.undo_reorged(&tip, view.latest).await?;
        self.tracked.retain(|index, _| *index <= tip.index);
        // When the node is far behind, one read of the events serves many calls.
        let is_read = |index| self.known.get(&index).is_some_and(|it| it.block <= self.known_final);
        let is_far_behind = (self.finalized + 1..=self.finalized + MAX_STEPS).all(is_read);
        // On Ethereum some batch is always waiting for finality, and this runs every second. So the
        // events are read again only when something has changed.
        let is_current = self.known_latest == view.latest_hash
            && (self.finalized + 1..=tip.index).all(|index| self.known.contains_key(&index));
        if tip.index > self.finalized && !is_far_behind && !is_current {
            self.read_acceptances(view).await?;
        }
        let final_index = view.final_tip.map_or(0, |tip| tip.index);
        let (latest, mut steps) = (self.ledger.store().latest(), 0);
        for index in self.finalized + 1..=tip.index {
            let hash = self.hash_of(index, &tip).await?;
            let seen = (hash, self.known.get(&index).copied());
            let is_unchanged =
                |it: &Tracked| it.seen == seen && it.compare_from.is_none_or(|from| from > latest);
            if index > final_index && self.tracked.get(&index).is_some_and(is_unchanged) {
                continue;
            }
            if steps == MAX_STEPS {
                self.save_progress().await?;
                return Ok(false);
            }
            steps += 1;
            let row = self.include(index, hash).await?;
            let agrees = self.agrees_with_chain(&row.header).await?;
            let compare_from = (!agrees).then(|| row.header.end_height.max(latest.next()));
            self.tracked.insert(index, Tracked { seen, compare_from });
            if index <= final_index && index == self.finalized + 1 {
                self.finalize(&row, view).await?;
            }
        }
        self.compare_final().await?;
        let finalized = view.final_tip.map_or(Height(0), |tip| tip.end_height);
        self.ledger.store().set_settled(tip.end_height, finalized).await?;
        Ok(true)
    }

    /// Saves progress during a long catch-up, so that final batches are not read again and their
    /// blocks count as settled.
    async fn save_progress(&mut self) -> Result<(), BatcherError> {
        // Compare first, because settled blocks may be pruned.
        self.compare_final().await?;
        let store = self.ledger.store();
        self.known = self.known.split_off(&self.finalized);
        if let Some(last) =
            self.known.get(&self.finalized).filter(|it| it.block <= self.known_final)
        {
            // The same L1 block may contain later batches, so the cursor stays before it.
            store_cursor(store, last.block - 1).await?;
        }
        if let Some(row) = store.batch_summary(self.finalized).await? {
            store.set_settled(row.header.end_height, row.header.end_height).await?;
        }
        Ok(())
    }

    /// Resets the rows of accepted batches that an L1 reorg removed, so that they are posted again.
    async fn undo_reorged(&self, tip: &AcceptedTip, latest: u64) -> Result<(), BatcherError> {
        let Some(row) = self.ledger.store().last_batch_in_state(BatchState::Included).await? else {
            return Ok(());
        };
        let mut index = row.header.batch_index;
        while index > tip.index {
            let Some(row) = self.ledger.store().batch_summary(index).await? else { break };
            // The poster can learn of an L1 block before the L1 reader does, which is no reorg.
            let is_seen = row.l1_block.is_none_or(|block| block <= latest);
            if row.state == BatchState::Included && is_seen {
                warn!(batch = index, "an L1 reorg removed an accepted batch");
                if is_escape(&row.header) {
                    self.ledger.forget(index).await?;
                    index -= 1;
                    continue;
                }
                let content = row.header.content_hash();
                self.ledger
                    .update(index, content, |row| {
                        row.state = BatchState::Created;
                        row.l1_tx = None;
                        row.l1_block = None;
                    })
                    .await?;
            }
            index -= 1;
        }
        Ok(())
    }

    async fn read_acceptances(&mut self, view: &L1View) -> Result<(), BatcherError> {
        let stored = self.ledger.store().meta(CURSOR).await?;
        let cursor = stored.and_then(|bytes| bytes.try_into().ok()).map(u64::from_be_bytes);
        let cursor = cursor.unwrap_or(0);
        // Everything after the last final block is read again, because it may have been reorged.
        self.searched.take_if(|(at, _)| at.elapsed() >= SEARCH_RETRY_DELAY);
        let read = self.searched.map_or(cursor, |(_, block)| block.max(cursor));
        let found = self.accepted.since(self.finalized + 1, read + 1..=view.latest).await?;
        self.known.retain(|index, it| *index > self.finalized && it.block <= read);
        self.known.extend(found);
        (self.known_final, self.known_latest) = (view.final_block, view.latest_hash);
        // The cursor advances only over events that are final and recorded in the rows.
        let first_open = self.known.get(&(self.finalized + 1));
        if first_open.is_none() {
            self.searched
                .get_or_insert((Instant::now(), view.final_block.saturating_sub(LOG_LAG_BLOCKS)));
        }
        let next = first_open.map_or(cursor, |it| view.final_block.min(it.block - 1));
        if next > cursor {
            store_cursor(self.ledger.store(), next).await?;
        }
        Ok(())
    }

    async fn hash_of(&self, index: u64, tip: &AcceptedTip) -> Result<B256, BatcherError> {
        if index == tip.index {
            return Ok(tip.hash);
        }
        match self.known.get(&index) {
            Some(acceptance) => Ok(acceptance.content),
            None => self.accepted.hash_of(index).await,
        }
    }

    /// Marks the stored batch as accepted, or adopts the accepted batch if the stored one differs.
    async fn include(&self, index: u64, hash: B256) -> Result<BatchRow, BatcherError> {
        let store = self.ledger.store();
        let acceptance = self.known.get(&index).filter(|known| known.content == hash).copied();
        match store.batch(index).await? {
            Some(row) if row.header.content_hash() == hash => {
                if row.state == BatchState::Finalized || is_marked(&row, acceptance) {
                    return Ok(row);
                }
                let row = self.mark(row, acceptance).await?;
                info!(batch = index, end = %row.header.end_height, "batch accepted on L1");
                failpoint("batcher-after-include").await;
                Ok(row)
            }
            other => {
                let acceptance = acceptance.ok_or_else(|| BatcherError::Unreadable {
                    index,
                    reason: "its acceptance event was not found yet; a majority of l1.rpc_urls must have the logs since its acceptance".to_owned(),
                })?;
                if let Some(own) = other {
                    // A follower signs no batch, so its batcher settings need not match.
                    if self.ledger.is_of_validator() {
                        warn!(
                            batch = index,
                            own = %own.header.content_hash(),
                            accepted = %hash,
                            "L1 accepted a different batch than this node cut; batcher settings differ between validators"
                        );
                    }
                    let content = own.header.content_hash();
                    self.ledger
                        .update(index, content, |row| {
                            row.state = BatchState::Failed;
                            row.error = Some(format!("replaced by {hash}"));
                        })
                        .await?;
                }
                let AcceptedBatch { row, missing } = self.accepted.read(index, &acceptance).await?;
                if let Some(reason) = missing {
                    warn!(batch = index, reason, "adopting a batch without its data");
                }
                self.seen_checkpoints.saw_accepted(&row).await?;
                self.ledger.adopt(&row).await?;
                info!(batch = index, end = %row.header.end_height, "batch adopted from L1");
                failpoint("batcher-after-include").await;
                Ok(row)
            }
        }
    }

    async fn mark(
        &self,
        row: BatchRow,
        acceptance: Option<Acceptance>,
    ) -> Result<BatchRow, BatcherError> {
        let content = row.header.content_hash();
        let index = row.header.batch_index;
        let updated = self
            .ledger
            .update(index, content, |row| {
                row.state = BatchState::Included;
                row.error = None;
                if let Some(acceptance) = acceptance {
                    row.l1_tx = Some(acceptance.transaction);
                    row.l1_block = Some(acceptance.block);
                }
            })
            .await?;
        Ok(updated.unwrap_or(row))
    }

    /// Checks that the accepted batch ends with this node's block at that height. Returns false
    /// while this node has no such block, and a fatal error if the blocks differ.
    async fn agrees_with_chain(&self, header: &BatchHeader) -> Result<bool, BatcherError> {
        if is_escape(header) {
            return Ok(true);
        }
        let height = header.end_height;
        let Some(own) = self.ledger.store().commit_at(height).await? else { return Ok(false) };
        if own.block.header.era < header.era {
            // The local block is from an ended era. It is dropped once the new era is final here.
            return Ok(false);
        }
        if own.certificate.block_hash == header.last_block_hash {
            return Ok(true);
        }
        Err(BatcherError::Diverged {
            index: header.batch_index,
            height,
            accepted: header.last_block_hash,
            own: own.certificate.block_hash,
        })
    }

    /// Compares final batches with blocks that arrived after them.
    async fn compare_final(&mut self) -> Result<(), BatcherError> {
        while self.compare_next <= self.finalized {
            let Some(row) = self.ledger.store().batch_summary(self.compare_next).await? else {
                return Ok(());
            };
            if !self.agrees_with_chain(&row.header).await? {
                return Ok(());
            }
            self.compare_next += 1;
        }
        Ok(())
    }

    async fn finalize(&mut self, row: &BatchRow, view: &L1View) -> Result<(), BatcherError> {
        let index = row.header.batch_index;
        // A batch that was accepted again in a later L1 block is not final yet.
        if row.l1_block.is_some_and(|block| block > view.final_block) {
            return Ok(());
        }
        let content = row.header.content_hash();
        self.ledger.update(index, content, |row| row.state = BatchState::Finalized).await?;
        self.finalized = index;
        self.tracked = self.tracked.split_off(&(index + 1));
        info!(batch = index, end = %row.header.end_height, "batch is final on L1");
        Ok(())
    }
}

/// Records that the store has all acceptances up to a final L1 block.
pub(crate) async fn store_cursor(store: &Store, block: u64) -> Result<(), BatcherError> {
    Ok(store.put_meta(CURSOR, &block.to_be_bytes()).await?)
}

fn is_marked(row: &BatchRow, acceptance: Option<Acceptance>) -> bool {
    row.state == BatchState::Included
        && acceptance.is_none_or(|acceptance| {
            row.l1_tx == Some(acceptance.transaction) && row.l1_block == Some(acceptance.block)
        })
}
