//! Answers wait in memory until their clients take them. Here they are counted, and large ones refused.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering::SeqCst},
};

use axum::body::Bytes;

/// Answers up to this size always have room, so that clients who take nothing cannot stop the others altogether.
const SMALL: usize = 64 << 10;
/// A piece of an answer up to this size always has room: a refusal in its place would be no shorter.
const TINY: usize = 256;
/// So many clients it takes to fill the budget.
const SHARES: usize = 4;

/// The answers that wait for all clients of a server.
#[derive(Clone, Debug)]
pub struct AnswerBudget {
    bytes: Arc<AtomicUsize>,
    most: usize,
}

impl AnswerBudget {
    /// One that is full with more than so many bytes. The answer that fills it may be of any size.
    #[must_use]
    pub fn new(most: usize) -> Self {
        Self { bytes: Arc::default(), most }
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

/// A part of the budget. It is free again when this is dropped.
#[derive(Debug)]
pub struct Room {
    bytes: AtomicUsize,
    all: AnswerBudget,
}

impl Room {
    /// How large it is.
    pub fn bytes(&self) -> usize {
        self.bytes.load(SeqCst)
    }

    /// Takes so many bytes more, unless it would be large while the others fill the budget, or its client its share.
    pub fn grow(&self, more: usize, client: Option<&Unsent>) -> bool {
        let own = self.bytes();
        let is_free = || {
            let others = self.all.bytes.load(SeqCst).saturating_sub(own);
            others <= self.all.most && client.is_none_or(Unsent::is_within_share)
        };
        self.add_if(more <= TINY || own + more <= SMALL || is_free(), more)
    }

    /// The body of the answer that was made here, which counts until it is dropped. None when it is much larger than
    /// its pieces were, and there is no room for that.
    #[must_use]
    pub fn hold(self: Arc<Self>, body: Bytes) -> Option<Bytes> {
        if body.len() <= SMALL {
            return Some(body);
        }
        let more = body.len().saturating_sub(self.bytes());
        let has_room = more <= SMALL || self.grow(more, None);
        has_room.then(|| Bytes::from_owner(Held { body, _room: self }))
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
    _room: Arc<Room>,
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
        let is_free = self.is_within_share() && all.bytes.load(SeqCst) <= all.most;
        let is_in = self.0.add_if(answer <= SMALL || is_free, answer);
        is_in.then(|| Admitted { unsent: self, bytes: answer })
    }

    /// Counts an answer of so many bytes that has had its [`Room`].
    pub fn queue(&self, answer: usize) {
        self.0.add_if(true, answer);
    }

    fn is_within_share(&self) -> bool {
        self.bytes() <= self.0.all.most / SHARES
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
        let client = AnswerBudget::new(0).client();
        let given_up = client.admit(LARGE).unwrap();
        assert!(!queue(&client, LARGE));
        drop(given_up);
        assert!(queue(&client, LARGE));
    }

    #[test]
    fn one_client_gets_a_share_and_more_as_it_takes_its_answers() {
        let budget = AnswerBudget::new(SHARES * LARGE);
        let (greedy, other) = (budget.client(), budget.client());
        assert_eq!([LARGE; 3].map(|bytes| queue(&greedy, bytes)), [true, true, false]);
        assert!(queue(&greedy, SMALL) && queue(&other, LARGE));
        assert_eq!([&greedy, &other].map(|it| budget.room().grow(LARGE, Some(it))), [false, true]);
        greedy.written(LARGE);
        assert!(!queue(&greedy, LARGE), "the small answer counts too");
        greedy.written(SMALL);
        assert!(queue(&greedy, LARGE));
        greedy.written(usize::MAX);
        assert_eq!(budget.bytes.load(SeqCst), LARGE, "what else it writes frees nothing of others");
        drop(other);
        assert_eq!(budget.bytes.load(SeqCst), 0);
    }

    #[test]
    fn small_pieces_make_a_large_answer() {
        let budget = AnswerBudget::new(0);
        let (first, second) = (budget.room(), budget.room());
        assert!(first.grow(LARGE, None) && first.grow(LARGE, None), "it is not in its own way");
        assert_eq!(
            [SMALL, TINY + 1, TINY].map(|more| second.grow(more, None)),
            [true, false, true]
        );
        drop(first);
        assert!(second.grow(TINY + 1, None));
    }

    #[test]
    fn a_body_counts_until_its_last_piece_is_gone() {
        let budget = AnswerBudget::new(0);
        let hold = |bytes| Arc::new(budget.room()).hold(vec![1; bytes].into());
        let rest = hold(LARGE).unwrap().split_off(SMALL);
        assert!(hold(LARGE).is_none() && !queue(&budget.client(), LARGE));
        assert!(hold(SMALL).is_some());
        drop(rest);
        assert_eq!(hold(LARGE).unwrap(), vec![1; LARGE]);
    }
}
