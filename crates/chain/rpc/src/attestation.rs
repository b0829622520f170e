//! The interface through which `ande_getAttestation` reaches the node's attester.

use ande_l1::Attestation;
use futures::future::BoxFuture;

use crate::RpcError;

/// Signs the roots of settled batches.
pub trait AttestationSource: Send + Sync {
    /// Returns `None` if the batch is not settled or not executed yet.
    fn attestation(
        &self,
        batch_index: u64,
    ) -> BoxFuture<'_, Result<Option<Attestation>, Unattested>>;
}

/// Why an attester does not sign a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unattested {
    /// Repeating the request will not help.
    Rejected(String),
    /// The attester cannot check the batch now. Clients do not see the reason, which may name an L1
    /// provider.
    Unavailable(String),
}

impl From<Unattested> for RpcError {
    fn from(reason: Unattested) -> Self {
        match reason {
            Unattested::Rejected(reason) => Self::Failed(reason),
            Unattested::Unavailable(reason) => {
                tracing::debug!(reason, "cannot attest a batch");
                Self::Unavailable("the attester cannot check the batch now; try again".into())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_do_not_learn_the_l1_provider() {
        let error = RpcError::from(Unattested::Unavailable("l1.provider.test is down".into()));
        assert!(!error.to_string().contains("provider"), "{error}");
    }
}
