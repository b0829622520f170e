//! Runs one validator's voting for one block without network, WAL or clock, to benchmark large
//! validator sets in virtual time.

use std::{fmt, sync::Arc};

use alloy_primitives::{Address as ChainAddress, B256};
use ande_consensus_api::{ConsensusSigner, EngineError, StartHeight};
use ande_primitives::EpochSet;
use bytes::Bytes;
use malachitebft_codec::Codec as _;
use malachitebft_core_consensus::{
    ConsensusMsg, Effect, Error, Input, LocallyProposedValue, Params, ProposedValue, Resume,
    SignedConsensusMsg, State, process,
};
use malachitebft_core_types::{
    Round, ThresholdParams, Validity, ValueOrigin, ValuePayload, VoteExtensionPolicy,
};
use malachitebft_metrics::Metrics;
use malachitebft_signing::{Signer as _, VerifierExt as _};
use tokio::sync::mpsc;

use crate::{
    certificate::to_chain,
    codec::Codec,
    context::{Address, BlockHash, Ctx, ValidatorSet},
    height_sets::HeightSets,
    shares::{Coding, Collector, Way},
    signing::{EngineSigner, EngineVerifier},
    wire::{CHUNK_BYTES, ProposalPart},
};

/// The state machine of the engine with its codec and its signatures. No round times out.
pub struct Voter {
    start: StartHeight,
    shares: Collector,
    state: State<Ctx>,
    metrics: Metrics,
    effects: Effects,
}

struct Effects {
    signer: EngineSigner,
    verifier: EngineVerifier,
    set: Arc<EpochSet>,
    published: Vec<Vec<u8>>,
    has_decided: bool,
}

impl fmt::Debug for Voter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Voter").field("height", &self.start.height).finish_non_exhaustive()
    }
}

impl Voter {
    /// Size of the parts in which a block is streamed when it is not sent in shares.
    pub const PART_BYTES: usize = CHUNK_BYTES;

    /// Starts a height.
    ///
    /// # Errors
    /// The state machine fails.
    pub async fn start(
        signer: Arc<dyn ConsensusSigner>,
        start: StartHeight,
    ) -> Result<Self, EngineError> {
        let (sets, height, set) =
            (HeightSets::default(), start.height.into(), ValidatorSet::of(&start));
        sets.insert(start.height, start.set.clone());
        let params = Params {
            address: Address(signer.address()),
            threshold_params: ThresholdParams::default(),
            value_payload: ValuePayload::ProposalAndParts,
            enabled: true,
        };
        let shares = Collector::new(start.clone(), signer.address());
        let effects = Effects {
            verifier: EngineVerifier::new(signer.domain().clone(), sets.clone()),
            signer: EngineSigner::new(signer, sets, mpsc::unbounded_channel().0),
            set: start.set.clone(),
            published: Vec::new(),
            has_decided: false,
        };
        let state = State::new(Ctx, height, set.clone(), params, 1, 1);
        let mut voter = Self { start, shares, state, metrics: Metrics::new(), effects };
        voter
            .process(Input::StartHeight(height, set, false, None, VoteExtensionPolicy::Disabled))
            .await?;
        Ok(voter)
    }

    /// Signs this voter's block. Returns the proposal and each share with its relay. There are no
    /// shares if the block is streamed whole.
    ///
    /// # Errors
    /// Slashing protection has another block for this slot.
    pub async fn propose(
        &self,
        hash: B256,
        block: Bytes,
    ) -> Result<
        (
            Vec<u8>,
            impl Future<Output = Option<impl Iterator<Item = (ChainAddress, Vec<u8>)> + use<>>> + use<>,
        ),
        EngineError,
    > {
        let (start, signer) = (&self.start, self.effects.signer.clone());
        let all = start.set.committee.members().iter().map(|member| member.signer);
        let others: Vec<_> = all.filter(|signer| *signer != self.state.address().0).collect();
        let coding = Coding::begin(start, &others, hash, block);
        let proposal = signer.propose(start.height, ande_primitives::Round(0), hash).await;
        let proposal = proposal.ok_or_else(|| stopped("slashing protection rejected the block"))?;
        let encoded = |(relay, share)| {
            Some((relay, Codec.encode(&ProposalPart::Share(Box::new(share))).ok()?.into()))
        };
        // As in a node, no share waits until the later ones are encoded.
        let shares =
            async move { Some(coding?.sign(&signer).await?.into_iter().filter_map(encoded)) };
        Ok((Codec.encode(&SignedConsensusMsg::Proposal(proposal)).map_err(stopped)?.into(), shares))
    }

    /// Takes the valid block of round 0, built here or received; returns the messages for the
    /// others.
    ///
    /// # Errors
    /// The state machine fails.
    pub async fn take_block(&mut self, hash: B256) -> Result<Vec<Vec<u8>>, EngineError> {
        let (height, round, value) = (self.start.height.into(), Round::new(0), BlockHash(hash));
        let proposer = Address(self.start.proposer(ande_primitives::Round(0)));
        if proposer == *self.state.address() {
            return self
                .process(Input::Propose(LocallyProposedValue::new(height, round, value)))
                .await;
        }
        let value = ProposedValue {
            height,
            round,
            valid_round: Round::Nil,
            proposer,
            value,
            validity: Validity::Valid,
        };
        self.process(Input::ProposedValue(value, ValueOrigin::Consensus)).await
    }

    /// Adds a share, and returns the block's bytes once enough shares have arrived.
    ///
    /// # Errors
    /// The message is not a share of this height's block.
    pub fn take_share(&mut self, message: &[u8]) -> Result<Option<Vec<u8>>, EngineError> {
        let part = Codec.decode(Bytes::copy_from_slice(message)).map_err(stopped)?;
        let ProposalPart::Share(share) = part else {
            return Err(stopped("the message is not a share"));
        };
        let taken =
            self.shares.take(&self.effects.verifier, &share, Way::Published).map_err(stopped)?;
        taken.enough.map(|enough| enough.join()).transpose().map_err(stopped)
    }

    /// Processes a message of another voter, and returns the messages for the others.
    ///
    /// # Errors
    /// The message is malformed, or the state machine fails.
    pub async fn take_message(&mut self, message: &[u8]) -> Result<Vec<Vec<u8>>, EngineError> {
        let input = match Codec.decode(Bytes::copy_from_slice(message)).map_err(stopped)? {
            SignedConsensusMsg::<Ctx>::Vote(vote) => Input::Vote(vote),
            SignedConsensusMsg::Proposal(proposal) => Input::Proposal(proposal),
        };
        self.process(input).await
    }

    /// Whether the block is certified here.
    #[must_use]
    pub const fn has_decided(&self) -> bool {
        self.effects.has_decided
    }

    async fn process(&mut self, input: Input<Ctx>) -> Result<Vec<Vec<u8>>, EngineError> {
        let Self { state, metrics, effects, .. } = self;
        let done: Result<(), Error<Ctx>> = process!(input: input, state: state, metrics: metrics, with: effect => effects.perform(effect).await);
        done.map_err(stopped)?;
        Ok(std::mem::take(&mut effects.published))
    }
}

impl Effects {
    async fn perform(&mut self, effect: Effect<Ctx>) -> Result<Resume<Ctx>, EngineError> {
        let Self { signer, verifier, set, .. } = self;
        Ok(match effect {
            Effect::SignVote(vote, _) => {
                Resume::SignedVote(signer.sign_vote(vote).await.map_err(stopped)?)
            }
            Effect::SignProposal(proposal, _) => {
                Resume::SignedProposal(signer.sign_proposal(proposal).await.map_err(stopped)?)
            }
            Effect::VerifySignature(signed, by, _) => {
                Resume::SignatureValidity(match &signed.message {
                    ConsensusMsg::Vote(vote) => verifier.is_vote_by(vote, &signed.signature, by.0),
                    ConsensusMsg::Proposal(it) => {
                        verifier.is_proposal_by(it, &signed.signature, by.0)
                    }
                })
            }
            Effect::VerifyCommitCertificate(certificate, set, thresholds, _) => {
                Resume::CertificateValidity(
                    verifier.verify_commit_certificate(&Ctx, &certificate, &set, thresholds).await,
                )
            }
            Effect::ExtendVote(..) => Resume::VoteExtension(None),
            Effect::PublishConsensusMsg(message, _) => {
                self.published.push(Codec.encode(&message).map_err(stopped)?.into());
                Resume::Continue
            }
            Effect::Decide(decided, ..) => {
                let certificate = to_chain(&decided, set.era, set.epoch).map_err(stopped)?;
                verifier.check_certificate(&certificate, set).map_err(stopped)?;
                self.has_decided = true;
                Resume::Continue
            }
            _ => Resume::Continue,
        })
    }
}

fn stopped(error: impl fmt::Display) -> EngineError {
    EngineError::Stopped(error.to_string())
}
