//! Chooses the compaction settings and Bloom filters of a keyspace by its read pattern.
//!
//! Hashed keys are spread over the whole key range, so each compaction of new SST files rewrites
//! the whole first level. In a large keyspace this write amplification costs many times the
//! original write.

use std::sync::Arc;

use fjall::{
    KeyspaceCreateOptions,
    compaction::Leveled,
    config::{FilterPolicy, PartitioningPolicy},
};

/// The read pattern of a keyspace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reads {
    /// Point and range reads for every block. Compaction keeps the number of SST files low.
    Many,
    /// Only range reads, for every block. Like `Many`, but without Bloom filters, which range reads
    /// do not use.
    Ranges,
    /// Only point reads, for which Bloom filters rule out most SST files. Allows more files and
    /// fewer compactions.
    Keys,
    /// Only occasional range reads. Like `Keys`, but without Bloom filters.
    FewRanges,
}

/// Returns the options of a new keyspace with a memtable of `memtable` bytes. A keyspace keeps its
/// options permanently.
pub(crate) fn options(reads: Reads, memtable: u64) -> KeyspaceCreateOptions {
    let merges = match reads {
        Reads::Many | Reads::Ranges => Leveled::default().with_table_target_size(8 * memtable),
        // fjall runs one compaction for each flushed file, and stalls the writer when 30 files
        // wait. With smaller files, compaction would fall behind in a keyspace with many levels.
        Reads::Keys | Reads::FewRanges => Leveled::default()
            .with_table_target_size(4 * memtable)
            .with_l0_threshold(8)
            .with_level_ratio_policy(vec![5.0]),
    };
    // Partition filters and indexes. Whole ones are too large for the block cache and would be read
    // again for each key.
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
        drop(open(dir.path(), SIZES, &[("a", made)]).unwrap());
        let (_database, tables) = open(dir.path(), SIZES, &[("a", opened)]).unwrap();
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
