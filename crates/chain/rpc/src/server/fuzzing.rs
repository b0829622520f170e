//! Entry points for `ande-fuzz`.

/// The transaction that the fast path for batches reads from a call. None sends the batch to the general path.
#[must_use]
pub fn fast_path_transaction(call: &jsonrpsee::types::Request<'_>) -> Option<axum::body::Bytes> {
    super::transaction_batch::transaction(call)
}
