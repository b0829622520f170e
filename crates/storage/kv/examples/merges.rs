//! What merges and reads cost in a large table, for each way to read it.
//!
//!     TMPDIR=/dev/shm cargo run --release --package ande-kv --example merges
//!
//! A model of the index of 60 million transactions: entries, memtable and files are a 64th of a node's, so each entry is
//! merged as often as there. The time of merges includes the library's pause of 1 ms after each flush.

use std::{
    error::Error,
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
    thread,
    time::{Duration, Instant},
};

use ande_kv::{Flusher, Reads, Sizes};

const SCALE: u64 = 64;
const ENTRIES: u64 = 60_000_000 / SCALE;
const SIZES: Sizes = Sizes { cache: 4 << 20, memtable: (8 << 20) / SCALE };
const PER_BATCH: u64 = 60;
const READS: u64 = 30_000;

fn main() -> Result<(), Box<dyn Error>> {
    for reads in [Reads::Many, Reads::Keys, Reads::FewRanges] {
        let dir = tempfile::tempdir()?;
        let (database, tables) = ande_kv::open(dir.path(), SIZES, &[("index", reads)])?;
        let (table, flusher) = (&tables[0], Flusher::new(SIZES));
        for first in (0..ENTRIES).step_by(PER_BATCH as usize) {
            let mut batch = database.batch();
            (first..first + PER_BATCH).for_each(|entry| batch.insert(table, key(entry), [1; 12]));
            batch.commit()?;
            flusher.after_batch(&database, &tables)?;
            // As in a node, the worker keeps up. Else it would make one file of several.
            while table.sealed_memtable_count() > 0 {
                thread::sleep(Duration::from_millis(1));
            }
        }
        table.rotate_memtable_and_wait()?;
        println!(
            "{reads:?}, us: merges of an entry {:.1}, reading a key {:.1}, a range {:.1}",
            micros(database.time_compacting(), ENTRIES),
            read(|key| table.get(key).is_ok_and(|found| found.is_some())),
            read(|key| table.range(key..).next().is_some()),
        );
    }
    Ok(())
}

fn key(entry: u64) -> Vec<u8> {
    let hash = |word| BuildHasherDefault::<DefaultHasher>::new().hash_one((entry, word));
    (0..4).flat_map(|word| hash(word).to_be_bytes()).collect()
}

fn read(finds: impl Fn(Vec<u8>) -> bool) -> f64 {
    let start = Instant::now();
    assert!((0..READS).all(|read| finds(key(read * (ENTRIES / READS)))));
    micros(start.elapsed(), READS)
}

fn micros(time: Duration, count: u64) -> f64 {
    time.as_secs_f64() * 1e6 / count as f64
}
