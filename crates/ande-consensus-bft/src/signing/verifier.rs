//! Checks what other validators signed.

use std::{collections::HashMap, sync::Arc};

use alloy_primitives::{Address as ChainAddress, B256};
use ande_primitives::{Domain, MAX_COMMITTEE, Signature};
use async_trait::async_trait;
use bytes::Bytes;
use malachitebft_core_types::{SigningScheme as _, ValidatorProof, VoteExtensionScope};
use malachitebft_signing::{Error, VerificationResult, Verifier};
use parking_lot::Mutex;

use super::{PEER_TAG, PROPOSAL_TAG, binding_message, chain_proposal, chain_vote};
use crate::{
    context::{Address, Ctx, Proposal, Vote},
    height_sets::HeightSets,
    scheme::{EngineSignature, Secp256k1},
};

/// Votes whose signatures are remembered: those of some rounds of the largest set.
const REMEMBERED: usize = 16 * MAX_COMMITTEE;

/// Verifies by recovery: the recovered address must be the claimed one. Everything of a height
/// that was not started is invalid.
#[derive(Clone)]
pub(crate) struct EngineVerifier {
    domain: Domain,
    height_sets: HeightSets,
    /// By digest and signer. The engine checks each precommit again when it decides, and when it ends the height.
    valid: Arc<Mutex<HashMap<(B256, ChainAddress), Signature>>>,
}

impl EngineVerifier {
    pub(crate) fn new(domain: Domain, height_sets: HeightSets) -> Self {
        Self { domain, height_sets, valid: Arc::default() }
    }

    pub(crate) fn is_vote_by(
        &self,
        vote: &Vote,
        signature: &EngineSignature,
        signer: ChainAddress,
    ) -> bool {
        let (Some(vote), None) = (chain_vote(&self.height_sets, vote), signature.binding) else {
            return false;
        };
        let digest = self.domain.vote_digest(&vote);
        if self.valid.lock().get(&(digest, signer)) == Some(&signature.main) {
            return true;
        }
        if signature.main.recover(digest) != Ok(signer) {
            return false;
        }
        let mut valid = self.valid.lock();
        if valid.len() >= REMEMBERED {
            valid.clear();
        }
        valid.insert((digest, signer), signature.main);
        true
    }

    pub(crate) fn is_proposal_by(
        &self,
        proposal: &Proposal,
        signature: &EngineSignature,
        signer: ChainAddress,
    ) -> bool {
        let (Some(vote), Some(binding)) =
            (chain_proposal(&self.height_sets, proposal), signature.binding)
        else {
            return false;
        };
        let message = binding_message(&vote, proposal.pol_round, proposal.proposer);
        signature.main.recover(self.domain.vote_digest(&vote)) == Ok(signer)
            && binding.recover(self.domain.engine_digest(PROPOSAL_TAG, &message)) == Ok(signer)
    }

    pub(super) fn is_peer_proof(&self, proof: &ValidatorProof<Ctx>) -> bool {
        let digest = self.domain.engine_digest(PEER_TAG, &proof.preimage());
        proof.signature.binding.is_none()
            && Secp256k1::decode_public_key(&proof.public_key)
                .is_ok_and(|address| proof.signature.main.recover(digest) == Ok(address.0))
    }
}

#[async_trait]
impl Verifier<Ctx> for EngineVerifier {
    async fn verify_signed_vote(
        &self,
        vote: &Vote,
        signature: &EngineSignature,
        public_key: &Address,
    ) -> Result<VerificationResult, Error> {
        let valid = vote.signer == *public_key && self.is_vote_by(vote, signature, public_key.0);
        Ok(VerificationResult::from_bool(valid))
    }

    async fn verify_signed_proposal(
        &self,
        proposal: &Proposal,
        signature: &EngineSignature,
        public_key: &Address,
    ) -> Result<VerificationResult, Error> {
        let valid = proposal.proposer == *public_key
            && self.is_proposal_by(proposal, signature, public_key.0);
        Ok(VerificationResult::from_bool(valid))
    }

    // Vote extensions are disabled at every height, so none is valid.
    async fn verify_signed_vote_extension(
        &self,
        _scope: &VoteExtensionScope<Ctx>,
        _extension: &Bytes,
        _signature: &EngineSignature,
        _public_key: &Address,
    ) -> Result<VerificationResult, Error> {
        Ok(VerificationResult::Invalid)
    }

    async fn verify_validator_proof(
        &self,
        proof: &ValidatorProof<Ctx>,
    ) -> Result<VerificationResult, Error> {
        Ok(VerificationResult::from_bool(self.is_peer_proof(proof)))
    }
}
