//! A model of the validators' network with slow blocks: who publishes sends to all, one after the other.

use std::{cmp::Reverse, collections::BinaryHeap, time::Duration};

/// From one validator to another, and for a byte to leave one: 1 Gbit/s.
pub(super) const DELAY: Duration = Duration::from_millis(50);
pub(super) const PER_BYTE: Duration = Duration::from_nanos(8);

/// What happens to a validator. Messages are named by their numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Happens {
    EngineStepEnds,
    CheckEnds(usize),
    Arrives(usize),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Event {
    pub(super) at: Duration,
    pub(super) to: usize,
    pub(super) happens: Happens,
}

/// What has left one validator.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Uplink {
    free_at: Duration,
    pub(super) bytes: usize,
    pub(super) messages: usize,
}

pub(super) struct Links {
    pub(super) uplinks: Vec<Uplink>,
    under_way: BinaryHeap<Reverse<Event>>,
}

impl Links {
    pub(super) fn of(validators: usize) -> Self {
        Self { uplinks: vec![Uplink::default(); validators], under_way: BinaryHeap::new() }
    }

    pub(super) fn next(&mut self) -> Option<Event> {
        self.under_way.pop().map(|it| it.0)
    }

    pub(super) fn schedule(&mut self, to: usize, at: Duration, happens: Happens) {
        self.under_way.push(Reverse(Event { at, to, happens }));
    }

    /// Sends a message of so many bytes to all others.
    pub(super) fn publish(&mut self, from: usize, at: Duration, message: usize, bytes: usize) {
        let count = self.uplinks.len();
        for to in (1..count).map(|step| (from + step) % count) {
            self.send(from, to, at, message, bytes);
        }
    }

    /// Sends it to one.
    pub(super) fn send(
        &mut self,
        from: usize,
        to: usize,
        at: Duration,
        message: usize,
        bytes: usize,
    ) {
        let uplink = &mut self.uplinks[from];
        uplink.free_at = uplink.free_at.max(at) + PER_BYTE * bytes as u32;
        uplink.bytes += bytes;
        uplink.messages += 1;
        let arrival = uplink.free_at + DELAY;
        self.schedule(to, arrival, Happens::Arrives(message));
    }
}
