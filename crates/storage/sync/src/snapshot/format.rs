//! The format of a chain snapshot: a header, then each block with its certificate, from block 1 on.

use std::io::{self, BufRead, Write};

use alloy_primitives::B256;
use alloy_rlp::{RlpDecodable, RlpEncodable};
use ande_primitives::{Block, Canonical, Certificate, Commit, Height};
use ande_store::ChainIdentity;

use super::parts::{PartReader, PartWriter};
use crate::error::FormatError;

/// The magic bytes of a chain snapshot.
const MAGIC: [u8; 8] = *b"ANDESNAP";

/// Identifies the chain and the last block of a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
pub(crate) struct SnapshotHeader {
    /// The chain.
    pub(crate) identity: ChainIdentity,
    /// The height of the last block. The first block is block 1.
    pub(crate) last: Height,
    /// Hash of the last block's consensus header.
    pub(crate) last_hash: B256,
}

impl Canonical for SnapshotHeader {
    const VERSION: u8 = 1;
    const MAX_BYTES: usize = 256;
}

/// Writes a snapshot.
pub(crate) struct SnapshotWriter<W: Write> {
    parts: PartWriter<W>,
}

impl<W: Write> SnapshotWriter<W> {
    /// Begins a snapshot.
    pub(crate) fn begin(out: W, header: &SnapshotHeader) -> io::Result<Self> {
        let mut parts = PartWriter::begin(out, MAGIC)?;
        parts.put(&header.to_canonical())?;
        Ok(Self { parts })
    }

    /// Adds the next block.
    pub(crate) fn commit(&mut self, commit: &Commit) -> io::Result<()> {
        self.parts.put(&commit.block.to_canonical())?;
        self.parts.put(&commit.certificate.to_canonical())
    }

    /// Finishes the snapshot and returns the underlying writer.
    pub(crate) fn finish(self) -> io::Result<W> {
        self.parts.finish()
    }
}

/// Reads an untrusted snapshot. No part of it can take more memory than the largest valid block.
pub(crate) struct SnapshotReader<R: BufRead> {
    parts: PartReader<R>,
    header: SnapshotHeader,
    next: Height,
}

impl<R: BufRead> SnapshotReader<R> {
    /// Reads the header.
    ///
    /// # Errors
    /// The input is not a chain snapshot.
    #[cfg(test)]
    pub(crate) fn open(input: R) -> Result<Self, FormatError> {
        Self::read(PartReader::open(input)?)
    }

    /// Reads the header of an opened file.
    ///
    /// # Errors
    /// The file is not a chain snapshot.
    pub(crate) fn read(mut parts: PartReader<R>) -> Result<Self, FormatError> {
        if parts.magic() != MAGIC {
            return Err(FormatError::Magic);
        }
        let header = parts.next::<SnapshotHeader>("the header")?;
        Ok(Self { parts, header, next: Height(1) })
    }

    pub(crate) const fn header(&self) -> &SnapshotHeader {
        &self.header
    }

    /// Height of the block that [`next`](Self::next) reads.
    pub(crate) const fn height(&self) -> Height {
        self.next
    }

    /// Decodes the next block without verifying it. After the last block, checks the end of the
    /// file and returns `None`.
    ///
    /// # Errors
    /// The file is damaged. Nothing further can be read.
    pub(crate) fn next(&mut self) -> Result<Option<Commit>, FormatError> {
        if self.next > self.header.last {
            return self.parts.end().map(|()| None);
        }
        let commit = read_commit(&mut self.parts)?;
        self.next = self.next.next();
        Ok(Some(commit))
    }
}

/// Reads a block and its certificate.
pub(super) fn read_commit<R: BufRead>(parts: &mut PartReader<R>) -> Result<Commit, FormatError> {
    let block = parts.next::<Block>("the block")?;
    let certificate = parts.next::<Certificate>("its certificate")?;
    Ok(Commit { block, certificate })
}

/// Encodes these blocks as a snapshot of the sample chain.
#[cfg(test)]
pub(crate) fn written(commits: &[Commit]) -> Vec<u8> {
    let last = &commits.last().unwrap().block;
    let header = SnapshotHeader {
        identity: ande_membership::test_support::identity(),
        last: last.height(),
        last_hash: last.hash(),
    };
    let mut writer = SnapshotWriter::begin(Vec::new(), &header).unwrap();
    for commit in commits {
        writer.commit(commit).unwrap();
    }
    writer.finish().unwrap()
}

#[cfg(test)]
mod tests {
    use ande_membership::test_support::{chain, identity};

    use super::*;
    use crate::snapshot::parts::{LEVEL, MAX_WINDOW_LOG};

    /// Returns all blocks of a file, or the error with the height at which it occurred.
    fn read(bytes: &[u8]) -> Result<Vec<Commit>, (Height, FormatError)> {
        let mut reader = SnapshotReader::open(bytes).map_err(|error| (Height(0), error))?;
        let mut commits = Vec::new();
        loop {
            let at = reader.height();
            match reader.next() {
                Ok(Some(commit)) => commits.push(commit),
                Ok(None) => return Ok(commits),
                Err(error) => return Err((at, error)),
            }
        }
    }

    #[test]
    fn a_snapshot_is_read_as_it_was_written() {
        let commits = chain(5);
        let bytes = written(&commits);
        assert_eq!(read(&bytes).unwrap(), commits);
        let reader = SnapshotReader::open(bytes.as_slice()).unwrap();
        assert_eq!(reader.header().identity, identity());
        assert_eq!(reader.header().last, Height(5));
        assert_eq!(reader.header().last_hash, commits[4].block.hash());
    }

    #[test]
    fn no_part_of_a_file_is_a_snapshot_and_no_bit_changes_what_it_says() {
        let commits = chain(3);
        let bytes = written(&commits);
        for length in 0..bytes.len() {
            assert!(read(&bytes[..length]).is_err(), "{length} of {} bytes", bytes.len());
        }
        for index in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[index] ^= 1 << (index % 8);
            // Some bits of a compressed stream mean nothing.
            assert!(read(&changed).map_or(true, |read| read == commits), "byte {index}");
        }
        let after = [&bytes[..], &[0]].concat();
        assert!(matches!(read(&after), Err((Height(4), FormatError::Trailing))));
        let twice = [&bytes[..], &bytes[..]].concat();
        assert!(matches!(read(&twice), Err((Height(4), FormatError::Trailing))));
    }

    /// Compresses arbitrary content, as an attacker could.
    fn forged(parts: &[&[u8]]) -> Vec<u8> {
        zstd::encode_all(parts.concat().as_slice(), LEVEL).unwrap()
    }

    #[test]
    fn lengths_beyond_the_limits_are_refused_unread() {
        let header =
            SnapshotHeader { identity: identity(), last: Height(1), last_hash: B256::ZERO };
        let header = header.to_canonical();
        let length = u32::try_from(header.len()).unwrap().to_be_bytes();
        let long = u32::MAX.to_be_bytes();
        let error = read(&forged(&[&MAGIC, &long])).unwrap_err();
        assert!(matches!(error, (Height(0), FormatError::TooLong { what: "the header", .. })));
        let error = read(&forged(&[&MAGIC, &length, &header, &long])).unwrap_err();
        assert!(matches!(error, (Height(1), FormatError::TooLong { what: "the block", .. })));
        let error = read(&forged(&[&MAGIC, &length, &header, &[0, 0, 0, 1, 9]])).unwrap_err();
        assert!(matches!(error, (Height(1), FormatError::Decode { what: "the block", .. })));
        let error = read(&forged(&[&MAGIC, &length, &header, &[0, 0, 1]])).unwrap_err();
        assert!(matches!(error, (Height(1), FormatError::Truncated)));
    }

    #[test]
    fn other_files_are_no_snapshots() {
        for bytes in [&b""[..], b"{}", b"SQLite format 3\0", &forged(&[b"something else"])] {
            assert!(matches!(read(bytes), Err((Height(0), FormatError::Magic))));
        }
        let mut header =
            SnapshotHeader { identity: identity(), last: Height(1), last_hash: B256::ZERO }
                .to_canonical();
        header[0] += 1;
        let length = u32::try_from(header.len()).unwrap().to_be_bytes();
        let (_, error) = read(&forged(&[&MAGIC, &length, &header])).unwrap_err();
        let FormatError::Decode { source, .. } = error else { panic!("{error}") };
        assert!(source.to_string().contains("unknown version 2"), "{source}");
    }

    #[test]
    fn a_window_that_takes_too_much_memory_is_refused() {
        let mut encoder = zstd::Encoder::new(Vec::new(), LEVEL).unwrap();
        encoder.window_log(MAX_WINDOW_LOG + 1).unwrap();
        encoder.write_all(&MAGIC).unwrap();
        encoder.write_all(&vec![0; 1 << 20]).unwrap();
        assert!(read(&encoder.finish().unwrap()).is_err());
    }
}
