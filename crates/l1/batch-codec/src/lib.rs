//! The batch format: encodes blocks for posting to L1, and decodes and verifies them.
//!
//! A batch is a run of consecutive blocks of one epoch, with the certificate of the last block. The
//! parent hashes make that certificate cover all of the blocks. The first byte of the data names
//! one of two formats:
//!
//! * Format 1 ([`encode`], [`decode`]) holds complete blocks as RLP, compressed with Zstandard.
//! * Format 2 ([`compact`]), used from Prague on, holds only block inputs ([`Outline`]), stored by
//!   column before compression. Readers execute the inputs to get the blocks.
//!
//! [`build`] makes a batch from stored commits within [`BatchLimits`]. [`derive_header`] computes
//! its header from the blocks and the previous batch ([`BatchTip`]). [`verify`] checks a poster's
//! [`Claim`] before a validator signs a checkpoint. [`to_blobs`] and [`from_blobs`] convert between
//! batch data and EIP-4844 blobs.
//!
//! # Invariants
//!
//! * The crate is pure: no I/O, no clock, no randomness and no async code.
//! * Decoders treat their input as untrusted, and bound sizes and counts while reading.
//! * The data omits what a reader can compute, such as heights and parent hashes.
//! * All versions must compute the same size for a format 2 batch, because that size decides where
//!   batches end. A test pins the compressor's output.

mod blob;
mod build;
mod codec;
pub mod compact;
mod content;
mod derive;
mod error;
mod execution;
mod outline;
mod tip;
mod verify;

pub use blob::{
    BLOB_BYTES, BLOB_DATA_BYTES, Blob, MAX_BLOB_DATA_BYTES, MAX_BLOBS, TRANSACTION_BLOBS,
    TRANSACTION_DATA_BYTES, blobs_for, from_blobs, to_blobs,
};
pub use build::{BatchLimits, Built, build, build_on};
pub use codec::{BATCH_FORMAT_VERSION, CODEC_ZSTD, MAX_BODY_BYTES, MAX_DATA_BYTES, decode, encode};
pub use content::BatchContent;
pub use derive::derive_header;
pub use error::{BatchError, BlobError, CodecError, ContentError};
pub use execution::{ExecutionRoots, check_transactions};
pub use outline::Outline;
pub use tip::BatchTip;
pub use verify::{Claim, verify};
