//! Errors of encoding, decoding and verifying batches.

use alloy_primitives::B256;
use ande_primitives::{BlockError, CertificateError, Epoch, Era, Height, MAX_FORCED_PER_BATCH};

/// Why bytes are not valid batch data.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CodecError {
    /// More data than any batch has.
    #[error("{got} bytes of batch data exceed the limit of {limit}")]
    TooLong {
        /// Bytes received.
        got: usize,
        /// Bytes allowed.
        limit: usize,
    },
    /// Fewer bytes than the two that name format and codec.
    #[error("batch data ends before its codec byte")]
    TooShort,
    /// A format this software does not know.
    #[error("unknown batch format {0}")]
    Version(u8),
    /// A compression this software does not know.
    #[error("unknown batch codec {0}")]
    Codec(u8),
    /// Not exactly one compressed frame of known length.
    #[error("malformed compressed frame: {0}")]
    Frame(&'static str),
    /// More bytes than allowed after decompression.
    #[error("the batch would decompress to {got} bytes, the limit is {limit}")]
    BodyTooLong {
        /// Bytes that the frame announces.
        got: u64,
        /// Bytes allowed.
        limit: usize,
    },
    /// Not canonical RLP of the body.
    #[error("malformed batch body: {0}")]
    Rlp(String),
    /// Malformed format 2 data.
    #[error("malformed batch columns: {0}")]
    Columns(&'static str),
    /// Compression failed, which only lack of memory causes.
    #[error("the batch cannot be compressed")]
    Compression,
}

impl From<alloy_rlp::Error> for CodecError {
    fn from(error: alloy_rlp::Error) -> Self {
        Self::Rlp(error.to_string())
    }
}

/// Blocks and certificate that do not form a batch, whatever the chain says.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ContentError {
    /// No block.
    #[error("a batch needs at least one block")]
    Empty,
    /// More blocks or transactions than a batch may have.
    #[error("{got} {what} exceed the limit of {limit} per batch")]
    TooMany {
        /// Blocks or transactions.
        what: &'static str,
        /// How many.
        got: usize,
        /// How many are allowed.
        limit: usize,
    },
    /// A block that is internally inconsistent.
    #[error("block {height}")]
    Block {
        /// Height of the block.
        height: Height,
        /// The inconsistency.
        #[source]
        source: BlockError,
    },
    /// A block of another chain, era or epoch than the first.
    #[error("block {0} belongs to another chain, era or epoch than the first block of the batch")]
    Mixed(Height),
    /// Heights with a gap.
    #[error("got block {got}, expected block {expected}")]
    NotContiguous {
        /// The expected height.
        expected: Height,
        /// Height found.
        got: Height,
    },
    /// A block that does not extend the one before it.
    #[error("block {height} extends {got}, its predecessor is {expected}")]
    WrongParent {
        /// Height of the block.
        height: Height,
        /// Hash of the block before it.
        expected: B256,
        /// Parent hash in its header.
        got: B256,
    },
    /// A timestamp or a forced index smaller than the one before.
    #[error("{what} of block {height} decreases")]
    GoesBack {
        /// Timestamp or forced index.
        what: &'static str,
        /// Height of the block.
        height: Height,
    },
    /// The certificate is not for the last block.
    #[error("the certificate is not for the last block, {0}")]
    OtherCertificate(Height),
}

/// Why data does not fit into blobs, or blobs do not hold valid data.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BlobError {
    /// No data, or more than the blobs of one batch hold.
    #[error("blobs hold 1 to {limit} bytes of data, got {bytes}")]
    Size {
        /// Bytes of data.
        bytes: usize,
        /// Bytes that fit.
        limit: usize,
    },
    /// Another number of blobs than the data needs.
    #[error("{got} blobs where the data needs {expected}")]
    Count {
        /// Blobs given.
        got: usize,
        /// Blobs needed.
        expected: usize,
    },
    /// Bits are set in a position that never carries data.
    #[error("blob {blob} has an element that carries no data")]
    Element {
        /// Number of the blob, from 0.
        blob: usize,
    },
    /// The padding after the data is not zero.
    #[error("the blobs are not empty after the data")]
    Padding,
}

/// Why a batch cannot be built or is not accepted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BatchError {
    /// The data cannot be decoded.
    #[error(transparent)]
    Codec(#[from] CodecError),
    /// Blocks and certificate do not form a batch.
    #[error(transparent)]
    Content(#[from] ContentError),
    /// The certificate of the last block is invalid.
    #[error(transparent)]
    Certificate(#[from] CertificateError),
    /// Blocks of another chain.
    #[error("blocks of chain {got}, expected chain {expected}")]
    WrongChain {
        /// Chain that signatures are bound to.
        expected: u64,
        /// Chain of the blocks.
        got: u64,
    },
    /// Blocks of another epoch or era than the given set.
    #[error(
        "the block is from era {era} epoch {epoch}, the validator set from era {set_era} epoch {set_epoch}"
    )]
    WrongEpoch {
        /// Era in the header.
        era: Era,
        /// Epoch in the header.
        epoch: Epoch,
        /// Era of the set.
        set_era: Era,
        /// Epoch of the set.
        set_epoch: Epoch,
    },
    /// Transactions that are not those of the execution header.
    #[error("the transactions of block {0} do not match its execution header")]
    Transactions(Height),
    /// An execution header from which no roots can be read.
    #[error("the execution header of block {0} is not an Ethereum header")]
    ExecutionHeader(Height),
    /// More windows with skips than one batch can report.
    #[error("{0} skipped windows do not fit into one batch")]
    TooManySkips(usize),
    /// More forced transactions than a batch takes in.
    #[error("{0} forced transactions exceed the limit of {MAX_FORCED_PER_BATCH} per batch")]
    TooManyForced(u64),
    /// One block alone exceeds the data limit, so no batch can ever hold it.
    #[error("block {height} alone takes {bytes} bytes of batch data, the limit is {limit}")]
    BlockTooLarge {
        /// Height of the block.
        height: Height,
        /// Bytes of a batch with this block only.
        bytes: usize,
        /// Bytes allowed.
        limit: usize,
    },
    /// The claimed header does not match the data.
    #[error("the claimed {field} does not match the batch data")]
    Claim {
        /// Part of the claim that differs.
        field: &'static str,
    },
}
