//! Signs what the engine sends.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use alloy_primitives::B256;
use ande_consensus_api::{ConsensusSigner, SignError, View};
use ande_primitives::{EpochSet, Height, Round, Signature, Vote as ChainVote, VoteKind};
use async_trait::async_trait;
use bytes::Bytes;
use malachitebft_core_types::{
    NilOrVal, Round as EngineRound, SignedMessage, ValidatorProof, VoteExtensionScope,
};
use malachitebft_signing::{Error, Signer};
use tokio::sync::{mpsc, watch};
use tracing::{error, warn};

use super::{EarlierVotes, PEER_TAG, PROPOSAL_TAG, binding_message, chain_proposal, chain_vote};
use crate::{
    context::{BlockHash, Ctx, Proposal, Vote},
    height_sets::HeightSets,
    scheme::EngineSignature,
    signed_part::SignedPart,
    validator_address::Address,
};

/// Signs through the node's signer, which has slashing protection.
///
/// A rejection yields a withheld signature: Malachite verifies its own messages, drops this one,
/// and continues. A failure of the slashing protection file or the key is reported as a fault,
/// which stops the engine.
#[derive(Clone)]
pub(crate) struct EngineSigner {
    signer: Arc<dyn ConsensusSigner>,
    height_sets: HeightSets,
    earlier: EarlierVotes,
    faults: mpsc::UnboundedSender<String>,
    view: watch::Sender<View>,
    /// The last height at which the application has objected to the block of round 0.
    objected_at: Arc<AtomicU64>,
}

impl EngineSigner {
    pub(crate) fn new(
        signer: Arc<dyn ConsensusSigner>,
        height_sets: HeightSets,
        faults: mpsc::UnboundedSender<String>,
    ) -> Self {
        let (earlier, view) = (EarlierVotes::default(), watch::Sender::default());
        Self { signer, height_sets, earlier, faults, view, objected_at: Arc::default() }
    }

    /// Publishes on `view` whether slashing protection rejected the last vote.
    pub(crate) fn reporting(self, view: watch::Sender<View>) -> Self {
        Self { view, ..self }
    }

    /// Makes this signer's votes consistent with those that another node has cast.
    pub(crate) fn honouring(self, earlier: EarlierVotes) -> Self {
        Self { earlier, ..self }
    }

    /// The votes that another node may have cast with this key.
    pub(crate) const fn earlier(&self) -> &EarlierVotes {
        &self.earlier
    }

    /// Whether this node can sign now. A node that has lost its remote signer cannot.
    pub(crate) fn is_active(&self) -> bool {
        self.signer.is_active()
    }

    /// Turns the prevote of round 0 at this height into nil.
    pub(crate) fn object(&self, height: Height) {
        self.objected_at.fetch_max(height.0, Ordering::Relaxed);
    }

    /// Signs the vote that this key may cast in place of `wanted`, and returns its block hash.
    async fn cast(&self, mut wanted: ChainVote, set: &EpochSet) -> (B256, Option<Signature>) {
        let may_object = wanted.kind == VoteKind::Prevote && wanted.round == Round(0);
        let nil = ChainVote { block_hash: B256::ZERO, ..wanted };
        if may_object && self.objected_at.load(Ordering::Relaxed) == wanted.height.0 {
            wanted = nil;
        }
        let vote = ChainVote { block_hash: self.earlier.choose(&wanted, set), ..wanted };
        let signed = self.signer.sign_vote(&vote).await;
        // Only slashing protection remembers an objection across a restart. Abstaining could leave the
        // round without a quorum of votes.
        if may_object && vote != nil && matches!(signed, Err(SignError::Refused { .. })) {
            return (B256::ZERO, self.released(self.signer.sign_vote(&nil).await));
        }
        (vote.block_hash, self.released(signed))
    }

    fn on_error(&self, error: &SignError) {
        match error {
            SignError::Refused { .. } => {
                warn!(%error, "slashing protection rejected a signature, abstaining");
            }
            SignError::Unavailable(_) => warn!(%error, "abstaining"),
            SignError::Guard(_) | SignError::Key(_) => self.fail(error.to_string()),
        }
    }

    /// Stops the engine.
    pub(super) fn fail(&self, error: String) {
        error!(%error, "cannot sign");
        // A closed receiver means that the engine is stopping already.
        let _ = self.faults.send(error);
    }

    /// Reports the outcome of signing a vote or a proposal, and returns the signature if there is one.
    fn released(&self, signed: Result<Signature, SignError>) -> Option<Signature> {
        let rejection = match &signed {
            Err(error @ SignError::Refused { .. }) => Some(error.to_string()),
            _ => None,
        };
        self.view.send_if_modified(|view| {
            std::mem::replace(&mut view.rejected_vote, rejection) != view.rejected_vote
        });
        signed.inspect_err(|error| self.on_error(error)).ok()
    }

    /// Signature over bytes of the engine's own protocol, none on failure.
    async fn sign_engine(&self, tag: &str, message: &[u8]) -> Option<Signature> {
        self.signer.sign_engine(tag, message).await.inspect_err(|error| self.on_error(error)).ok()
    }

    /// Signs a part, ignoring the signature that the part carries. Returns none if signing fails or
    /// the validator set of the part's height is unknown.
    pub(crate) async fn sign_part<P: SignedPart>(&self, part: &P) -> Option<Signature> {
        let era = self.height_sets.get(part.height())?.era;
        self.sign_engine(P::TAG, &part.preimage(era)).await
    }

    /// Signs the proposal of a new block, which reserves the round's slot before the block is sent
    /// to anybody. Returns `None` if slashing protection forbids it or the height has not started.
    pub(crate) async fn propose(
        &self,
        height: Height,
        round: Round,
        block_hash: B256,
    ) -> Option<SignedMessage<Ctx, Proposal>> {
        let proposal = Proposal {
            height: height.into(),
            round: EngineRound::new(round.0),
            value: BlockHash(block_hash),
            pol_round: EngineRound::Nil,
            proposer: Address(self.signer.address()),
        };
        self.sign_proposal(proposal).await.ok().filter(|signed| !signed.signature.is_withheld())
    }

    /// Signs the proof that binds this validator's key to a peer id.
    pub(crate) async fn prove_peer(
        &self,
        peer_id: Vec<u8>,
    ) -> Result<ValidatorProof<Ctx>, SignError> {
        let public_key = self.signer.address().to_vec();
        let message = ValidatorProof::<Ctx>::signing_bytes(&public_key, &peer_id);
        let signature = self.signer.sign_engine(PEER_TAG, &message).await?;
        Ok(ValidatorProof::new(public_key, peer_id, EngineSignature::of_vote(signature)))
    }
}

#[async_trait]
impl Signer<Ctx> for EngineSigner {
    async fn sign_vote(&self, mut vote: Vote) -> Result<SignedMessage<Ctx, Vote>, Error> {
        let set = self.height_sets.get(vote.height.into());
        let signature = match chain_vote(&self.height_sets, &vote).zip(set) {
            Some((wanted, set)) => {
                // Malachite counts and publishes the vote that it gets back.
                let (block_hash, signature) = self.cast(wanted, &set).await;
                vote.value = match block_hash {
                    B256::ZERO => NilOrVal::Nil,
                    hash => NilOrVal::Val(BlockHash(hash)),
                };
                signature
            }
            None => None,
        };
        let signature = signature.map_or_else(EngineSignature::withheld, EngineSignature::of_vote);
        Ok(SignedMessage::new(vote, signature))
    }

    async fn sign_proposal(
        &self,
        proposal: Proposal,
    ) -> Result<SignedMessage<Ctx, Proposal>, Error> {
        let signature = match chain_proposal(&self.height_sets, &proposal) {
            Some(vote) => {
                let message = binding_message(&vote, proposal.pol_round, proposal.proposer);
                match self.released(self.signer.sign_vote(&vote).await) {
                    Some(main) => self
                        .sign_engine(PROPOSAL_TAG, &message)
                        .await
                        .map(|binding| EngineSignature::of_proposal(main, binding)),
                    None => None,
                }
            }
            None => None,
        };
        let signature = signature.unwrap_or_else(EngineSignature::withheld);
        Ok(SignedMessage::new(proposal, signature))
    }

    async fn sign_vote_extension(
        &self,
        _scope: VoteExtensionScope<Ctx>,
        _extension: Bytes,
    ) -> Result<SignedMessage<Ctx, Bytes>, Error> {
        Err(Error::from_source("vote extensions are not used"))
    }

    async fn sign_validator_proof(
        &self,
        _public_key: Vec<u8>,
        peer_id: Vec<u8>,
    ) -> Result<ValidatorProof<Ctx>, Error> {
        self.prove_peer(peer_id).await.map_err(Error::from_source)
    }
}
