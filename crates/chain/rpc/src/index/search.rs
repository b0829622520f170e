//! Walks a range of blocks, and tells the caller which transactions or blocks to read.

use std::{
    collections::VecDeque,
    fmt,
    ops::Range,
    sync::{Arc, atomic::Ordering},
};

use ande_primitives::with_causes;
use tracing::warn;

use crate::index::{
    block::{BlockSummary, IndexedBlock},
    error::IndexError,
    join::Join,
    postings,
    postings::Position,
    query::{Order, Query},
    view::View,
};

/// One step of a [`Search`]. Steps never name a block twice, and the blocks between two steps have
/// no match.
#[derive(Clone, Debug)]
pub enum Step {
    /// The index cannot tell about these blocks, so the caller has to read all of them.
    Scan(Range<u64>),
    /// Only these transactions of a block can match.
    Read {
        /// The number of the block.
        block: u64,
        /// The indexes of the transactions, ascending.
        transactions: Vec<u16>,
        /// The block's time and transaction hashes.
        summary: BlockSummary,
    },
    /// The search has read postings and found no match up to this block. The step lets the caller
    /// count and limit that work.
    Skip(u64),
}

/// An iterator over the [`Step`]s of a query. Each step may read from disk, so call it from a thread
/// that may block.
pub struct Search {
    /// `None` if the index cannot help.
    view: Option<Arc<View>>,
    query: Query,
    /// The blocks that no step has passed yet.
    blocks: Range<u64>,
    order: Order,
    /// Created when the search reaches the groups on disk.
    join: Option<Join>,
    /// The matches of the current group that are not returned yet, ascending.
    matches: VecDeque<Position>,
}

impl Search {
    pub(crate) fn new(
        view: Option<Arc<View>>,
        query: Query,
        blocks: Range<u64>,
        order: Order,
    ) -> Self {
        let view = view.filter(|_| !query.clauses.is_empty());
        Self { view, query, blocks, order, join: None, matches: VecDeque::new() }
    }

    fn step(&mut self, view: &View) -> Result<Option<Step>, IndexError> {
        let covered = view.blocks();
        while let Some(block) = self.order.next(&mut self.blocks.clone()) {
            let step = if block < covered.start {
                Some(Step::Scan(self.take(0..covered.start)))
            } else if block >= covered.end {
                Some(Step::Scan(self.take(covered.end..u64::MAX)))
            } else if block < view.written.end {
                self.step_on_disk(view)?
            } else {
                self.order.skip_past(&mut self.blocks, block);
                self.step_in_memory(&view.recent[(block - view.written.end) as usize])
            };
            if step.is_some() {
                return Ok(step);
            }
        }
        Ok(None)
    }

    /// Passes and returns the remaining blocks in `part`, which must contain the next block.
    fn take(&mut self, part: Range<u64>) -> Range<u64> {
        let taken = overlap(&self.blocks, &part);
        match self.order {
            Order::Ascending => self.blocks.start = taken.end,
            Order::Descending => self.blocks.end = taken.start,
        }
        taken
    }

    fn step_in_memory(&self, block: &IndexedBlock) -> Option<Step> {
        let lists = self.query.clauses.iter().map(|clause| {
            Ok::<_, !>(clause.iter().flat_map(|term| block.positions(*term)).collect())
        });
        let Ok(matches) = postings::intersect(lists);
        (!matches.is_empty()).then(|| Step::Read {
            block: block.number,
            transactions: matches.into_iter().map(Position::transaction).collect(),
            summary: block.summary.clone(),
        })
    }

    /// Returns `None` after passing all blocks on disk.
    fn step_on_disk(&mut self, view: &View) -> Result<Option<Step>, IndexError> {
        let blocks = overlap(&self.blocks, &view.written);
        if self.matches.is_empty() {
            let join = match &mut self.join {
                Some(join) => join,
                none => none.insert(Join::new(&view.disk, &self.query, &blocks, self.order)?),
            };
            let Some((group, matches)) = join.step(&view.disk)? else {
                self.take(blocks);
                return Ok(None);
            };
            // The first and the last group may extend beyond the range.
            self.matches.extend(matches.into_iter().filter(|at| blocks.contains(&at.block())));
            if self.matches.is_empty() {
                let passed = group.clamp(blocks.start, blocks.end - 1);
                self.order.skip_past(&mut self.blocks, passed);
                return Ok(Some(Step::Skip(passed)));
            }
        }
        let Some(block) = self.order.next(&mut self.matches.iter()).map(|at| at.block()) else {
            return Ok(None);
        };
        let summary = view.disk.summary(block)?;
        let start = self.matches.partition_point(|at| at.block() < block);
        let end = self.matches.partition_point(|at| at.block() <= block);
        let transactions = self.matches.drain(start..end).map(Position::transaction).collect();
        self.order.skip_past(&mut self.blocks, block);
        Ok(Some(Step::Read { block, transactions, summary }))
    }
}

impl Iterator for Search {
    type Item = Step;

    fn next(&mut self) -> Option<Step> {
        if let Some(view) = self.view.clone() {
            match self.step(&view) {
                Ok(step) => return step,
                Err(error) => {
                    warn!(
                        error = with_causes(&error),
                        "a query scans blocks instead of the log index"
                    );
                    view.disk.disk.is_damaged.fetch_or(error.needs_rebuild(), Ordering::Relaxed);
                    self.view = None;
                }
            }
        }
        (!self.blocks.is_empty()).then(|| Step::Scan(std::mem::take(&mut self.blocks)))
    }
}

impl fmt::Debug for Search {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Search").field("blocks", &self.blocks).finish_non_exhaustive()
    }
}

fn overlap(one: &Range<u64>, other: &Range<u64>) -> Range<u64> {
    one.start.max(other.start)..one.end.min(other.end)
}
