//! The interface of a data availability (DA) layer: a chain other than L1 that stores batch data.

use alloy_primitives::Bytes;
use ande_primitives::DaPointer;
use async_trait::async_trait;

/// Why data could not be submitted to or read from the DA layer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DataLayerError {
    /// The DA node is unreachable, or its response is malformed.
    #[error("the DA layer does not respond: {0}")]
    Unreachable(String),
    /// The DA node rejected the request.
    #[error("the DA layer rejected the request: {0}")]
    Refused(String),
    /// The data exceeds the DA layer's size limit.
    #[error(
        "the DA layer does not accept {bytes} bytes at once: {reason}; lower batcher.max_data_bytes on all validators"
    )]
    TooLarge {
        /// Bytes of the data.
        bytes: usize,
        /// The DA node's error message.
        reason: String,
    },
    /// The data is not in a block yet, but may still be included.
    #[error("the data is not yet included in a block of the DA layer: {0}")]
    Pending(String),
    /// The data is in this block, which the DA node does not serve yet.
    #[error(
        "the data is in block {0} of the DA layer, but the DA node does not serve that block yet"
    )]
    Unread(u64),
    /// The DA node currently knows no such data at this height.
    #[error("the DA layer has no such data at height {0}")]
    Absent(u64),
    /// The returned data does not match the pointer.
    #[error("the data from the DA layer does not match the pointer: {0}")]
    Wrong(&'static str),
}

/// Stores data by height and commitment. An implementation checks all data that it reads against
/// the commitment.
#[async_trait]
pub trait DataLayer: Send + Sync + core::fmt::Debug + 'static {
    /// Returns the height of the latest block that the DA node serves.
    ///
    /// # Errors
    /// The request fails.
    async fn height(&self) -> Result<u64, DataLayerError>;

    /// Searches the blocks up to `up_to` for data that was submitted when the height was `after`.
    ///
    /// # Errors
    /// The request fails.
    async fn find(
        &self,
        data: &Bytes,
        after: u64,
        up_to: u64,
    ) -> Result<Option<DaPointer>, DataLayerError>;

    /// Submits data while the height is `after`, and returns once the data can be read back.
    ///
    /// # Errors
    /// After an error the data may still be included. Call [`find`](Self::find) before a retry.
    async fn put(&self, data: &Bytes, after: u64) -> Result<DaPointer, DataLayerError>;

    /// Reads the data that a pointer refers to.
    ///
    /// # Errors
    /// The data is missing or does not match the pointer.
    async fn get(&self, pointer: &DaPointer) -> Result<Bytes, DataLayerError>;
}
