//! What one peer, and all peers together, may ask of this node.

use std::time::Duration;

/// Limits of the peer routes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerLimits {
    /// Requests of one peer per second, on average.
    pub requests_per_second: u32,
    /// Requests of one peer at once before the average counts.
    pub burst: u32,
    /// Requests of one peer being answered at the same time.
    pub in_flight_per_peer: usize,
    /// Bytes of the pool for bodies that all peers share, beside a small reserve for each peer. At least one body must fit.
    pub body_bytes: usize,
    /// Time for a body to arrive.
    pub body_timeout: Duration,
    /// Time for the node to answer.
    pub answer_timeout: Duration,
    /// Introductions per second, of anybody.
    pub hellos_per_second: u32,
}

impl Default for PeerLimits {
    fn default() -> Self {
        Self {
            requests_per_second: 500,
            burst: 1000,
            in_flight_per_peer: 32,
            body_bytes: 64 << 20,
            body_timeout: Duration::from_secs(10),
            answer_timeout: Duration::from_secs(30),
            hellos_per_second: 1000,
        }
    }
}
