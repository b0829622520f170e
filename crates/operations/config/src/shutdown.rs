//! `[shutdown]`: how the node stops.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// `[shutdown]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawShutdown {
    /// Time between reporting the node as draining to the load balancer and closing its listeners,
    /// in milliseconds.
    pub drain_ms: u64,
}

impl Default for RawShutdown {
    fn default() -> Self {
        Self { drain_ms: 3_000 }
    }
}
