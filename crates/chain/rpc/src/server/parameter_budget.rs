//! Bounds the memory of parsed parameters, which can be a hundred times the size of their JSON text.

use crate::{
    methods::MAX_VALUES,
    reads::{Permit, Quota},
};

/// Upper bound for a parsed object with its first member: one node of a B-tree.
const OBJECT_BYTES: usize = 640;
/// Upper bound for a parsed array with its first element, or for a further element or member.
const VALUE_BYTES: usize = 128;
/// Parameters up to this parsed size never wait.
const SMALL: usize = 16 << 10;

/// Lets calls with large parameters wait for each other.
#[derive(Debug)]
pub(crate) struct ParameterBudget {
    bytes: Quota,
}

impl ParameterBudget {
    pub(crate) fn new(bytes: usize) -> Self {
        Self { bytes: Quota::places(bytes) }
    }

    /// Waits until the parsed form of `text` fits.
    pub(crate) async fn reserve(&self, text: Option<&str>) -> Option<Permit> {
        let text = text?.as_bytes();
        // Parameters with more values are rejected without being parsed.
        let values = memchr::memchr3_iter(b'{', b'[', b',', text).take(MAX_VALUES);
        let bytes: usize =
            values.map(|at| if text[at] == b'{' { OBJECT_BYTES } else { VALUE_BYTES }).sum();
        if bytes <= SMALL {
            return None;
        }
        Some(self.bytes.acquire_many(bytes).await)
    }
}
