//! The policy for the messages of peers, and the state of their rate limits.

use std::{collections::HashMap, time::Instant};

use ande_primitives::Height;
use ande_util::{
    clock::TokenBucket,
    telemetry::{Metrics, RejectionLabels},
};
use libp2p::PeerId;
use tokio::sync::watch;

use super::{
    admission::{Admit, Decision, Envelope, Progress},
    forwarding::Received,
    rates::Rates,
    rejection::Rejection,
    roster::Roster,
};
use crate::backlog::Backlog;

/// The inputs with which the network decides on the messages of peers.
pub struct Policy {
    pub(super) admission: Box<dyn Admit>,
    /// The progress of consensus on this node. A new height releases the messages held for it.
    pub progress: watch::Receiver<Option<Progress>>,
    pub(super) rates: Rates,
    pub(super) metrics: Metrics,
}

impl Policy {
    /// Applies admission control to a gossip message.
    pub fn admit(&mut self, envelope: &Envelope, roster: &Roster, now: Instant) -> Decision {
        self.admission.admit(envelope, roster, self.progress.borrow().as_ref(), now)
    }
}

impl core::fmt::Debug for Policy {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Policy").field("rates", &self.rates).finish_non_exhaustive()
    }
}

/// The limits of one peer outside gossip.
pub(super) struct PeerLimits {
    /// Events of all other protocols. A peer that exceeds this limit is banned.
    pub events: TokenBucket,
    /// Statuses, and requests for statuses. A peer can make others repeat their statuses, so an excess is only dropped.
    pub statuses: TokenBucket,
}

/// The state of admission control.
pub(super) struct Inbound {
    pub policy: Policy,
    /// The height for which the backlog was last released.
    pub height: Option<Height>,
    pub backlog: Backlog<PeerId, (Received, Envelope)>,
    pub relay: TokenBucket,
    pub limits: HashMap<PeerId, PeerLimits>,
}

impl Inbound {
    pub(super) fn new(policy: Policy) -> Self {
        let relay = policy.rates.relay(Instant::now());
        Self { policy, height: None, backlog: Backlog::default(), relay, limits: HashMap::new() }
    }

    pub(super) fn limits(&mut self, peer: PeerId, now: Instant) -> &mut PeerLimits {
        let rates = &self.policy.rates;
        let (events, statuses) = (rates.connection(now), rates.author(now));
        let limits = self.limits.entry(peer).or_insert(PeerLimits { events, statuses });
        limits.events.follow(events);
        limits.statuses.follow(statuses);
        limits
    }

    pub(super) fn count(&self, rejection: Rejection) {
        self.policy.metrics.p2p_rejected.inc(&RejectionLabels::new(rejection.label()));
    }

    /// Whether a status, or a request for statuses, is within the peer's rate limit.
    pub(super) fn allows_status(&mut self, peer: PeerId) -> bool {
        let now = Instant::now();
        let is_allowed = self.limits(peer, now).statuses.take(now);
        if !is_allowed {
            self.count(Rejection::Rate);
        }
        is_allowed
    }
}
