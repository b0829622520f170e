//! How the files of a table are merged, by how it is read.
//!
//! Keys that are hashes fall everywhere, so each merge of new files writes the whole first level again. In a large table that
//! costs many times what the entry did.

use std::sync::Arc;

use fjall::{
    KeyspaceCreateOptions,
    compaction::Leveled,
    config::{FilterPolicy, PartitioningPolicy},
};

/// What is asked of a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reads {
    /// Keys and ranges, for every block. Merges leave few files to look into.
    Many,
    /// Only ranges, for every block. As for many, but without filters, which no range asks.
    Ranges,
    /// Only single keys, for which filters rule most files out. There are more files and fewer merges.
    Keys,
    /// Only ranges, and seldom. As for keys, but without filters.
    FewRanges,
}

/// The options of a new table with so many bytes in memory. It keeps them for good.
pub(crate) fn options(reads: Reads, memtable: u64) -> KeyspaceCreateOptions {
    let merges = match reads {
        Reads::Many | Reads::Ranges => Leveled::default().with_table_target_size(8 * memtable),
        // The library merges once for each new file, and halts the writer when 30 wait. With smaller files than these its
        // merges would fall behind in a table of many levels.
        Reads::Keys | Reads::FewRanges => Leveled::default()
            .with_table_target_size(4 * memtable)
            .with_l0_threshold(8)
            .with_level_ratio_policy(vec![5.0]),
    };
    // Whole filters and indexes of a file are too large for the cache, and would be read for each key.
    let options = KeyspaceCreateOptions::default()
        .max_memtable_size(memtable)
        .compaction_strategy(Arc::new(merges))
        .filter_block_partitioning_policy(PartitioningPolicy::all(true))
        .index_block_partitioning_policy(PartitioningPolicy::all(true));
    match reads {
        Reads::Many | Reads::Keys => options,
        Reads::Ranges | Reads::FewRanges => options.filter_policy(FilterPolicy::disabled()),
    }
}

#[cfg(test)]
mod tests {
    use fjall::AbstractTree as _;

    use super::*;
    use crate::{open, tests::SIZES};

    /// Files that are not merged yet, and whether there are filters, after seven flushes of a table that was opened again.
    fn files(made: Reads, opened: Reads) -> (usize, bool) {
        let dir = tempfile::tempdir().unwrap();
        drop(open(dir.path(), SIZES, &[("a", made)], &[]).unwrap());
        let (_database, tables) = open(dir.path(), SIZES, &[("a", opened)], &[]).unwrap();
        let table = &tables[0];
        for flush in 0..7 {
            for key in [flush, 13 - flush] {
                table.insert([key], "value").unwrap();
            }
            // The one worker merges after this flush or the next.
            table.rotate_memtable_and_wait().unwrap();
        }
        assert!((0..14).all(|key| table.contains_key([key]).unwrap()));
        (table.tree.l0_run_count(), table.tree.filter_size() > 0)
    }

    #[test]
    fn a_table_is_merged_by_how_it_is_read() {
        assert!(matches!(files(Reads::Many, Reads::Many), (..=3, true)));
        assert!(matches!(files(Reads::Ranges, Reads::Ranges), (..=3, false)));
        assert!(matches!(files(Reads::Keys, Reads::Keys), (6.., true)));
        assert!(matches!(files(Reads::FewRanges, Reads::FewRanges), (6.., false)));
    }

    #[test]
    fn an_older_table_opens_with_its_own_options() {
        assert!(matches!(files(Reads::Many, Reads::FewRanges), (..=3, true)));
    }
}
