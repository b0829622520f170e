//! Leadership transfer: the current proposer voluntarily gives up its turn.

use std::sync::{Arc, Mutex, PoisonError};

use alloy_primitives::Address;

/// A shared slot through which the node asks its engine to transfer leadership.
#[derive(Clone, Debug, Default)]
pub struct Transfer(Arc<Mutex<Option<Successor>>>);

/// The validator that should propose instead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Successor {
    /// The next validator in the schedule.
    Next,
    /// The validator with this address.
    Named(Address),
}

impl Transfer {
    /// Requests a transfer. The request applies to the next height that the engine starts.
    pub fn ask(&self, successor: Successor) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(successor);
    }

    /// Removes and returns the pending request.
    #[must_use]
    pub fn take(&self) -> Option<Successor> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).take()
    }
}
