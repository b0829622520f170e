//! Answers wait in memory until their clients take them. Here they are counted, and large ones refused.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering::SeqCst},
};

use axum::body::Bytes;

use crate::http_server::address::Usage;

/// Answers up to this size always have room, so that clients who take nothing cannot stop the others altogether.
const SMALL: usize = 64 << 10;
/// A piece of an answer up to this size always has room: a refusal in its place would be no shorter.
const TINY: usize = 256;
/// So many clients it takes to fill the budget.
pub(crate) const SHARES: usize = 4;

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
        self.room_of(None)
    }

    /// As [`room`](Self::room), within the share of an address.
    pub(crate) fn room_of(&self, address: Option<Arc<Usage>>) -> Room {
        Room { bytes: AtomicUsize::new(0), all: self.clone(), client: None, address }
    }

    pub(crate) fn client(&self, address: Option<Arc<Usage>>) -> Unsent {
        Unsent(Arc::new(Client { queued: self.room_of(address), unfinished: AtomicUsize::new(0) }))
    }

    /// Whether more than half of the budget is in use.
    pub(crate) fn is_tight(&self) -> bool {
        self.bytes.load(SeqCst) > self.most / 2
    }

    /// Bytes in use beyond the budget.
    pub(crate) fn excess(&self) -> usize {
        self.bytes.load(SeqCst).saturating_sub(self.most)
    }
}

/// A part of the budget. It is free again when this is dropped.
#[derive(Debug)]
pub struct Room {
    bytes: AtomicUsize,
    all: AnswerBudget,
    /// To whose share it counts.
    client: Option<Arc<Client>>,
    /// The address to whose share it also counts.
    address: Option<Arc<Usage>>,
}

impl Room {
    /// How large it is.
    pub fn bytes(&self) -> usize {
        self.bytes.load(SeqCst)
    }

    /// Takes so many bytes more, unless it would be large while the others fill the budget, or its client its share.
    pub fn grow(&self, more: usize) -> bool {
        let own = self.bytes();
        let is_free =
            || self.has_capacity(own) && self.client.as_ref().is_none_or(|it| it.has_share(own));
        self.add_if(more <= TINY || own + more <= SMALL || is_free(), more)
    }

    /// The body of the answer that was made here, which counts until it is dropped. None when it is much larger than
    /// its pieces were, and there is no room for that.
    #[must_use]
    pub fn hold(self: Arc<Self>, body: Bytes) -> Option<Bytes> {
        let more = body.len().saturating_sub(self.bytes());
        let has_room = self.add_if(more <= SMALL, more) || self.grow(more);
        has_room.then(|| Bytes::from_owner(Held(body, self)))
    }

    /// Gives so many bytes back, or all that it has.
    pub fn free(&self, bytes: usize) {
        let freed = self.bytes.update(SeqCst, SeqCst, |own| own.saturating_sub(bytes)).min(bytes);
        self.sums().for_each(|sum| _ = sum.fetch_sub(freed, SeqCst));
    }

    /// Whether the budget and the share of the address have capacity left, not counting `own` bytes.
    fn has_capacity(&self, own: usize) -> bool {
        let others = |sum: &AtomicUsize| sum.load(SeqCst).saturating_sub(own);
        let has_share = |address: &Usage| others(&address.response_bytes) <= self.all.most / SHARES;
        others(&self.all.bytes) <= self.all.most && self.address.as_deref().is_none_or(has_share)
    }

    fn add_if(&self, may: bool, more: usize) -> bool {
        if may {
            // In this order a sum is never below its parts.
            self.sums().chain([&self.bytes]).for_each(|sum| _ = sum.fetch_add(more, SeqCst));
        }
        may
    }

    /// Of which it is a part.
    fn sums(&self) -> impl Iterator<Item = &AtomicUsize> {
        let client = self.client.iter().map(|client| &client.unfinished);
        let address = self.address.iter().map(|address| &address.response_bytes);
        client.chain(address).chain([&*self.all.bytes])
    }
}

impl Drop for Room {
    fn drop(&mut self) {
        self.free(usize::MAX);
    }
}

/// Bytes that keep a guard alive until the last slice of them is dropped.
pub(crate) struct Held<G>(pub(crate) Bytes, pub(crate) G);

impl<G> AsRef<[u8]> for Held<G> {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}

#[derive(Debug)]
struct Client {
    queued: Room,
    /// Bytes of the rooms in which its answers are made.
    unfinished: AtomicUsize,
}

impl Client {
    /// Whether some of its share is left, so many unfinished bytes aside.
    fn has_share(&self, aside: usize) -> bool {
        let unfinished = self.unfinished.load(SeqCst).saturating_sub(aside);
        self.queued.bytes() + unfinished <= self.queued.all.most / SHARES
    }
}

/// The answers that wait for one client. They count until its connection has written as many bytes, or ends.
#[derive(Clone, Debug)]
pub struct Unsent(Arc<Client>);

impl Unsent {
    /// Counts an answer of so many bytes, if there is room for it.
    #[must_use]
    pub fn admit(&self, answer: usize) -> Option<Admitted<'_>> {
        let is_free = self.0.has_share(0) && self.0.queued.has_capacity(0);
        let is_in = self.0.queued.add_if(answer <= SMALL || is_free, answer);
        is_in.then(|| Admitted { unsent: self, bytes: answer })
    }

    /// Room for an answer to this client.
    #[must_use]
    pub fn room(&self) -> Room {
        let mut room = self.0.queued.all.room_of(self.0.queued.address.clone());
        room.client = Some(self.0.clone());
        room
    }

    /// Counts an answer of so many bytes that has had its [room](Self::room).
    pub fn queue(&self, answer: usize) {
        self.0.queued.add_if(true, answer);
    }

    pub(crate) fn bytes(&self) -> usize {
        self.0.queued.bytes()
    }

    /// The connection has written so many bytes, of answers or of something else.
    pub(crate) fn written(&self, written: usize) {
        self.0.queued.free(written);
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
    use crate::http_server::address::Addresses;

    const LARGE: usize = SMALL + 1;

    fn queue(client: &Unsent, bytes: usize) -> bool {
        client.admit(bytes).map(Admitted::queued).is_some()
    }

    #[test]
    fn what_is_never_queued_counts_no_longer() {
        let client = AnswerBudget::new(0).client(None);
        let given_up = client.admit(LARGE).unwrap();
        assert!(!queue(&client, LARGE));
        drop(given_up);
        assert!(queue(&client, LARGE));
    }

    #[test]
    fn one_client_gets_a_share_and_more_as_it_takes_its_answers() {
        let budget = AnswerBudget::new(SHARES * LARGE);
        let (greedy, other) = (budget.client(None), budget.client(None));
        assert_eq!([LARGE; 3].map(|bytes| queue(&greedy, bytes)), [true, true, false]);
        assert!(queue(&greedy, SMALL) && queue(&other, LARGE));
        assert_eq!([&greedy, &other].map(|it| it.room().grow(LARGE)), [false, true]);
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
    fn unfinished_answers_count_to_the_share_of_their_client() {
        let budget = AnswerBudget::new(SHARES * LARGE);
        let (greedy, other) = (budget.client(None), budget.client(None));
        let first = greedy.room();
        assert!(first.grow(2 * LARGE) && first.grow(LARGE), "it is not in its own way");
        assert_eq!([&greedy, &other].map(|it| it.room().grow(LARGE)), [false, true]);
        first.free(2 * LARGE);
        assert!(greedy.room().grow(LARGE));
    }

    #[test]
    fn all_connections_of_an_address_have_one_share() {
        let (budget, addresses) = (AnswerBudget::new(SHARES * LARGE), Addresses::new(Vec::new()));
        let usage = |address: &str| addresses.usage(address.parse().unwrap());
        let first = budget.room_of(usage("192.0.2.1"));
        assert!(first.grow(2 * LARGE));
        for (address, has_share) in [("192.0.2.1", false), ("192.0.2.2", true)] {
            assert_eq!(budget.room_of(usage(address)).grow(LARGE), has_share);
            assert_eq!(budget.client(usage(address)).room().grow(LARGE), has_share);
            assert_eq!(queue(&budget.client(usage(address)), LARGE), has_share);
        }
        drop(first);
        assert!(budget.room_of(usage("192.0.2.1")).grow(LARGE));
    }

    #[test]
    fn small_pieces_make_a_large_answer() {
        let budget = AnswerBudget::new(0);
        let (first, second) = (budget.room(), budget.room());
        assert!(first.grow(LARGE) && first.grow(LARGE), "it is not in its own way");
        assert_eq!([SMALL, TINY + 1, TINY].map(|more| second.grow(more)), [true, false, true]);
        drop(first);
        assert!(second.grow(TINY + 1));
    }

    #[test]
    fn a_body_counts_until_its_last_piece_is_gone() {
        let budget = AnswerBudget::new(0);
        let hold = |bytes| Arc::new(budget.room()).hold(vec![1; bytes].into());
        let rest = hold(LARGE).unwrap().split_off(SMALL);
        assert!(hold(LARGE).is_none() && !queue(&budget.client(None), LARGE));
        assert!(hold(SMALL).is_some());
        drop(rest);
        assert_eq!(hold(LARGE).unwrap(), vec![1; LARGE]);
    }
}
