//! Bounds the memory of parsed parameters, which can be a hundred times the size of their JSON text.

use tokio::sync::{Semaphore, SemaphorePermit};

use crate::methods::MAX_VALUES;

/// Upper bound for a parsed object with its first member: one node of a B-tree.
const OBJECT_BYTES: usize = 640;
/// Upper bound for a parsed array with its first element, or for a further element or member.
const VALUE_BYTES: usize = 128;
/// Parameters up to this parsed size never wait.
const SMALL: usize = 16 << 10;

/// Lets calls with large parameters wait for each other.
#[derive(Debug)]
pub(crate) struct ParameterBudget {
    bytes: Semaphore,
    total: u32,
}

impl ParameterBudget {
    pub(crate) fn new(bytes: usize) -> Self {
        let total = u32::try_from(bytes).unwrap_or(u32::MAX);
        Self { bytes: Semaphore::new(total as usize), total }
    }

    /// Waits until the parsed form of `text` fits. Parameters larger than the budget take all of it.
    pub(crate) async fn reserve(&self, text: Option<&str>) -> Option<SemaphorePermit<'_>> {
        let text = text?.as_bytes();
        // Parameters with more values are rejected without being parsed.
        let values = memchr::memchr3_iter(b'{', b'[', b',', text).take(MAX_VALUES);
        let bytes: usize =
            values.map(|at| if text[at] == b'{' { OBJECT_BYTES } else { VALUE_BYTES }).sum();
        if bytes <= SMALL {
            return None;
        }
        let bytes = u32::try_from(bytes).unwrap_or(u32::MAX).min(self.total);
        self.bytes.acquire_many(bytes).await.ok()
    }
}
