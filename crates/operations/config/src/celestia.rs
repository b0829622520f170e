//! `[celestia]`: the keys. [`crate::data_layer`] validates them, because only some builds support
//! Celestia.

use std::path::PathBuf;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// `[celestia]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawCelestia {
    /// JSON-RPC URL of a Celestia node. The ANDE node trusts its responses, so run the Celestia
    /// node yourself.
    pub url: Option<String>,
    /// File with the Celestia node's auth token, read at startup. The token needs read permission,
    /// and write permission if this node posts batches. Omit the key if the Celestia node requires
    /// no token.
    pub token: Option<PathBuf>,
    /// Namespace of the chain's blobs, as 20 hexadecimal digits. It must be the same on all nodes.
    /// By default it is derived from the chain IDs and the contract address.
    pub namespace: Option<String>,
    /// Gas price for blob submissions, in utia. By default the Celestia node estimates the price.
    pub gas_price: Option<f64>,
    /// Timeout for one request to the Celestia node, in milliseconds.
    pub request_timeout_ms: u64,
    /// Timeout for a submitted blob to be included in a Celestia block, in milliseconds.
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
