//! The hash by which a request names its body.
//!
//! BLAKE3 is faster than SHA-256, above all on processors without instructions for that. v0.1.0
//! knows only SHA-256.

use std::collections::HashSet;

use alloy_primitives::B256;
use ande_primitives::NodeId;
use axum::http::HeaderMap;
use parking_lot::Mutex;

use crate::content_digest;

/// Header in the answers of a node that takes BLAKE3. It is not signed: who forges it can only have
/// a request refused.
pub const HEADER_BLAKE3: &str = "x-ande-blake3";

/// BLAKE3.
#[must_use]
pub fn body_hash(body: &[u8]) -> B256 {
    B256::new(blake3::hash(body).into())
}

/// Whether a request means this body, by either hash.
pub(crate) fn is_hash_of(content: B256, body: &[u8]) -> bool {
    content == body_hash(body) || content == content_digest(body)
}

/// The peers whose latest answer had [`HEADER_BLAKE3`].
#[derive(Debug, Default)]
pub(crate) struct Blake3Peers(Mutex<HashSet<NodeId>>);

impl Blake3Peers {
    pub(crate) fn note(&self, peer: NodeId, answer: &HeaderMap) {
        if answer.contains_key(HEADER_BLAKE3) {
            self.0.lock().insert(peer);
        } else {
            self.0.lock().remove(&peer);
        }
    }

    /// The fastest hash that the peer takes.
    pub(crate) fn hash_for(&self, peer: NodeId, body: &[u8]) -> B256 {
        if self.0.lock().contains(&peer) { body_hash(body) } else { content_digest(body) }
    }
}
