//! One byte budget for the request bodies and WebSocket messages of all clients.
//!
//! Only received bytes count, so a declared length holds nothing. Each connection also has a small allowance outside
//! the budget, so ordinary calls are served even while uploads have used the budget up.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::SeqCst},
    },
    time::Duration,
};

use tokio::time::Instant;

use crate::http_server::{address::Usage, budget::SHARES, capacity::Capacity};

/// Request bytes of one connection that do not count towards the budget.
pub(crate) const ALLOWANCE: usize = 16 << 10;
/// Timeout for an upload while its bytes are needed for others.
pub(crate) const UPLOAD_TIMEOUT: Duration = Duration::from_secs(2);

/// The budgets that the request bytes of a client are charged to.
#[derive(Clone, Debug)]
pub(crate) struct Account {
    pub(crate) capacity: Arc<Capacity>,
    /// Used bytes of the connection's allowance.
    pub(crate) allowance: Arc<AtomicUsize>,
    /// None for a trusted proxy that names no client.
    pub(crate) address: Option<Arc<Usage>>,
}

/// The bytes of one request; free again when it is dropped.
#[derive(Debug)]
pub struct Reservation {
    account: Account,
    of_allowance: usize,
    of_budget: usize,
    started: Instant,
}

impl Reservation {
    pub(crate) fn new(account: Account) -> Self {
        Self { account, of_allowance: 0, of_budget: 0, started: Instant::now() }
    }

    /// Grows to at least `bytes`. Returns false, and keeps its size, if there is no capacity for that.
    pub(crate) fn grow_to(&mut self, bytes: usize) -> bool {
        let more = bytes.saturating_sub(self.of_allowance + self.of_budget);
        let Account { capacity, allowance, address } = &self.account;
        if add_within(allowance, more, ALLOWANCE) {
            self.of_allowance += more;
            return true;
        }
        let budget = capacity.limits.request_bytes;
        if !add_within(&capacity.request_bytes, more, budget) {
            return false;
        }
        // The allowance comes on top of the share, so the largest message fits together with its overhead.
        if address.as_ref().is_some_and(|it| !add_within(&it.request_bytes, more, budget / SHARES))
        {
            capacity.request_bytes.fetch_sub(more, SeqCst);
            return false;
        }
        self.of_budget += more;
        true
    }

    /// Whether the upload has held a part of the budget for longer than its timeout.
    pub(crate) fn is_slow(&self) -> bool {
        self.of_budget > 0 && self.started.elapsed() >= UPLOAD_TIMEOUT
    }

    /// Whether to abort an unfinished upload: slow ones may keep only half of the budget.
    pub(crate) fn must_abort(&self) -> bool {
        let capacity = &self.account.capacity;
        self.is_slow() && capacity.request_bytes.load(SeqCst) > capacity.limits.request_bytes / 2
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        let Account { capacity, allowance, address } = &self.account;
        allowance.fetch_sub(self.of_allowance, SeqCst);
        capacity.request_bytes.fetch_sub(self.of_budget, SeqCst);
        if let Some(usage) = address {
            usage.request_bytes.fetch_sub(self.of_budget, SeqCst);
        }
    }
}

fn add_within(sum: &AtomicUsize, more: usize, limit: usize) -> bool {
    sum.try_update(SeqCst, SeqCst, |sum| sum.checked_add(more).filter(|sum| *sum <= limit)).is_ok()
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::http_server::Limits;

    pub(crate) const BODY: usize = 100_000;

    /// A budget of four bodies.
    pub(crate) fn capacity() -> Arc<Capacity> {
        Capacity::shared(Limits { body_bytes: BODY, request_bytes: 0, ..Limits::default() })
    }

    /// A new connection from 192.0.2.`host`.
    pub(crate) fn account(capacity: &Arc<Capacity>, host: u8) -> Account {
        let address = capacity.addresses.usage([192, 0, 2, host].into());
        Account { capacity: capacity.clone(), allowance: Arc::default(), address }
    }

    pub(crate) fn reserve(account: &Account, bytes: usize) -> Option<Reservation> {
        let mut reservation = Reservation::new(account.clone());
        reservation.grow_to(bytes).then_some(reservation)
    }

    #[test]
    fn an_address_gets_a_share_and_all_get_the_budget() {
        let capacity = capacity();
        let held = [1, 1, 2, 3, 4, 5].map(|host| reserve(&account(&capacity, host), BODY));
        assert_eq!(held.each_ref().map(Option::is_some), [true, false, true, true, true, false]);
        drop(held);
        assert_eq!(capacity.request_bytes.load(SeqCst), 0);
        assert!(reserve(&account(&capacity, 1), BODY).is_some());
    }

    #[test]
    fn each_connection_has_an_allowance_when_the_budget_is_used_up() {
        let capacity = capacity();
        let _held = [1, 2, 3, 4].map(|host| reserve(&account(&capacity, host), BODY).unwrap());
        let connection = account(&capacity, 1);
        let first = reserve(&connection, ALLOWANCE).unwrap();
        assert!(reserve(&connection, 1).is_none(), "its streams share it");
        assert!(reserve(&account(&capacity, 1), ALLOWANCE).is_some());
        drop(first);
        assert!(reserve(&connection, ALLOWANCE).is_some());
    }
}
