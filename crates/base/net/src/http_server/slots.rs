//! Connection slots.
//!
//! A server cannot tell a validator from a client before it has read a request, so it accepts every connection. A
//! connection beyond the client limits gets an overflow slot, which the newest connection takes from the oldest. A
//! connection that authenticates moves to a slot of its identity, where no limit on clients applies.

use std::sync::{Arc, atomic::Ordering::SeqCst};

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use crate::http_server::{
    Shed,
    address::Usage,
    capacity::Capacity,
    slot_table::{Identity, Kind},
};

/// Reserved connections of one identity: above the requests that a peer may have in flight.
const RESERVED_SLOTS: usize = 64;
/// The last quarter of the client slots is only for addresses with fewer connections than this.
const FEW_CONNECTIONS: usize = 16;

/// The slot of one connection; free again when it is dropped.
#[derive(Debug)]
pub(crate) struct Slot {
    capacity: Arc<Capacity>,
    kind: Mutex<Kind>,
}

impl Slot {
    /// A slot for a new connection. `abort` is cancelled when a newer connection takes it.
    pub(crate) fn take(
        capacity: Arc<Capacity>,
        address: Option<Arc<Usage>>,
        abort: &CancellationToken,
    ) -> Self {
        let (limits, mut slots) = (&capacity.limits, capacity.slots.lock());
        let is_nearly_full = slots.clients >= limits.connections - limits.connections / 4;
        let is_greedy = address.as_deref().is_some_and(|usage| {
            let open = usage.connections.load(SeqCst);
            open >= limits.connections_per_address || (is_nearly_full && open >= FEW_CONNECTIONS)
        });
        let count_eviction = || capacity.count(Shed::Connections);
        let kind = if is_greedy {
            slots.overflow(Shed::AddressConnections, abort, count_eviction)
        } else if slots.clients >= limits.connections {
            slots.overflow(Shed::Connections, abort, count_eviction)
        } else {
            slots.clients += 1;
            if let Some(usage) = &address {
                usage.connections.fetch_add(1, SeqCst);
            }
            Kind::Client(address)
        };
        drop(slots);
        capacity.open.inc();
        Self { capacity, kind: Mutex::new(kind) }
    }

    /// The limit because of which this is an overflow slot.
    pub(crate) fn exceeded_limit(&self) -> Option<Shed> {
        match *self.kind.lock() {
            Kind::Overflow { limit, .. } => Some(limit),
            Kind::Client(_) | Kind::Reserved(_) => None,
        }
    }

    /// Moves to a slot of `identity`, if it has a free one.
    pub(crate) fn reserve(&self, identity: Identity) {
        let mut kind = self.kind.lock();
        if matches!(*kind, Kind::Reserved(_)) {
            return;
        }
        let mut slots = self.capacity.slots.lock();
        let reserved = slots.reserved.entry(identity).or_default();
        if *reserved < RESERVED_SLOTS {
            *reserved += 1;
            slots.release(&std::mem::replace(&mut *kind, Kind::Reserved(identity)));
        }
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.capacity.slots.lock().release(self.kind.get_mut());
        self.capacity.open.dec();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http_server::{Limits, slot_table::OVERFLOW_SLOTS};

    fn capacity(connections: usize, connections_per_address: usize) -> Arc<Capacity> {
        let trusted_proxies = vec!["10.0.0.0/8".parse().unwrap()];
        let limits = Limits::default();
        Capacity::shared(Limits { connections, connections_per_address, trusted_proxies, ..limits })
    }

    fn connect(capacity: &Arc<Capacity>, address: &str) -> (Slot, CancellationToken) {
        let (usage, abort) =
            (capacity.addresses.usage(address.parse().unwrap()), CancellationToken::new());
        (Slot::take(capacity.clone(), usage, &abort), abort)
    }

    /// The slots that an address gets as a client, and the limit that stops it.
    fn fill(capacity: &Arc<Capacity>, address: &str) -> (Vec<Slot>, Shed) {
        let mut slots = Vec::new();
        loop {
            let (slot, _) = connect(capacity, address);
            match slot.exceeded_limit() {
                Some(limit) => return (slots, limit),
                None => slots.push(slot),
            }
        }
    }

    #[test]
    fn an_address_has_a_limit_and_a_trusted_proxy_has_none() {
        let capacity = capacity(200, 140);
        let filled = ["192.0.2.1", "192.0.2.2", "10.0.0.1"].map(|it| fill(&capacity, it));
        assert_eq!(
            filled.each_ref().map(|(slots, limit)| (slots.len(), *limit)),
            [
                (140, Shed::AddressConnections),
                (FEW_CONNECTIONS, Shed::AddressConnections),
                (60 - FEW_CONNECTIONS, Shed::Connections)
            ]
        );
        drop(filled);
        assert_eq!((capacity.open.get(), fill(&capacity, "192.0.2.1").0.len()), (0, 140));
    }

    #[test]
    fn newer_connections_evict_the_oldest_overflow_but_no_authenticated_one() {
        let capacity = capacity(1, 1);
        let [client, validator, oldest, next] = [(); 4].map(|()| connect(&capacity, "192.0.2.1"));
        validator.0.reserve([1; 32]);
        let _flood: Vec<_> = (1..OVERFLOW_SLOTS).map(|_| connect(&capacity, "192.0.2.1")).collect();
        let evicted = [&client, &validator, &oldest, &next].map(|(_, abort)| abort.is_cancelled());
        assert_eq!(evicted, [false, false, true, false]);
        assert_eq!(validator.0.exceeded_limit(), None);
    }

    #[test]
    fn one_identity_cannot_take_the_slots_of_another() {
        let capacity = capacity(0, 0);
        let reserve = |identity| {
            let (slot, _) = connect(&capacity, "192.0.2.1");
            slot.reserve([identity; 32]);
            slot.exceeded_limit().is_none().then_some(slot)
        };
        let mut greedy: Vec<_> = std::iter::from_fn(|| reserve(1)).collect();
        assert_eq!(greedy.len(), RESERVED_SLOTS);
        assert!(reserve(2).is_some());
        greedy.pop();
        assert!(reserve(1).is_some());
    }
}
