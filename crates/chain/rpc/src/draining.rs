//! Whether clients are asked to leave.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering::Relaxed},
};

/// Whether a node is out of the load balancer: for good when it stops, until further notice when an
/// operator wants it so.
#[derive(Clone, Debug, Default)]
pub struct Draining {
    stops: Arc<AtomicBool>,
    asked: Arc<AtomicBool>,
}

impl Draining {
    /// Whether clients should go.
    #[must_use]
    pub fn is_on(&self) -> bool {
        self.is_stopping() || self.asked.load(Relaxed)
    }

    /// Whether the node was told to stop.
    #[must_use]
    pub fn is_stopping(&self) -> bool {
        self.stops.load(Relaxed)
    }

    /// The node is about to stop; nothing undoes it.
    pub fn stop(&self) {
        self.stops.store(true, Relaxed);
    }

    /// An operator takes the node out, or gives it back. Returns whether it is out now.
    pub(crate) fn ask(&self, out: bool) -> bool {
        self.asked.store(out, Relaxed);
        self.is_on()
    }
}
