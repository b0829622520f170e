//! Verifies the signatures of other validators.

use std::sync::Arc;

use alloy_primitives::{Address as ChainAddress, B256, map::HashMap};
use ande_consensus_api::{SeenVotes, SignedVote};
use ande_primitives::{
    Certificate, CertificateError, Domain, EpochSet, MAX_COMMITTEE, Signature, Vote as ChainVote,
};
use async_trait::async_trait;
use bytes::Bytes;
use malachitebft_core_types::{SigningScheme as _, ValidatorProof, VoteExtensionScope};
use malachitebft_signing::{Error, VerificationResult, Verifier};
use parking_lot::Mutex;

use super::{EarlierVotes, PEER_TAG, PROPOSAL_TAG, binding_message, chain_proposal, chain_vote};
use crate::{
    context::{Ctx, Proposal, Vote},
    height_sets::HeightSets,
    platform::{Platform, System},
    scheme::{EngineSignature, Secp256k1},
    signed_part::SignedPart,
    validator_address::Address,
};

/// Capacity of the cache of recovered signers: the votes of several rounds of the largest validator set.
const CACHED_SIGNERS: usize = 16 * MAX_COMMITTEE;

/// Verifies by recovery: the recovered address must be the claimed one. Everything of a height
/// that was not started is invalid.
#[derive(Clone)]
pub(crate) struct EngineVerifier {
    domain: Domain,
    height_sets: HeightSets,
    earlier: EarlierVotes,
    seen: SeenVotes,
    platform: Arc<dyn Platform>,
    /// The network verifies a vote before relaying it. Malachite then asks again, and once more for each certificate.
    recovered: Arc<Mutex<HashMap<(B256, Signature), ChainAddress>>>,
    /// The last vote with its digest. In a step of a round nearly all sign the same.
    last: Arc<Mutex<Option<(ChainVote, B256)>>>,
}

impl EngineVerifier {
    pub(crate) fn new(domain: Domain, height_sets: HeightSets) -> Self {
        Self {
            domain,
            height_sets,
            earlier: EarlierVotes::default(),
            seen: SeenVotes::default(),
            platform: Arc::new(System),
            recovered: Arc::default(),
            last: Arc::default(),
        }
    }

    /// Reports each valid vote to `earlier` and `seen`, before Malachite can act on that vote.
    pub(crate) fn informing(self, earlier: EarlierVotes, seen: SeenVotes) -> Self {
        Self { earlier, seen, ..self }
    }

    /// Recovers signers with `platform`.
    pub(crate) fn on(self, platform: Arc<dyn Platform>) -> Self {
        Self { platform, ..self }
    }

    pub(crate) const fn height_sets(&self) -> &HeightSets {
        &self.height_sets
    }

    pub(crate) fn is_vote_by(
        &self,
        vote: &Vote,
        signature: &EngineSignature,
        signer: ChainAddress,
    ) -> bool {
        let valid = chain_vote(&self.height_sets, vote).filter(|vote| {
            signature.binding.is_none() && self.is_by(self.digest(*vote), &signature.main, signer)
        });
        let Some(vote) = valid else { return false };
        self.earlier.note(&vote, signer);
        self.seen.note(signer, SignedVote { vote, signature: signature.main });
        true
    }

    /// The member of the validator set that has signed a part in the era of the part's height.
    pub(crate) fn part_signer<P: SignedPart>(&self, part: &P) -> Option<ChainAddress> {
        let set = self.height_sets.get(part.height())?;
        let digest = self.domain.engine_digest(P::TAG, &part.preimage(set.era));
        self.recover(digest, part.signature()).filter(|signer| set.committee.get(*signer).is_some())
    }

    fn is_by(&self, digest: B256, signature: &Signature, signer: ChainAddress) -> bool {
        self.recover(digest, signature) == Some(signer)
    }

    fn recover(&self, digest: B256, signature: &Signature) -> Option<ChainAddress> {
        if let Some(signer) = self.recovered.lock().get(&(digest, *signature)) {
            return Some(*signer);
        }
        let signer = self.platform.recover(digest, signature)?;
        let mut recovered = self.recovered.lock();
        if recovered.len() >= CACHED_SIGNERS {
            recovered.clear();
        }
        recovered.insert((digest, *signature), signer);
        Some(signer)
    }

    fn digest(&self, vote: ChainVote) -> B256 {
        let mut last = self.last.lock();
        last.take_if(|(last, _)| *last != vote);
        last.get_or_insert_with(|| (vote, self.domain.vote_digest(&vote))).1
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
        let is_valid = self.is_by(self.domain.vote_digest(&vote), &signature.main, signer)
            && self.is_by(self.domain.engine_digest(PROPOSAL_TAG, &message), &binding, signer);
        if is_valid {
            self.seen.note(signer, SignedVote { vote, signature: signature.main });
        }
        is_valid
    }

    /// As [`Certificate::verify`], without recovering again the signers of votes that were checked.
    pub(crate) fn check_certificate(
        &self,
        certificate: &Certificate,
        set: &EpochSet,
    ) -> Result<u64, CertificateError> {
        certificate.verify_with(&self.domain, set, |digest, it| {
            self.is_by(digest, &it.signature, it.signer)
        })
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
