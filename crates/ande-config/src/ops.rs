//! `[ops]`: metrics and status.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// `[ops]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawOps {
    /// Listen address for `/metrics`, `/status` and all JSON-RPC namespaces, including `admin`. Do
    /// not expose it to the public.
    pub listen: String,
}

impl Default for RawOps {
    fn default() -> Self {
        Self { listen: "127.0.0.1:9090".into() }
    }
}
