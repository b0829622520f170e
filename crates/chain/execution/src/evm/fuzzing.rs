//! Entry points for `ande-fuzz`.

use alloy_primitives::Bytes;

use super::record::Record;

/// Decodes the header and receipts that state sync transfers with a state, and encodes them again.
#[must_use]
pub fn reencode_receipts(bytes: &[u8]) -> Option<Bytes> {
    Some(Record::decode(bytes).ok()?.encode())
}
