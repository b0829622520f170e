//! Collects the signatures of the attester committee, which the bridge requires for each record.
//!
//! Each member chooses its own endpoint, so endpoints and responses are untrusted.

use std::{fmt::Write as _, time::Duration};

use alloy::{
    eips::BlockId,
    primitives::{Address, B256, Bytes},
    sol_types::SolCall as _,
};
use ande_contracts::{AndeAttesters, AndeBridge};
use ande_l1::{
    Attestation, AttesterCommittee, BridgeCapabilities, L1Client, L1Error, RootRecord, bounded,
};
use ande_net::http_client::{json_rpc, json_rpc::CallError};
use ande_primitives::Signature;
use futures::{Stream, StreamExt as _, stream::FuturesUnordered};
use url::Url;

/// Timeout for one attester's response.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum size of a response. An attestation has about 600 bytes.
const MAX_RESPONSE_BYTES: usize = 8 << 10;

/// Why an attester's signature is missing.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoSignature {
    /// The attester has not reached the batch.
    #[error("has not settled and executed the batch yet")]
    Late,
    /// The request failed, or the response is invalid.
    #[error("cannot be used: {0}")]
    Failed(String),
    /// The attester reports that the chain breaks a rule, or has signed other roots.
    #[error("disagrees: {0}")]
    Disagrees(String),
}

/// The beginning of the error message of an attester that has detected a forgery.
pub(crate) const ATTESTER_ALARM: &str = "forgery detected";

/// Why no `attest` call can be made.
#[derive(Debug, thiserror::Error)]
pub enum AttestError {
    /// L1 cannot be read.
    #[error(transparent)]
    L1(#[from] L1Error),
    /// Too few members have signed.
    #[error("fewer than {threshold} attesters signed batch {batch_index}{}", list(missing))]
    TooFew {
        /// The requested batch.
        batch_index: u64,
        /// Number of signatures needed.
        threshold: usize,
        /// The members that are known not to sign.
        missing: Vec<(Address, NoSignature)>,
    },
}

fn list(missing: &[(Address, NoSignature)]) -> String {
    missing.iter().fold(String::new(), |mut text, (attester, reason)| {
        let _ = write!(text, "; {attester} {reason}");
        text
    })
}

/// A call of `AndeAttesters.attest`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Attest {
    /// The contract to call.
    pub verifier: Address,
    /// The calldata.
    pub input: Bytes,
}

/// Returns the `attest` call that must precede `batch.record`. Returns `None` if no such call is
/// needed or possible: the claim is already attested, or the bridge has no attester committee.
///
/// # Errors
/// L1 cannot be read, or too few attesters sign.
pub async fn collect_attestations(
    l1: &L1Client,
    bridge: Address,
    batch: &RootRecord,
) -> Result<Option<Attest>, AttestError> {
    let at = BlockId::latest();
    if !BridgeCapabilities::read(l1, bridge, at).await?.has_verifier() {
        return Ok(None);
    }
    let verifier = l1.call(bridge, &AndeBridge::verifierCall {}, at).await?;
    let Some(committee) = AttesterCommittee::read(l1, verifier, at).await? else { return Ok(None) };
    AttesterClient::new(l1.chain_id(), verifier, committee)?.prepare(l1, batch).await
}

/// Requests signatures from the members of one committee.
#[derive(Clone, Debug)]
pub(crate) struct AttesterClient {
    http: reqwest::Client,
    l1_chain_id: u64,
    verifier: Address,
    committee: AttesterCommittee,
}

impl AttesterClient {
    /// Creates a client without sending a request.
    ///
    /// # Errors
    /// [`L1Error::NoClient`].
    pub(crate) fn new(
        l1_chain_id: u64,
        verifier: Address,
        committee: AttesterCommittee,
    ) -> Result<Self, L1Error> {
        let urls: Vec<_> = committee.endpoints.iter().filter_map(|it| http_url(it)).collect();
        let http = ande_net::http_client::within(&urls, REQUEST_TIMEOUT)
            .redirect(reqwest::redirect::Policy::none())
            .build()
            .map_err(|error| L1Error::NoClient(error.to_string()))?;
        Ok(Self { http, l1_chain_id, verifier, committee })
    }

    /// Whether this client was created for that verifier and committee.
    pub(crate) fn is_for(&self, verifier: Address, committee: &AttesterCommittee) -> bool {
        (self.verifier, &self.committee) == (verifier, committee)
    }

    /// Like [`collect`](Self::collect), but returns `None` if the claim is already attested.
    ///
    /// # Errors
    /// L1 cannot be read, or too few attesters sign.
    pub(crate) async fn prepare(
        &self,
        l1: &L1Client,
        batch: &RootRecord,
    ) -> Result<Option<Attest>, AttestError> {
        let accepts = AndeAttesters::acceptsCall { _0: B256::ZERO, claim: batch.claim.to_sol() };
        if l1.call(self.verifier, &accepts, BlockId::latest()).await? {
            return Ok(None);
        }
        self.collect(batch).await.map(Some)
    }

    /// Returns as soon as enough members have signed, or as soon as too few remain.
    ///
    /// # Errors
    /// [`AttestError::TooFew`].
    async fn collect(&self, batch: &RootRecord) -> Result<Attest, AttestError> {
        let AttesterCommittee { keys, threshold, .. } = &self.committee;
        let (mut signatures, mut missing) = (Vec::new(), Vec::new());
        let mut responses = self.request_all(batch);
        while keys.len() - missing.len() >= *threshold
            && let Some((attester, response)) = responses.next().await
        {
            match response {
                Ok(signature) => signatures.push(Bytes::copy_from_slice(signature.as_bytes())),
                Err(reason) => missing.push((attester, reason)),
            }
            if signatures.len() >= *threshold {
                let call = AndeAttesters::attestCall { claim: batch.claim.to_sol(), signatures };
                return Ok(Attest { verifier: self.verifier, input: call.abi_encode().into() });
            }
        }
        Err(AttestError::TooFew { batch_index: batch.batch_index, threshold: *threshold, missing })
    }

    /// Requests all members concurrently, and yields each verified signature as it arrives.
    pub(crate) fn request_all<'a>(
        &'a self,
        batch: &'a RootRecord,
    ) -> impl Stream<Item = (Address, Result<Signature, NoSignature>)> + Unpin + Send + 'a {
        let requests = FuturesUnordered::new();
        for (key, endpoint) in self.committee.keys.iter().zip(&self.committee.endpoints) {
            requests.push(async move { (*key, self.request(*key, endpoint, batch).await) });
        }
        requests
    }

    async fn request(
        &self,
        key: Address,
        endpoint: &str,
        batch: &RootRecord,
    ) -> Result<Signature, NoSignature> {
        let failed = |reason: &str| NoSignature::Failed(bounded(reason));
        let url = http_url(endpoint);
        let url = url.ok_or_else(|| failed("its endpoint is not an http or https URL"))?;
        let (post, params) = (self.http.post(url), [batch.batch_index]);
        let response: Result<Option<Attestation>, _> =
            json_rpc::call(post, "ande_getAttestation", params, MAX_RESPONSE_BYTES).await;
        let Attestation { claim, signature, .. } = match response {
            Err(CallError::Server { message, .. }) if message.starts_with(ATTESTER_ALARM) => {
                return Err(NoSignature::Disagrees(bounded(&message)));
            }
            Err(error) => return Err(failed(&error.to_string())),
            Ok(attestation) => attestation.ok_or(NoSignature::Late)?,
        };
        if signature.recover(claim.digest(self.l1_chain_id, self.verifier)) != Ok(key) {
            return Err(failed("its signature is for another key or verifier"));
        }
        if claim != batch.claim {
            return Err(NoSignature::Disagrees(format!("it signed {claim:?}")));
        }
        Ok(signature)
    }
}

fn http_url(endpoint: &str) -> Option<Url> {
    Url::parse(endpoint).ok().filter(|url| matches!(url.scheme(), "http" | "https"))
}

#[cfg(test)]
mod tests;
