//! Rolls the state back to an earlier block, using the history of replaced values.

use std::sync::Arc;

use super::{
    Damage, StateError,
    build::build,
    codec::{Table, get_old_account, get_slot, put_block, slot_key},
    disk::{Disk, HEAD, missing},
    historic_trie::AccessedKeys,
    receipt_retention::uncount_receipts,
    world::World,
    writer::{put_changes, remove_history},
};
use crate::Cancellation;

/// Number of blocks that one atomic batch rolls back.
const BLOCKS_PER_STEP: u64 = 64;

/// Rolls the database back to the state after block `to`.
pub(super) fn rewind(disk: &Arc<Disk>, to: u64) -> Result<(), StateError> {
    let Some(head) = disk.view().head()? else { return Ok(()) };
    if disk.view().lacks_subtrie_hashes()? {
        build(disk, &head)?;
    }
    // Check the history before the first change.
    if head.number > to {
        let oldest = disk.view().oldest()?;
        if to < oldest {
            return Err(StateError::Pruned { number: to, oldest });
        }
    }
    while let Some(head) = disk.view().head()?.filter(|head| head.number > to) {
        step(disk, head.number, to.max(head.number.saturating_sub(BLOCKS_PER_STEP)))?;
    }
    disk.sync()
}

fn step(disk: &Arc<Disk>, from: u64, to: u64) -> Result<(), StateError> {
    let view = Arc::new(disk.view());
    let key = to.to_be_bytes();
    let head = view.block(to)?.ok_or_else(|| missing(Table::Blocks, &key))?;
    let changed = AccessedKeys::changed(&view, to, from, usize::MAX, &Cancellation::NEVER)?.0;
    let before = World::stored(view.root()?, Arc::clone(&view).into());
    let mut after = before.clone();
    let mut deltas = Vec::with_capacity(changed.len());
    for (key, slots) in changed {
        let old =
            view.replaced_after(Table::AccountHistory, key.as_slice(), to, get_old_account)?;
        let account = match old {
            Some(account) => account,
            None => after.account(&key)?,
        };
        let slots = slots.into_iter().map(|slot| {
            let key = slot_key(&key, &slot);
            let value = view.replaced_after(Table::StorageHistory, &key, to, get_slot)?;
            Ok((slot, value.unwrap_or_default()))
        });
        let slots = slots.collect::<Result<Vec<_>, StateError>>()?;
        deltas.extend(after.replace(key, account, false, slots)?);
    }
    let found = after.root();
    if found != head.state_root {
        let (number, expected) = (head.number, head.state_root);
        return Err(Damage::Root { number, expected, found }.into());
    }
    let mut batch = disk.batch();
    put_changes(&mut batch, &before, &after, &deltas.into());
    remove_history(&view, &mut batch, to + 1..=from)?;
    uncount_receipts(&view, &mut batch, to + 1..from + 1)?;
    for block in to + 1..=from {
        for table in [Table::Receipts, Table::Blocks] {
            batch.remove(table, &block.to_be_bytes());
        }
    }
    batch.put(Table::Meta, HEAD, put_block(&head));
    batch.commit()
}
