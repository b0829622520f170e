//! Stops a read whose result is no longer needed.
//!
//! A read checks for cancellation before each EVM execution. One execution is bounded by its gas,
//! and a precompile cannot be interrupted anyway.

use std::sync::{Arc, Weak};

use super::{EvmReader, ReadError};

/// Cancels the reads of an [`EvmReader::cancellable`] reader when it is dropped.
#[derive(Debug)]
pub struct CancelOnDrop(Arc<()>);

/// The reader's side of a [`CancelOnDrop`]. The default is never cancelled.
#[derive(Clone, Debug, Default)]
pub(crate) struct Cancellation(Option<Weak<()>>);

impl Cancellation {
    pub(crate) fn check(&self) -> Result<(), ReadError> {
        match &self.0 {
            Some(guard) if guard.strong_count() == 0 => Err(ReadError::Cancelled),
            _ => Ok(()),
        }
    }
}

impl EvmReader {
    /// Returns a reader whose calls, estimates, simulations and traces fail with
    /// [`ReadError::Cancelled`] once the guard is dropped.
    #[must_use]
    pub fn cancellable(&self) -> (Self, CancelOnDrop) {
        let guard = CancelOnDrop(Arc::default());
        let cancellation = Cancellation(Some(Arc::downgrade(&guard.0)));
        (Self { chain: self.chain.clone(), cancellation }, guard)
    }
}
