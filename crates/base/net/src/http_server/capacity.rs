//! The state that all connections of a server share.

use std::{
    sync::{Arc, atomic::AtomicUsize},
    time::Duration,
};

use ande_util::telemetry::{CounterFamily, Gauge, RejectionLabels};
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use crate::http_server::{
    AnswerBudget, Limits, Shed, address::Addresses, budget::SHARES, slot_table::Slots,
};

/// Concurrent HTTP/2 streams of all connections, beyond one for each connection.
const EXTRA_STREAMS: usize = 1024;
/// Bytes by which small responses, which are never rejected, may exceed the response budget.
pub const SMALL_RESPONSE_BYTES: usize = 64 << 20;
/// Timeout for a client that reads nothing of its responses, whatever the state of the budget.
pub(crate) const STALL_TIMEOUT: Duration = Duration::from_secs(60);
/// Interval at which a waiting upload or response is checked against its deadlines.
pub(crate) const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// The limits of a server, and how much of them is in use.
#[derive(Debug)]
pub(crate) struct Capacity {
    pub(crate) limits: Limits,
    pub(crate) addresses: Addresses,
    pub(crate) slots: Mutex<Slots>,
    pub(crate) extra_streams: Arc<Semaphore>,
    /// Bytes of the request budget that are in use.
    pub(crate) request_bytes: AtomicUsize,
    pub(crate) responses: AnswerBudget,
    pub(crate) open: Gauge,
    shed: CounterFamily<RejectionLabels>,
}

impl Capacity {
    pub(crate) fn new(
        limits: Limits,
        responses: AnswerBudget,
        open: Gauge,
        shed: CounterFamily<RejectionLabels>,
    ) -> Arc<Self> {
        // The share of an address must hold the largest body.
        let request_bytes = limits.request_bytes.max(SHARES * limits.body_bytes);
        Arc::new(Self {
            addresses: Addresses::new(limits.trusted_proxies.clone()),
            limits: Limits { request_bytes, ..limits },
            slots: Mutex::default(),
            extra_streams: Arc::new(Semaphore::new(EXTRA_STREAMS)),
            request_bytes: AtomicUsize::new(0),
            responses,
            open,
            shed,
        })
    }

    pub(crate) fn count(&self, reason: Shed) {
        self.shed.inc(&reason.labels());
    }

    /// Whether to disconnect a client whose responses have `waited` for it, because others need the memory.
    pub(crate) fn must_evict_reader(&self, waited: Duration) -> bool {
        (waited >= self.limits.slow_client && self.responses.is_tight())
            || self.responses.excess() > self.limits.response_bytes + SMALL_RESPONSE_BYTES
    }

    /// With a response budget of 1 MiB and metrics of its own.
    #[cfg(test)]
    pub(crate) fn shared(limits: Limits) -> Arc<Self> {
        let shed = ande_util::telemetry::Metrics::new().rpc_shed.clone();
        Self::new(limits, AnswerBudget::new(1 << 20), Gauge::default(), shed)
    }
}
