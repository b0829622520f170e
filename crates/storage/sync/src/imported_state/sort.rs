//! External merge sort of byte strings. Its temporary file has no name, so the operating system
//! removes it however the process ends.

use std::{
    cmp::Reverse,
    collections::{BinaryHeap, binary_heap::PeekMut},
    fs::File,
    io::{self, BufRead as _, BufReader, BufWriter, Read, Seek as _, Write as _},
    ops::Range,
    os::unix::fs::FileExt as _,
    path::Path,
    rc::Rc,
};

/// Minimum read buffer of a run. With a budget of 16 MiB, the buffers exceed the budget only beyond
/// 16,384 runs, or 256 GiB.
const MIN_BUFFER_BYTES: usize = 1 << 10;

/// Collects records, and writes them to disk as sorted runs.
pub(super) struct Sorter {
    budget: usize,
    /// The records of the current run, and their positions.
    bytes: Vec<u8>,
    records: Vec<Range<usize>>,
    file: File,
    runs: Vec<Range<u64>>,
}

impl Sorter {
    /// `budget` is the memory for records in bytes.
    pub(super) fn new(dir: &Path, budget: usize) -> io::Result<Self> {
        let file = tempfile::tempfile_in(dir)?;
        Ok(Self { budget, bytes: Vec::new(), records: Vec::new(), file, runs: Vec::new() })
    }

    /// Adds the record that `encode` appends to its argument.
    pub(super) fn push(&mut self, encode: impl FnOnce(&mut Vec<u8>)) -> io::Result<()> {
        let start = self.bytes.len();
        encode(&mut self.bytes);
        self.records.push(start..self.bytes.len());
        if self.bytes.len() >= self.budget { self.write_run() } else { Ok(()) }
    }

    /// Returns all records in lexicographic order.
    pub(super) fn finish(mut self) -> io::Result<Sorted> {
        self.write_run()?;
        let buffer = (self.budget / self.runs.len()).max(MIN_BUFFER_BYTES);
        let file = Rc::new(self.file);
        let mut sorted = Sorted { runs: Vec::new(), heads: BinaryHeap::new() };
        for (index, range) in self.runs.into_iter().enumerate() {
            let mut run = BufReader::with_capacity(buffer, Run { file: Rc::clone(&file), range });
            sorted.heads.extend(next_of(&mut run)?.map(|head| Reverse((head, index))));
            sorted.runs.push(run);
        }
        Ok(sorted)
    }

    fn write_run(&mut self) -> io::Result<()> {
        let bytes = &self.bytes;
        self.records.sort_unstable_by(|one, other| bytes[one.clone()].cmp(&bytes[other.clone()]));
        let mut out = BufWriter::with_capacity(1 << 16, &self.file);
        let start = out.stream_position()?;
        for record in self.records.drain(..) {
            out.write_all(&(record.len() as u32).to_be_bytes())?;
            out.write_all(&bytes[record])?;
        }
        // Seeking flushes the buffer.
        let end = out.seek(io::SeekFrom::End(0))?;
        self.runs.push(start..end);
        self.bytes.clear();
        Ok(())
    }
}

/// The unread part of a run.
struct Run {
    file: Rc<File>,
    range: Range<u64>,
}

impl Read for Run {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = (self.range.end - self.range.start).min(buffer.len() as u64) as usize;
        let read = self.file.read_at(&mut buffer[..length], self.range.start)?;
        self.range.start += read as u64;
        Ok(read)
    }
}

fn next_of(run: &mut BufReader<Run>) -> io::Result<Option<Vec<u8>>> {
    if run.fill_buf()?.is_empty() {
        return Ok(None);
    }
    let mut length = [0; 4];
    run.read_exact(&mut length)?;
    let mut record = vec![0; u32::from_be_bytes(length) as usize];
    run.read_exact(&mut record)?;
    Ok(Some(record))
}

/// Merges the runs.
pub(super) struct Sorted {
    runs: Vec<BufReader<Run>>,
    /// The next record of each run that has one, with the index of the run.
    heads: BinaryHeap<Reverse<(Vec<u8>, usize)>>,
}

impl Sorted {
    pub(super) fn next(&mut self) -> io::Result<Option<Vec<u8>>> {
        let Some(mut first) = self.heads.peek_mut() else { return Ok(None) };
        Ok(Some(match next_of(&mut self.runs[first.0.1])? {
            Some(next) => std::mem::replace(&mut first.0.0, next),
            None => PeekMut::pop(first).0.0,
        }))
    }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::keccak256;

    use super::*;

    #[test]
    fn records_are_sorted_with_any_number_of_runs() {
        let dir = tempfile::tempdir().unwrap();
        let record = |index: u32| keccak256(index.to_be_bytes())[..index as usize % 33].to_vec();
        for (count, budget) in [(0, 1), (1, 1), (500, 1), (5_000, 3_000), (5_000, 1 << 20)] {
            let mut records: Vec<_> = (0..count).map(record).collect();
            let mut sorter = Sorter::new(dir.path(), budget).unwrap();
            for record in &records {
                sorter.push(|out| out.extend(record)).unwrap();
            }
            let mut sorted = sorter.finish().unwrap();
            assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
            records.sort();
            assert_eq!(Vec::from_iter(std::iter::from_fn(|| sorted.next().unwrap())), records);
        }
    }
}
