//! The reason why a part of the chain is late.

use serde::{Deserialize, Serialize};

/// Says why the bridge or the fees make no progress. Unlike a [`Problem`](super::Problem), a delay
/// concerns the whole chain, and does not affect the node's readiness.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delay {
    /// A sentence that names the late step and its cause.
    pub what: String,
    /// The remedy.
    pub remedy: String,
}

impl Delay {
    pub(super) fn new(what: impl Into<String>, remedy: &str) -> Self {
        Self { what: what.into(), remedy: remedy.to_owned() }
    }
}
