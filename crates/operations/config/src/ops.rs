//! `[ops]`: metrics and status.

use std::path::PathBuf;

use ande_signing::keys::ADMIN_TOKEN_FILE;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::NodeConfig;

/// `[ops]`
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RawOps {
    /// Listen address for `/metrics`, `/status` and all JSON-RPC namespaces, including `admin`. Do
    /// not expose it to the public.
    pub listen: String,
    /// File with the token that `admin_*` calls must send as `Authorization: Bearer TOKEN`. By
    /// default the node generates `admin.token` in its data directory. `ande` reads the token from
    /// the same file, or from the file that `ANDE_ADMIN_TOKEN_FILE` names.
    pub admin_token_file: Option<PathBuf>,
}

impl Default for RawOps {
    fn default() -> Self {
        Self { listen: "127.0.0.1:9090".into(), admin_token_file: None }
    }
}

impl NodeConfig {
    /// Returns the file in which the node generates its admin token, unless one is configured.
    #[must_use]
    pub fn own_admin_token_file(&self) -> PathBuf {
        self.data_dir.join(ADMIN_TOKEN_FILE)
    }
}
