//! Checks what other validators signed.

use std::{collections::VecDeque, sync::Arc};

use alloy_primitives::{Address as ChainAddress, B256, Signature, map::HashMap};
use ande_cores::on_idle_cores;
use ande_ecdsa::{LANES, Signed, recover_all};
use ande_primitives::{
    Certificate, CertificateError, Domain, EpochSet, MAX_COMMITTEE, Signature as ChainSignature,
    Vote as ChainVote,
};
use async_trait::async_trait;
use bytes::Bytes;
use malachitebft_core_types::{
    SignedMessage, SigningScheme as _, ValidatorProof, VoteExtensionScope,
};
use malachitebft_signing::{Error, VerificationResult, Verifier};
use parking_lot::Mutex;

use super::{PEER_TAG, PROPOSAL_TAG, binding_message, chain_proposal, chain_vote};
use crate::{
    context::{Address, Ctx, Height, Proposal, Vote},
    height_sets::HeightSets,
    scheme::{EngineSignature, Secp256k1},
};

/// Votes whose signatures are remembered: those of some rounds of the largest set.
const REMEMBERED: usize = 16 * MAX_COMMITTEE;
/// Votes that are kept until they are asked for: those of a round of the largest set.
const HEARD: usize = 2 * MAX_COMMITTEE;
/// Votes that are checked together. With more, the engine would wait for some that it does not need.
const AT_ONCE: usize = 32;

/// A signature, and whose it is said to be.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Claim {
    signed: Signed,
    signer: ChainAddress,
}

impl Claim {
    /// None when it is wrong whoever signed it.
    fn of(digest: B256, signature: &ChainSignature, signer: ChainAddress) -> Option<Self> {
        Some(Self { signed: Signed { digest, signature: signature.parts().ok()? }, signer })
    }
}

/// Verifies by recovery: the recovered address must be the claimed one. Everything of a height
/// that was not started is invalid.
#[derive(Clone)]
pub(crate) struct EngineVerifier {
    domain: Domain,
    height_sets: HeightSets,
    /// By digest and signer. A proposal is asked for several times, a precommit again in each certificate.
    valid: Arc<Mutex<HashMap<(B256, ChainAddress), Signature>>>,
    /// Not checked yet, the oldest first.
    heard: Arc<Mutex<VecDeque<SignedMessage<Ctx, Vote>>>>,
    /// The last vote with its digest. In a step of a round nearly all sign the same.
    last: Arc<Mutex<Option<(ChainVote, B256)>>>,
}

impl EngineVerifier {
    pub(crate) fn new(domain: Domain, height_sets: HeightSets) -> Self {
        Self {
            domain,
            height_sets,
            valid: Arc::default(),
            heard: Arc::default(),
            last: Arc::default(),
        }
    }

    /// Notes a vote that the engine will get. It asks for one after the other, and in a list each costs a third.
    pub(crate) fn hear(&self, vote: SignedMessage<Ctx, Vote>) {
        let mut heard = self.heard.lock();
        if heard.len() == HEARD {
            heard.pop_front();
        }
        heard.push_back(vote);
    }

    pub(crate) fn is_vote_by(
        &self,
        vote: &Vote,
        signature: &EngineSignature,
        signer: ChainAddress,
    ) -> bool {
        let Some(asked) = self.claim(vote, signature, signer) else { return false };
        if self.is_known(&asked) {
            return true;
        }
        // The own vote was not heard, and others wait for it.
        let is_heard = self.heard.lock().iter().any(|it| it.signature == *signature);
        let heard = if is_heard { self.take_heard(vote.height) } else { Vec::new() };
        let others = heard.iter().filter_map(|it| self.claim(it, &it.signature, it.signer.0));
        self.check(asked, others)
    }

    fn is_by(&self, digest: B256, signature: &ChainSignature, signer: ChainAddress) -> bool {
        Claim::of(digest, signature, signer)
            .is_some_and(|asked| self.is_known(&asked) || self.check(asked, std::iter::empty()))
    }

    /// Whether a claim is true. Remembers the true ones of it and the others.
    fn check(&self, asked: Claim, others: impl Iterator<Item = Claim>) -> bool {
        let others = others.filter(|other| *other != asked && !self.is_known(other));
        let claims: Vec<Claim> = std::iter::once(asked).chain(others).collect();
        let signed: Vec<Signed> = claims.iter().map(|claim| claim.signed).collect();
        let signers = on_idle_cores(&signed, LANES, recover_all);
        let mut valid = self.valid.lock();
        if valid.len() >= REMEMBERED {
            valid.clear();
        }
        for (Claim { signed, signer }, found) in claims.iter().zip(&signers) {
            if *found == Some(*signer) {
                valid.insert((signed.digest, *signer), signed.signature);
            }
        }
        signers.first() == Some(&Some(asked.signer))
    }

    fn claim(
        &self,
        vote: &Vote,
        signature: &EngineSignature,
        signer: ChainAddress,
    ) -> Option<Claim> {
        let vote = chain_vote(&self.height_sets, vote).filter(|_| signature.binding.is_none())?;
        Claim::of(self.digest(vote), &signature.main, signer)
    }

    fn digest(&self, vote: ChainVote) -> B256 {
        let mut last = self.last.lock();
        last.take_if(|(last, _)| *last != vote);
        last.get_or_insert_with(|| (vote, self.domain.vote_digest(&vote))).1
    }

    fn is_known(&self, Claim { signed, signer }: &Claim) -> bool {
        self.valid.lock().get(&(signed.digest, *signer)) == Some(&signed.signature)
    }

    #[cfg(test)]
    pub(super) fn remembered(&self) -> usize {
        self.valid.lock().len()
    }

    /// The oldest votes of a height. Those of earlier heights are dropped.
    fn take_heard(&self, height: Height) -> Vec<SignedMessage<Ctx, Vote>> {
        let mut taken = Vec::new();
        self.heard.lock().retain(|vote| {
            let is_taken = vote.height == height && taken.len() < AT_ONCE;
            taken.extend(is_taken.then(|| vote.clone()));
            !is_taken && vote.height >= height
        });
        taken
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
        self.is_by(self.domain.vote_digest(&vote), &signature.main, signer)
            && self.is_by(self.domain.engine_digest(PROPOSAL_TAG, &message), &binding, signer)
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
