//! `[ops]`: metrics and status.

use std::path::PathBuf;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// `[ops]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawOps {
    /// Listen address for `/metrics`, `/status` and all JSON-RPC namespaces, including `admin`. Do
    /// not expose it to the public.
    pub listen: String,
    /// File with the token that `admin_*` calls must send as `Authorization: Bearer TOKEN`. Without
    /// it, every client of `listen` may call them. `ande` reads the token from this file, or from
    /// the file that `ANDE_ADMIN_TOKEN_FILE` names.
    pub admin_token_file: Option<PathBuf>,
}

impl Default for RawOps {
    fn default() -> Self {
        Self { listen: "127.0.0.1:9090".into(), admin_token_file: None }
    }
}
