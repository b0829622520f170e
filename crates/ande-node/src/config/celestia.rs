//! `[celestia]`: the keys. What they say is checked in `crate::data_layer`, as only some programs know
//! Celestia.

use std::path::PathBuf;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// `[celestia]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawCelestia {
    /// JSON-RPC of a Celestia node, one that the operator trusts: its own.
    pub url: Option<String>,
    /// File with the token of that node, which allows reading, and writing on a node that posts;
    /// none for a node that asks for none. It is read at the start.
    pub token: Option<PathBuf>,
    /// Namespace of the chain's blobs, 20 hexadecimal digits; made of chain ids and contract when
    /// absent. Must be equal on all nodes.
    pub namespace: Option<String>,
    /// Price of gas in utia; what the Celestia node estimates when absent.
    pub gas_price: Option<f64>,
    /// Longest wait for one answer, milliseconds.
    pub request_timeout_ms: u64,
    /// Longest wait until what was put is in a block, milliseconds.
    pub submit_timeout_ms: u64,
}

impl Default for RawCelestia {
    fn default() -> Self {
        Self {
            url: None,
            token: None,
            namespace: None,
            gas_price: None,
            request_timeout_ms: 5_000,
            submit_timeout_ms: 60_000,
        }
    }
}
