//! Prunes receipts by age and by their total size.

use std::ops::Range;

use super::{
    BLOCK_HASHES, StateError, StateOptions,
    codec::{Table, get_u64},
    disk::{Batch, DiskView, OLDEST_RECEIPTS, RECEIPT_BYTES},
};

/// Maximum number of old blocks that each new block prunes. Above one, so that pruning catches up
/// after retention is shortened, and small, so that no write takes long.
pub(super) const PRUNED_AT_ONCE: u64 = 4;
/// Maximum number of blocks whose receipts each new block prunes because of their total size. It is
/// large, because a flood of logs must be able to displace years of small blocks.
const DISPLACED_AT_ONCE: u64 = 256;

/// Prunes the receipts that block `number` moves out of retention, in that block's batch.
/// `receipt_bytes` is the size of the block's own receipts. Receipts from block `kept_from` on stay.
pub(super) fn prune_receipts(
    view: &DiskView,
    batch: &mut Batch<'_>,
    number: u64,
    receipt_bytes: usize,
    options: &StateOptions,
    kept_from: u64,
) -> Result<(), StateError> {
    let oldest = view.oldest_receipts()?;
    let by_age = options.receipt_blocks.map_or(0, |kept| number.saturating_sub(kept));
    let mut end = by_age.min(kept_from).min(oldest.saturating_add(PRUNED_AT_ONCE)).max(oldest);
    // Only a store without history starts to count, so that no upgrade deletes what a node has kept.
    let starts = options.receipt_bytes.is_some() && number <= oldest + 1;
    if let Some(stored) = view.read(Table::Meta, RECEIPT_BYTES, get_u64)?.or(starts.then_some(0)) {
        let mut total = stored + receipt_bytes as u64;
        total = total.saturating_sub(size_of(view, oldest..end)?);
        // Reading a state needs the receipts of its block.
        let needed = view.oldest()?.min(kept_from).min(oldest.saturating_add(DISPLACED_AT_ONCE));
        while end < needed && options.receipt_bytes.is_some_and(|limit| total > limit) {
            total = total.saturating_sub(size_of(view, end..end + 1)?);
            end += 1;
        }
        batch.put(Table::Meta, RECEIPT_BYTES, total.to_be_bytes());
    }
    for block in oldest..end {
        batch.remove(Table::Receipts, &block.to_be_bytes());
        if let Some(forgotten) = block.checked_sub(BLOCK_HASHES).filter(|it| *it > 0) {
            batch.remove(Table::Blocks, &forgotten.to_be_bytes());
        }
    }
    if end > oldest {
        batch.put(Table::Meta, OLDEST_RECEIPTS, end.to_be_bytes());
    }
    Ok(())
}

/// Subtracts the receipts of blocks that a batch rolls back from the total size.
pub(super) fn uncount_receipts(
    view: &DiskView,
    batch: &mut Batch<'_>,
    blocks: Range<u64>,
) -> Result<(), StateError> {
    if let Some(stored) = view.read(Table::Meta, RECEIPT_BYTES, get_u64)? {
        let total = stored.saturating_sub(size_of(view, blocks)?);
        batch.put(Table::Meta, RECEIPT_BYTES, total.to_be_bytes());
    }
    Ok(())
}

fn size_of(view: &DiskView, blocks: Range<u64>) -> Result<u64, StateError> {
    let size = |block: u64| {
        let size = view.read(Table::Receipts, &block.to_be_bytes(), |it| Some(it.len() as u64))?;
        Ok(size.unwrap_or_default())
    };
    blocks.map(size).sum()
}
