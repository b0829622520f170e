//! The container format of snapshot files: one zstd stream with the magic bytes, a sequence of
//! parts, and the Keccak-256 hash of both.
//!
//! A part is a four-byte big-endian length followed by that many bytes. The hash detects only
//! accidental damage. The importer detects forgery by verifying each part.

use std::io::{self, BufRead, ErrorKind, Read as _, Write};

use alloy_primitives::{B256, Keccak256};
use ande_primitives::Canonical;

use crate::error::FormatError;

/// First bytes of every zstd stream (RFC 8878).
const FRAME: [u8; 4] = 0xFD2F_B528_u32.to_le_bytes();
/// The zstd compression level. Higher levels take much longer and gain little.
pub(super) const LEVEL: i32 = 3;
/// Maximum zstd window, as a power of two: 8 MiB of memory.
pub(super) const MAX_WINDOW_LOG: u32 = 23;

/// The first bytes inside the stream, which identify the kind of snapshot.
pub(crate) type Magic = [u8; 8];

/// Writes a file.
pub(crate) struct PartWriter<W: Write> {
    out: zstd::Encoder<'static, W>,
    hasher: Keccak256,
}

impl<W: Write> PartWriter<W> {
    /// Begins a file.
    pub(crate) fn begin(out: W, magic: Magic) -> io::Result<Self> {
        let out = zstd::Encoder::new(out, LEVEL)?;
        let mut writer = Self { out, hasher: Keccak256::new() };
        writer.write(&magic)?;
        Ok(writer)
    }

    /// Adds a part.
    pub(crate) fn put(&mut self, bytes: &[u8]) -> io::Result<()> {
        let length = u32::try_from(bytes.len()).map_err(io::Error::other)?;
        self.write(&length.to_be_bytes())?;
        self.write(bytes)
    }

    /// Appends the checksum and returns the underlying writer.
    pub(crate) fn finish(mut self) -> io::Result<W> {
        let hash = self.hasher.finalize();
        self.out.write_all(hash.as_slice())?;
        self.out.finish()
    }

    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.hasher.update(bytes);
        self.out.write_all(bytes)
    }
}

/// Reads an untrusted file, with a size limit for each part.
pub(crate) struct PartReader<R: BufRead> {
    input: zstd::Decoder<'static, R>,
    hasher: Keccak256,
    magic: Magic,
}

impl<R: BufRead> PartReader<R> {
    /// Reads the magic bytes.
    ///
    /// # Errors
    /// The input is not a zstd stream, or is too short.
    pub(crate) fn open(mut input: R) -> Result<Self, FormatError> {
        if !input.fill_buf().map_err(FormatError::Read)?.starts_with(&FRAME) {
            return Err(FormatError::Magic);
        }
        let mut input = zstd::Decoder::with_buffer(input).map_err(FormatError::Read)?;
        input.window_log_max(MAX_WINDOW_LOG).map_err(FormatError::Read)?;
        let mut magic = Magic::default();
        input.read_exact(&mut magic).map_err(cut)?;
        let mut hasher = Keccak256::new();
        hasher.update(magic);
        Ok(Self { input, hasher, magic })
    }

    pub(crate) const fn magic(&self) -> Magic {
        self.magic
    }

    /// Reads and decodes the next part.
    ///
    /// # Errors
    /// The file is damaged. Nothing further can be read.
    pub(crate) fn next<T: Canonical>(&mut self, what: &'static str) -> Result<T, FormatError> {
        let bytes = self.bytes(what, T::MAX_BYTES)?;
        T::from_canonical(&bytes).map_err(|source| FormatError::Decode { what, source })
    }

    /// Reads the next part. Checks its length before allocating memory.
    ///
    /// # Errors
    /// See [`next`](Self::next).
    pub(crate) fn bytes(
        &mut self,
        what: &'static str,
        limit: usize,
    ) -> Result<Vec<u8>, FormatError> {
        let mut length = [0u8; 4];
        self.input.read_exact(&mut length).map_err(cut)?;
        let bytes = u32::from_be_bytes(length) as usize;
        if bytes > limit {
            return Err(FormatError::TooLong { what, bytes, limit });
        }
        let mut body = vec![0u8; bytes];
        self.input.read_exact(&mut body).map_err(cut)?;
        self.hasher.update(length);
        self.hasher.update(&body);
        Ok(body)
    }

    /// Verifies the checksum, and that the file ends after it.
    ///
    /// # Errors
    /// The checksum differs, or more bytes follow.
    pub(crate) fn end(&mut self) -> Result<(), FormatError> {
        let mut hash = B256::ZERO;
        self.input.read_exact(hash.as_mut_slice()).map_err(cut)?;
        if hash != self.hasher.clone().finalize() {
            return Err(FormatError::Checksum);
        }
        match self.input.read(&mut [0u8]) {
            Ok(0) => Ok(()),
            _ => Err(FormatError::Trailing),
        }
    }
}

fn cut(error: io::Error) -> FormatError {
    match error.kind() {
        ErrorKind::UnexpectedEof => FormatError::Truncated,
        _ => FormatError::Read(error),
    }
}
