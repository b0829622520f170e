//! The attester committee on L1, and the signed claim that each member serves.

use alloy::{eips::BlockId, primitives::Address};
use ande_contracts::AndeAttesters;
use ande_primitives::Signature;
use serde::{Deserialize, Serialize};

use crate::{L1Client, L1Error, RootClaim};

/// Maximum size of a committee, as in `AndeAttesters`.
const MAX_ATTESTERS: usize = 32;

/// The members of an `AndeAttesters` contract.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AttesterCommittee {
    /// Addresses of the signing keys.
    pub keys: Vec<Address>,
    /// The JSON-RPC URL of each member.
    pub endpoints: Vec<String>,
    /// Number of signatures that a claim needs.
    pub threshold: usize,
}

impl AttesterCommittee {
    /// Returns `None` if `verifier` is another kind of contract.
    ///
    /// # Errors
    /// L1 cannot be read.
    pub async fn read(
        l1: &L1Client,
        verifier: Address,
        at: BlockId,
    ) -> Result<Option<Self>, L1Error> {
        match l1.call(verifier, &AndeAttesters::committeeCall {}, at).await {
            Ok(it) => Ok((it.keys.len() <= MAX_ATTESTERS).then(|| Self {
                keys: it.keys,
                endpoints: it.endpoints,
                threshold: it.threshold.saturating_to(),
            })),
            Err(L1Error::Reverted(_) | L1Error::NoCode(_) | L1Error::WrongAnswer { .. }) => {
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }
}

/// The result of `ande_getAttestation`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attestation {
    /// The roots from the attester's own execution.
    pub claim: RootClaim,
    /// The contract for which the claim is signed.
    pub verifier: Address,
    /// Address of the attester's key.
    pub attester: Address,
    /// The signature of [`RootClaim::digest`].
    pub signature: Signature,
}
