//! Decodes a gossip message and verifies its signatures.

use ande_consensus_api::StartHeight;
use ande_primitives::{EpochSet, Height, Round};
use bytes::Bytes;
use futures::FutureExt as _;
use malachitebft_codec::Codec as _;
use malachitebft_core_consensus::{LivenessMsg, SignedConsensusMsg};
use malachitebft_core_types::{PolkaCertificate, RoundCertificate, SignedMessage, ThresholdParams};
use malachitebft_engine::util::streaming::{StreamContent, StreamMessage};
use malachitebft_network::Channel;
use malachitebft_signing::VerifierExt as _;

use super::rejection::Rejection;
use crate::{
    codec::Codec,
    context::{Ctx, Proposal, ValidatorSet, Vote},
    shares::Share,
    signed_part::SignedPart,
    signing::EngineVerifier,
    wire::{ProposalPart, StreamKey},
};

/// A message of any gossip topic.
pub(super) enum Message {
    Vote(SignedMessage<Ctx, Vote>),
    Proposal(SignedMessage<Ctx, Proposal>),
    Polka(PolkaCertificate<Ctx>),
    Round(RoundCertificate<Ctx>),
    Part(StreamKey, StreamContent<ProposalPart>),
}

impl Message {
    pub(super) fn decode(channel: Channel, data: Bytes) -> Option<Self> {
        Some(match channel {
            Channel::Consensus => match Codec.decode(data).ok()? {
                SignedConsensusMsg::<Ctx>::Vote(vote) => Self::Vote(vote),
                SignedConsensusMsg::Proposal(proposal) => Self::Proposal(proposal),
            },
            Channel::Liveness => match Codec.decode(data).ok()? {
                LivenessMsg::<Ctx>::Vote(vote) => Self::Vote(vote),
                LivenessMsg::PolkaCertificate(polka) => Self::Polka(polka),
                LivenessMsg::SkipRoundCertificate(round) => Self::Round(round),
            },
            Channel::ProposalParts => {
                let part: StreamMessage<ProposalPart> = Codec.decode(data).ok()?;
                Self::Part(StreamKey::from_bytes(&part.stream_id.to_bytes())?, part.content)
            }
            Channel::Sync => return None,
        })
    }

    pub(super) fn height(&self) -> Height {
        match self {
            Self::Vote(vote) => vote.height.into(),
            Self::Proposal(proposal) => proposal.height.into(),
            Self::Polka(polka) => polka.height.into(),
            Self::Round(round) => round.height.into(),
            Self::Part(key, _) => key.height,
        }
    }

    /// Whether this is a vote or a proposal. Only those can prove an equivocation after their height is decided.
    pub(super) const fn is_ballot(&self) -> bool {
        matches!(self, Self::Vote(_) | Self::Proposal(_))
    }

    /// Whether the message carries bytes of a block.
    pub(super) const fn is_block_data(&self) -> bool {
        matches!(
            self,
            Self::Part(_, StreamContent::Data(ProposalPart::Data(_) | ProposalPart::Share(_)))
        )
    }

    /// Checks that members of `set`, the validator set of the message's height, have signed the message. All messages
    /// except ballots must be of the height of `current`.
    pub(super) fn verify(
        &self,
        verifier: &EngineVerifier,
        set: &EpochSet,
        current: &StartHeight,
    ) -> Result<(), Rejection> {
        let is_member = |signer| set.committee.get(signer).is_some();
        let thresholds = ThresholdParams::default();
        // The futures of the verifier are always ready.
        let is_valid = match self {
            Self::Vote(vote) => {
                is_member(vote.signer.0)
                    && verifier.is_vote_by(vote, &vote.signature, vote.signer.0)
            }
            Self::Proposal(proposal) => {
                let proposer = proposal.proposer.0;
                is_member(proposer)
                    && verifier.is_proposal_by(proposal, &proposal.signature, proposer)
            }
            Self::Polka(polka) => verifier
                .verify_polka_certificate(
                    &Ctx,
                    polka,
                    &ValidatorSet::from_start(current),
                    thresholds,
                )
                .now_or_never()
                .is_some_and(|checked| checked.is_ok()),
            Self::Round(round) => verifier
                .verify_round_certificate(
                    &Ctx,
                    round,
                    &ValidatorSet::from_start(current),
                    thresholds,
                )
                .now_or_never()
                .is_some_and(|checked| checked.is_ok()),
            Self::Part(_, StreamContent::Data(part)) => match part {
                ProposalPart::Init(init) => signer(verifier, current, init).map(|_| true)?,
                ProposalPart::Wake(wake) => signer(verifier, current, wake).map(|_| true)?,
                ProposalPart::Pass(pass) => signer(verifier, current, pass).map(|_| true)?,
                ProposalPart::Share(share) => is_proposers_share(verifier, current, share)?,
                // The envelope shows that a member published these bytes. The block hash is checked after assembly.
                ProposalPart::Data(_) => true,
            },
            Self::Part(_, StreamContent::Fin) => true,
        };
        if is_valid { Ok(()) } else { Err(Rejection::Signature) }
    }
}

fn is_proposers_share(
    verifier: &EngineVerifier,
    current: &StartHeight,
    share: &Share,
) -> Result<bool, Rejection> {
    let signer = signer(verifier, current, &share.manifest)?;
    Ok(signer == current.proposer(Round(0)) && share.is_in_manifest())
}

fn signer(
    verifier: &EngineVerifier,
    current: &StartHeight,
    part: &impl SignedPart,
) -> Result<alloy_primitives::Address, Rejection> {
    if part.height() != current.height {
        return Err(Rejection::Malformed);
    }
    verifier.part_signer(part).ok_or(Rejection::Signature)
}
