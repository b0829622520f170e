//! Who serves a WebSocket can end its connection.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
    task::Waker,
};

use futures::task::AtomicWaker;

/// Ends the reading from one connection. What waits for the client is still written.
#[derive(Clone, Debug, Default)]
pub struct Hangup(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    is_wanted: AtomicBool,
    reader: AtomicWaker,
}

impl Hangup {
    /// Has the present read fail, and all later ones.
    pub fn now(&self) {
        self.0.is_wanted.store(true, SeqCst);
        self.0.reader.wake();
    }

    /// If not, the reader is woken when it is.
    pub(crate) fn is_wanted(&self, reader: &Waker) -> bool {
        self.0.reader.register(reader);
        self.0.is_wanted.load(SeqCst)
    }
}
