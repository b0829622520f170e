//! Keeps the stored batches equal to those of the settlement chain and moves the settled heads.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use alloy_primitives::B256;
use ande_failpoint::failpoint;
use ande_l1::{BatchTip as AcceptedTip, L1View};
use ande_primitives::{BatchHeader, Height};
use ande_store::{BatchRow, BatchState, Store};
use tracing::{info, warn};

use crate::{
    BatcherError, Ledger,
    accepted::{Acceptance, Accepted, AcceptedBatch},
    equivocation::EquivocationDetector,
    ledger::{MAX_STEPS, is_escape},
};

/// Time after which an event that was not found is searched for again.
const SEARCH_AGAIN: Duration = Duration::from_secs(60);
/// Blocks whose logs an endpoint may show later than themselves.
const LATE_LOGS: u64 = 64;
/// Key of the block up to which acceptances were read and are final.
const CURSOR: &str = "batcher/acceptances_read";

/// Follows the coordinator.
#[derive(Debug)]
pub(crate) struct Follower {
    ledger: Ledger,
    accepted: Accepted,
    equivocations: EquivocationDetector,
    /// Acceptances after the cursor, by batch number.
    known: BTreeMap<u64, Acceptance>,
    /// Final block of the time when they were read.
    known_final: u64,
    /// Hash of the latest block then.
    known_latest: B256,
    /// When a search last ended without the first event that it wanted, and the block up to which it counts as done.
    searched: Option<(Instant, u64)>,
    /// Highest batch whose row is final.
    finalized: u64,
    /// Lowest final batch whose last block was not compared with this node's chain.
    compare_next: u64,
    /// Accepted batches after it whose row agrees with the settlement chain.
    followed: BTreeMap<u64, Followed>,
}

#[derive(Debug)]
struct Followed {
    /// Content and acceptance.
    seen: (B256, Option<Acceptance>),
    /// Height of this node's chain from which on its last block can be compared; none when that is done.
    compare_from: Option<Height>,
}

impl Follower {
    pub(crate) async fn start(
        ledger: Ledger,
        accepted: Accepted,
        equivocations: EquivocationDetector,
    ) -> Result<Self, BatcherError> {
        let store = ledger.store();
        let finalized = store
            .last_batch_in_state(BatchState::Finalized)
            .await?
            .map_or(0, |row| row.header.batch_index);
        let latest = store.heads().borrow().latest;
        // Blocks up to the latest one were compared when they or their batches came.
        let compare_next = match store.batch_of_height(latest).await? {
            Some(row) => row.header.batch_index.min(finalized + 1),
            None if latest == Height(0) => 1,
            None => finalized + 1,
        };
        Ok(Self {
            ledger,
            accepted,
            equivocations,
            known: BTreeMap::new(),
            known_final: 0,
            known_latest: B256::ZERO,
            searched: None,
            finalized,
            compare_next,
            followed: BTreeMap::new(),
        })
    }

    /// Makes the rows agree with `view`. Returns true when everything up to the accepted tip does;
    /// false when there is more to do than one call does.
    pub(crate) async fn follow(&mut self, view: &L1View) -> Result<bool, BatcherError> {
        let Some(tip) = view.tip else { return Ok(false) };
        if view.lacks_sets {
            // Without a final block the whole history would be searched for each new one.
            return Ok(true);
        }
        self.accepted.coordinators = view.coordinators.clone();
        self.take_back(&tip, view.latest).await?;
        self.followed.retain(|index, _| *index <= tip.index);
        // Far behind, one reading lasts for many calls.
        let is_read = |index| self.known.get(&index).is_some_and(|it| it.block <= self.known_final);
        let is_far_behind = (self.finalized + 1..=self.finalized + MAX_STEPS).all(is_read);
        // On Ethereum some batch is always not final yet, and this runs every second.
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
                |it: &Followed| it.seen == seen && it.compare_from.is_none_or(|from| from > latest);
            if index > final_index && self.followed.get(&index).is_some_and(is_unchanged) {
                continue;
            }
            if steps == MAX_STEPS {
                self.keep_progress().await?;
                return Ok(false);
            }
            steps += 1;
            let row = self.include(index, hash).await?;
            let agrees = self.agrees_with_chain(&row.header).await?;
            let compare_from = (!agrees).then(|| row.header.end_height.max(latest.next()));
            self.followed.insert(index, Followed { seen, compare_from });
            if index <= final_index && index == self.finalized + 1 {
                self.finalize(&row, view).await?;
            }
        }
        self.compare_final().await?;
        let finalized = view.final_tip.map_or(Height(0), |tip| tip.end_height);
        self.ledger.store().set_settled(tip.end_height, finalized).await?;
        Ok(true)
    }

    /// In a long history: neither a start nor the end of it shall read again what is final, and its blocks are settled.
    async fn keep_progress(&mut self) -> Result<(), BatcherError> {
        // Settled blocks may be pruned.
        self.compare_final().await?;
        let store = self.ledger.store();
        self.known = self.known.split_off(&self.finalized);
        if let Some(last) =
            self.known.get(&self.finalized).filter(|it| it.block <= self.known_final)
        {
            // That block may have the next batches too.
            store_cursor(store, last.block - 1).await?;
        }
        if let Some(row) = store.batch_summary(self.finalized).await? {
            store.set_settled(row.header.end_height, row.header.end_height).await?;
        }
        Ok(())
    }

    /// A reorganisation can take an accepted batch away: its row waits to be posted again.
    async fn take_back(&self, tip: &AcceptedTip, latest: u64) -> Result<(), BatcherError> {
        let Some(row) = self.ledger.store().last_batch_in_state(BatchState::Included).await? else {
            return Ok(());
        };
        let mut index = row.header.batch_index;
        while index > tip.index {
            let Some(row) = self.ledger.store().batch_summary(index).await? else { break };
            // The poster knows of its block before the reader does.
            let is_seen = row.l1_block.is_none_or(|block| block <= latest);
            if row.state == BatchState::Included && is_seen {
                warn!(
                    batch = index,
                    "settlement chain was reorganised, batch is not accepted any more"
                );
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
        // Everything after the last final block is read again: it may have been reorganised.
        self.searched.take_if(|(at, _)| at.elapsed() >= SEARCH_AGAIN);
        let read = self.searched.map_or(cursor, |(_, block)| block.max(cursor));
        let found = self.accepted.since(self.finalized + 1, read + 1..=view.latest).await?;
        self.known.retain(|index, it| *index > self.finalized && it.block <= read);
        self.known.extend(found);
        (self.known_final, self.known_latest) = (view.final_block, view.latest_hash);
        // Only what is final and in the rows may be skipped from now on.
        let first_open = self.known.get(&(self.finalized + 1));
        if first_open.is_none() {
            self.searched
                .get_or_insert((Instant::now(), view.final_block.saturating_sub(LATE_LOGS)));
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

    /// Marks the stored batch as accepted, or takes over the accepted one.
    async fn include(&self, index: u64, hash: B256) -> Result<BatchRow, BatcherError> {
        let store = self.ledger.store();
        let acceptance = self.known.get(&index).filter(|known| known.content == hash).copied();
        match store.batch(index).await? {
            Some(row) if row.header.content_hash() == hash => {
                if row.state == BatchState::Finalized || is_marked(&row, acceptance) {
                    return Ok(row);
                }
                let row = self.mark(row, acceptance).await?;
                info!(batch = index, end = %row.header.end_height, "batch accepted by the settlement chain");
                failpoint("batcher-after-include").await;
                Ok(row)
            }
            other => {
                let acceptance = acceptance.ok_or_else(|| BatcherError::Unreadable {
                    index,
                    reason: "no event of its acceptance was found yet; most of l1.rpc_urls must have the logs since then".to_owned(),
                })?;
                if let Some(own) = other {
                    warn!(
                        batch = index,
                        own = %own.header.content_hash(),
                        accepted = %hash,
                        "another content was accepted than this node cut; batcher settings differ between validators"
                    );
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
                self.equivocations.saw_accepted(&row).await?;
                self.ledger.adopt(&row).await?;
                info!(batch = index, end = %row.header.end_height, "batch adopted from the settlement chain");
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

    /// The accepted batch must end with the block that this node has; false while it has none.
    async fn agrees_with_chain(&self, header: &BatchHeader) -> Result<bool, BatcherError> {
        if is_escape(header) {
            return Ok(true);
        }
        let height = header.end_height;
        let Some(own) = self.ledger.store().commit_at(height).await? else { return Ok(false) };
        if own.block.header.era < header.era {
            // Void, and dropped when the new era is final here.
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
        // A row that was accepted again in a later block is not final yet.
        if row.l1_block.is_some_and(|block| block > view.final_block) {
            return Ok(());
        }
        let content = row.header.content_hash();
        self.ledger.update(index, content, |row| row.state = BatchState::Finalized).await?;
        self.finalized = index;
        self.followed = self.followed.split_off(&(index + 1));
        info!(batch = index, end = %row.header.end_height, "batch is final on the settlement chain");
        Ok(())
    }
}

/// Notes that all acceptances up to a final block are in the store.
pub(crate) async fn store_cursor(store: &Store, block: u64) -> Result<(), BatcherError> {
    Ok(store.put_meta(CURSOR, &block.to_be_bytes()).await?)
}

fn is_marked(row: &BatchRow, acceptance: Option<Acceptance>) -> bool {
    row.state == BatchState::Included
        && acceptance.is_none_or(|acceptance| {
            row.l1_tx == Some(acceptance.transaction) && row.l1_block == Some(acceptance.block)
        })
}
