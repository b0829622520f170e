//! Controls who may call the `admin_*` methods and read `/status` and `/metrics`.

use alloy_primitives::{B256, keccak256};
use axum::http::{HeaderMap, header};

/// Access to the endpoints for operators.
#[derive(Clone, Copy, Debug, Default)]
pub struct OpsAccess {
    /// Hash of the admin token. The time that comparing hashes takes reveals nothing of the token.
    token_hash: Option<B256>,
    /// Whether the public listeners also serve `/status` and `/metrics`.
    pub(super) public_status: bool,
}

impl OpsAccess {
    /// Without `admin_token`, no client may call the `admin_*` methods.
    #[must_use]
    pub fn new(admin_token: Option<&str>, public_status: bool) -> Self {
        Self { token_hash: admin_token.map(keccak256), public_status }
    }

    /// Returns whether an HTTP request or WebSocket handshake may call the `admin_*` methods.
    pub(super) fn is_admin(&self, headers: &HeaderMap) -> bool {
        self.token_hash.is_some_and(|hash| bearer_token(headers).map(keccak256) == Some(hash))
    }
}

fn bearer_token(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nobody_is_an_admin_without_a_token() {
        let locked = OpsAccess::new(None, false);
        assert!(!locked.is_admin(&HeaderMap::new()));
        for value in ["Bearer ", "Bearer token"] {
            let headers = HeaderMap::from_iter([(header::AUTHORIZATION, value.parse().unwrap())]);
            assert!(!locked.is_admin(&headers));
        }
    }
}
