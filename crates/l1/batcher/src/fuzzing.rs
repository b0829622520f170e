//! Entry points for `ande-fuzz`.

use crate::submission::Submission;

/// Decodes the calldata of an L1 transaction that submits a batch, and encodes it again.
#[must_use]
pub fn reencode_submission(calldata: &[u8]) -> Option<Vec<u8>> {
    Submission::decode(calldata).map(Submission::encode)
}
