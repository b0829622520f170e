//! The connection slots of a server that are in use.

use std::{
    collections::{BTreeMap, HashMap},
    sync::{Arc, atomic::Ordering::SeqCst},
};

use tokio_util::sync::CancellationToken;

use crate::http_server::{Shed, address::Usage};

/// A connection must authenticate before this many newer ones have overflowed.
pub(crate) const OVERFLOW_SLOTS: usize = 1024;

/// The identity that a connection has authenticated with.
pub(crate) type Identity = [u8; 32];

/// The slots in use.
#[derive(Debug, Default)]
pub(crate) struct Slots {
    pub(crate) clients: usize,
    /// By order of arrival, with the tokens that evict them.
    overflow: BTreeMap<u64, CancellationToken>,
    arrivals: u64,
    pub(crate) reserved: HashMap<Identity, usize>,
}

#[derive(Debug)]
pub(crate) enum Kind {
    Client(Option<Arc<Usage>>),
    Overflow { arrival: u64, limit: Shed },
    Reserved(Identity),
}

impl Slots {
    pub(crate) fn overflow(
        &mut self,
        limit: Shed,
        abort: &CancellationToken,
        on_eviction: impl FnOnce(),
    ) -> Kind {
        self.arrivals += 1;
        self.overflow.insert(self.arrivals, abort.clone());
        if self.overflow.len() > OVERFLOW_SLOTS
            && let Some((_, oldest)) = self.overflow.pop_first()
        {
            on_eviction();
            oldest.cancel();
        }
        Kind::Overflow { arrival: self.arrivals, limit }
    }

    pub(crate) fn release(&mut self, kind: &Kind) {
        match kind {
            Kind::Client(address) => {
                self.clients -= 1;
                if let Some(usage) = address {
                    usage.connections.fetch_sub(1, SeqCst);
                }
            }
            Kind::Overflow { arrival, .. } => drop(self.overflow.remove(arrival)),
            Kind::Reserved(identity) => match self.reserved.get_mut(identity) {
                Some(count @ 2..) => *count -= 1,
                _ => _ = self.reserved.remove(identity),
            },
        }
    }
}
