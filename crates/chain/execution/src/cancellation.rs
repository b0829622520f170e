//! Stops a read whose result is no longer needed.
//!
//! A read checks for cancellation before each EVM execution, and before each key of a proof. One
//! execution is bounded by its gas, and a precompile cannot be interrupted anyway.

use std::sync::{Arc, Weak};

/// Cancels the reads that have its [`Cancellation`] when it is dropped.
#[derive(Debug, Default)]
pub struct CancelOnDrop(Arc<()>);

impl CancelOnDrop {
    pub(crate) fn cancellation(&self) -> Cancellation {
        Cancellation(Some(Arc::downgrade(&self.0)))
    }
}

/// The reader's side of a [`CancelOnDrop`].
#[derive(Clone, Debug)]
pub struct Cancellation(Option<Weak<()>>);

impl Cancellation {
    /// Lets a read run to its end.
    pub const NEVER: Self = Self(None);

    /// Fails with `error` if the read is cancelled.
    pub(crate) fn check<E>(&self, error: E) -> Result<(), E> {
        match &self.0 {
            Some(guard) if guard.strong_count() == 0 => Err(error),
            _ => Ok(()),
        }
    }
}
