//! Answers wait in memory until their clients take them. Here they are counted, and large ones refused.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering::SeqCst},
};

use axum::body::Bytes;

/// Answers up to this size always have room, so that clients who take nothing cannot stop the others altogether.
const SMALL: usize = 64 << 10;
/// So many clients it takes to fill the outbox.
const SHARES: usize = 4;

/// The answers that wait for all clients of a server.
#[derive(Clone, Debug)]
pub struct Outbox {
    bytes: Arc<AtomicUsize>,
    most: usize,
}

impl Outbox {
    /// One that is full with more than so many bytes. The answer that fills it may be of any size.
    #[must_use]
    pub fn new(most: usize) -> Self {
        Self { bytes: Arc::default(), most }
    }

    /// The body of an answer, which counts until it is dropped; none when there is no room for it.
    #[must_use]
    pub fn hold(&self, body: Bytes) -> Option<Bytes> {
        if body.len() <= SMALL {
            return Some(body);
        }
        let room = self.room();
        room.grow(body.len()).then(|| Bytes::from_owner(Held { body, _room: room }))
    }

    /// Room for an answer that is made piece by piece.
    #[must_use]
    pub fn room(&self) -> Room {
        Room { bytes: AtomicUsize::new(0), all: self.clone() }
    }

    pub(crate) fn client(&self) -> Unsent {
        Unsent(Arc::new(self.room()))
    }
}

/// A part of the outbox. It is free again when this is dropped.
#[derive(Debug)]
pub struct Room {
    bytes: AtomicUsize,
    all: Outbox,
}

impl Room {
    /// How large it is.
    pub fn bytes(&self) -> usize {
        self.bytes.load(SeqCst)
    }

    /// Takes so many bytes more, unless it would be large and the others fill the outbox.
    pub fn grow(&self, more: usize) -> bool {
        let own = self.bytes();
        let others = self.all.bytes.load(SeqCst).saturating_sub(own);
        self.add_if(own + more <= SMALL || others <= self.all.most, more)
    }

    fn add_if(&self, may: bool, more: usize) -> bool {
        if may {
            // In this order the sum is never below its parts.
            self.all.bytes.fetch_add(more, SeqCst);
            self.bytes.fetch_add(more, SeqCst);
        }
        may
    }
}

impl Drop for Room {
    fn drop(&mut self) {
        self.all.bytes.fetch_sub(*self.bytes.get_mut(), SeqCst);
    }
}

struct Held {
    body: Bytes,
    _room: Room,
}

impl AsRef<[u8]> for Held {
    fn as_ref(&self) -> &[u8] {
        &self.body
    }
}

/// The answers that wait for one client. They count until its connection has written as many bytes, or ends.
#[derive(Clone, Debug)]
pub struct Unsent(Arc<Room>);

impl Unsent {
    /// Counts an answer of so many bytes, if there is room for it.
    #[must_use]
    pub fn admit(&self, answer: usize) -> Option<Admitted<'_>> {
        let all = &self.0.all;
        let is_free = self.bytes() <= all.most / SHARES && all.bytes.load(SeqCst) <= all.most;
        let is_in = self.0.add_if(answer <= SMALL || is_free, answer);
        is_in.then(|| Admitted { unsent: self, bytes: answer })
    }

    pub(crate) fn bytes(&self) -> usize {
        self.0.bytes()
    }

    /// The connection has written so many bytes, of answers or of something else.
    pub(crate) fn written(&self, written: usize) {
        let Room { bytes, all } = &*self.0;
        let before = bytes.update(SeqCst, SeqCst, |bytes| bytes.saturating_sub(written));
        all.bytes.fetch_sub(before.min(written), SeqCst);
    }
}

/// An answer on its way to the connection. Dropped on that way it counts no longer.
#[derive(Debug)]
pub struct Admitted<'a> {
    unsent: &'a Unsent,
    bytes: usize,
}

impl Admitted<'_> {
    /// The connection will write it.
    pub fn queued(mut self) {
        self.bytes = 0;
    }
}

impl Drop for Admitted<'_> {
    fn drop(&mut self) {
        self.unsent.written(self.bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LARGE: usize = SMALL + 1;

    fn queue(client: &Unsent, bytes: usize) -> bool {
        client.admit(bytes).map(Admitted::queued).is_some()
    }

    #[test]
    fn what_is_never_queued_counts_no_longer() {
        let client = Outbox::new(0).client();
        let given_up = client.admit(LARGE).unwrap();
        assert!(!queue(&client, LARGE));
        drop(given_up);
        assert!(queue(&client, LARGE));
    }

    #[test]
    fn one_client_gets_a_share_and_more_as_it_takes_its_answers() {
        let outbox = Outbox::new(SHARES * LARGE);
        let (greedy, other) = (outbox.client(), outbox.client());
        assert_eq!([LARGE; 3].map(|bytes| queue(&greedy, bytes)), [true, true, false]);
        assert!(queue(&greedy, SMALL) && queue(&other, LARGE));
        greedy.written(LARGE);
        assert!(!queue(&greedy, LARGE), "the small answer counts too");
        greedy.written(SMALL);
        assert!(queue(&greedy, LARGE));
        greedy.written(usize::MAX);
        assert_eq!(outbox.bytes.load(SeqCst), LARGE, "what else it writes frees nothing of others");
        drop(other);
        assert_eq!(outbox.bytes.load(SeqCst), 0);
    }

    #[test]
    fn small_pieces_make_a_large_answer() {
        let outbox = Outbox::new(0);
        let (first, second) = (outbox.room(), outbox.room());
        assert!(first.grow(LARGE) && first.grow(LARGE), "it is not in its own way");
        assert_eq!([SMALL, 1].map(|more| second.grow(more)), [true, false]);
        drop(first);
        assert!(second.grow(1));
    }

    #[test]
    fn a_body_counts_until_its_last_piece_is_gone() {
        let outbox = Outbox::new(0);
        let hold = |bytes| outbox.hold(vec![1; bytes].into());
        let rest = hold(LARGE).unwrap().split_off(SMALL);
        assert!(hold(LARGE).is_none() && !queue(&outbox.client(), LARGE));
        assert!(hold(SMALL).is_some());
        drop(rest);
        assert_eq!(hold(LARGE).unwrap(), vec![1; LARGE]);
    }
}
