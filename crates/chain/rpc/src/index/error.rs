//! Failures of the index, and whether they call for a rebuild.

use std::io;

use ande_execution::ReadError;
use ande_kv::OpenError;
use ande_store::StoreError;
use fjall::LsmError;

#[derive(Debug, thiserror::Error)]
pub(crate) enum IndexError {
    #[error("cannot open the index")]
    Open(#[from] OpenError),
    #[error("cannot read or write the index")]
    Database(#[from] fjall::Error),
    #[error("the index is damaged: {0}")]
    Damaged(&'static str),
    #[error("the node has older receipts than the index covers")]
    Incomplete,
    #[error("cannot remove the directory of the index")]
    Remove(#[source] io::Error),
    #[error("cannot start a thread")]
    Thread(#[source] io::Error),
    #[error("cannot read blocks")]
    Blocks(#[from] StoreError),
    #[error("cannot read receipts")]
    Receipts(#[from] ReadError),
    #[error("the receipts of block {0} do not match its transactions")]
    Mismatch(u64),
}

impl IndexError {
    /// Whether the index has to be deleted and built again. Other failures are retried.
    pub(crate) fn needs_rebuild(&self) -> bool {
        match self {
            Self::Open(OpenError::Database(error)) | Self::Database(error) => is_damage(error),
            Self::Open(OpenError::Journal | OpenError::Lost(_))
            | Self::Damaged(_)
            | Self::Incomplete => true,
            _ => false,
        }
    }
}

/// Whether the files are at fault, rather than a lack of file descriptors, space or permissions.
/// A compaction that meets a corrupt file only poisons the database, so that counts as damage.
fn is_damage(error: &fjall::Error) -> bool {
    match error {
        fjall::Error::Io(error) | fjall::Error::Storage(LsmError::Io(error)) => {
            error.raw_os_error().is_none() || error.kind() == io::ErrorKind::NotFound
        }
        _ => true,
    }
}
