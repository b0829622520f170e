//! A compaction filter that drops the values that a newer write has replaced.
//!
//! By default fjall's compaction copies every version written since the oldest open snapshot, and
//! the state database holds a snapshot for each provable block. Those copies are unnecessary: a
//! snapshot reads the SST files of its own time, which stay until it is dropped, and never the
//! output of a later compaction.

use fjall::compaction::filter::{
    CompactionFilter, CompactionFilterResult, Context, Factory, ItemAccessor, Verdict,
};

/// Creates the filter for each compaction.
pub(crate) struct DropReplaced;

impl Factory for DropReplaced {
    fn name(&self) -> &'static str {
        "replaced values"
    }

    fn make_filter(&self, _: &Context) -> Box<dyn CompactionFilter> {
        Box::new(LastKey::default())
    }
}

/// Remembers the previous key. Compaction visits the versions of a key consecutively, newest first.
/// No key is empty.
#[derive(Default)]
struct LastKey(Vec<u8>);

impl CompactionFilter for LastKey {
    fn filter_item(&mut self, item: ItemAccessor<'_>, _: &Context) -> CompactionFilterResult {
        let key: &[u8] = item.key();
        if self.0 == key {
            // Write no tombstone: the newer version that hides this value hides the older ones too.
            return Ok(Verdict::Destroy);
        }
        key.clone_into(&mut self.0);
        Ok(Verdict::Keep)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use fjall::{Keyspace, Readable as _, Snapshot};
    use proptest::prelude::*;

    use crate::{Reads, open, tests::SIZES};

    const TABLE: [(&str, Reads); 1] = [("a", Reads::Many)];
    const KEYS: u8 = 6;

    fn assert_shows(snapshot: &Snapshot, table: &Keyspace, expected: &BTreeMap<u8, u8>) {
        let entries = snapshot.iter(table).map(|entry| entry.into_inner().unwrap());
        let listed: BTreeMap<_, _> = entries.map(|(key, value)| (key[0], value[0])).collect();
        let get = |key| Some((key, snapshot.get(table, [key]).unwrap()?[0]));
        assert_eq!([&listed, &(0..KEYS).filter_map(get).collect()], [expected; 2]);
    }

    #[test]
    fn a_merge_keeps_one_value_although_a_snapshot_has_an_older_one() {
        let dir = tempfile::tempdir().unwrap();
        let (database, tables) = open(dir.path(), SIZES, &TABLE).unwrap();
        let table = &tables[0];
        table.insert([0], [0]).unwrap();
        let first = database.snapshot();
        (1..=9).for_each(|value| table.insert([0], [value]).unwrap());
        table.rotate_memtable_and_wait().unwrap();
        table.major_compact().unwrap();
        assert_eq!(table.approximate_len(), 1);
        assert_shows(&first, table, &[(0, 0)].into());
        assert_shows(&database.snapshot(), table, &[(0, 9)].into());
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(12))]

        /// fjall's worker also compacts in the background, concurrently with the writes.
        #[test]
        fn every_snapshot_keeps_its_values(
            steps in prop::collection::vec((0..KEYS, any::<Option<u8>>(), 0..40_u8), 150),
        ) {
            let dir = tempfile::tempdir().unwrap();
            let (database, tables) = open(dir.path(), SIZES, &TABLE).unwrap();
            let (table, mut model, mut held) = (&tables[0], BTreeMap::new(), Vec::new());
            for (key, value, then) in steps {
                match value {
                    Some(value) => table.insert([key], [value]).map(|()| model.insert(key, value)),
                    None => table.remove([key]).map(|()| model.remove(&key)),
                }
                .unwrap();
                held.push((database.snapshot(), model.clone()));
                match then {
                    0 => table.major_compact().unwrap(),
                    1..6 => table.rotate_memtable_and_wait().unwrap(),
                    6 => drop(held.drain(..held.len() / 2)),
                    _ => {}
                }
                held.iter().for_each(|(snapshot, model)| assert_shows(snapshot, table, model));
            }
            drop((held, tables, database));
            let (database, tables) = open(dir.path(), SIZES, &TABLE).unwrap();
            assert_shows(&database.snapshot(), &tables[0], &model);
        }
    }
}
