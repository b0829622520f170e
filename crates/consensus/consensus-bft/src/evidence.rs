//! Evidence of contradictions, from the engine and from late messages.

use std::collections::{BTreeMap, HashMap};

use alloy_primitives::Address;
use ande_consensus_api::{Evidence, SignedVote};
use ande_primitives::{Domain, Height, Round, Vote as ChainVote, VoteKind};
use malachitebft_core_consensus::MisbehaviorEvidence;
use malachitebft_core_types::SignedMessage;

use crate::{
    context::{Ctx, Proposal, Vote},
    height_sets::{HeightSets, KEPT_HEIGHTS},
    scheme::EngineSignature,
    signing::{chain_proposal, chain_vote},
};

/// Slots that are watched for one validator: those of two rounds at each of the kept heights.
const SLOTS_PER_SIGNER: usize = 2 * 3 * (KEPT_HEIGHTS as usize + 1);

fn signed(vote: ChainVote, signature: &EngineSignature) -> SignedVote {
    SignedVote { vote, signature: signature.main }
}

fn signed_vote(height_sets: &HeightSets, message: &SignedMessage<Ctx, Vote>) -> Option<SignedVote> {
    chain_vote(height_sets, &message.message).map(|vote| signed(vote, &message.signature))
}

fn signed_proposal(
    height_sets: &HeightSets,
    message: &SignedMessage<Ctx, Proposal>,
) -> Option<SignedVote> {
    chain_proposal(height_sets, &message.message).map(|vote| signed(vote, &message.signature))
}

/// The engine's evidence in the chain's terms. Pairs that a contract would not take (two
/// proposals of one block with different lock rounds) are left out.
pub(crate) fn from_engine(
    domain: &Domain,
    height_sets: &HeightSets,
    evidence: &MisbehaviorEvidence<Ctx>,
) -> Vec<Evidence> {
    let votes = evidence.votes.iter().flat_map(|(signer, pairs)| {
        pairs
            .iter()
            .map(|(a, b)| (signer.0, signed_vote(height_sets, a), signed_vote(height_sets, b)))
    });
    let proposals = evidence.proposals.iter().flat_map(|(signer, pairs)| {
        pairs.iter().map(|(a, b)| {
            (signer.0, signed_proposal(height_sets, a), signed_proposal(height_sets, b))
        })
    });
    votes
        .chain(proposals)
        .filter_map(|(signer, first, second)| {
            Some(Evidence { signer, first: first?, second: second? })
        })
        .filter(|evidence| evidence.is_proof(domain))
        .collect()
}

/// Ordered by round first, so that a validator that signs votes for unreached rounds evicts only those votes.
type Slot = (Round, Height, VoteKind);

/// Finds equivocations that Malachite does not see because one of the votes arrived after its height was closed.
///
/// The network has verified every vote that is watched here.
#[derive(Debug, Default)]
pub(crate) struct LateVotes {
    /// The first vote of each slot, or none once an equivocation in that slot has been reported.
    signers: HashMap<Address, BTreeMap<Slot, Option<SignedVote>>>,
}

impl LateVotes {
    /// Watches a vote.
    pub(crate) fn vote(
        &mut self,
        domain: &Domain,
        height_sets: &HeightSets,
        message: &SignedMessage<Ctx, Vote>,
    ) -> Option<Evidence> {
        let vote = signed_vote(height_sets, message)?;
        self.watch(domain, height_sets, message.message.signer.0, vote)
    }

    /// Watches a proposal.
    pub(crate) fn proposal(
        &mut self,
        domain: &Domain,
        height_sets: &HeightSets,
        message: &SignedMessage<Ctx, Proposal>,
    ) -> Option<Evidence> {
        let vote = signed_proposal(height_sets, message)?;
        self.watch(domain, height_sets, message.message.proposer.0, vote)
    }

    fn watch(
        &mut self,
        domain: &Domain,
        height_sets: &HeightSets,
        signer: Address,
        new: SignedVote,
    ) -> Option<Evidence> {
        // Only members can be slashed, and only they may fill the map.
        height_sets.get(new.vote.height)?.committee.get(signer)?;
        let slots = self.signers.entry(signer).or_default();
        let slot = (new.vote.round, new.vote.height, new.vote.kind);
        let first = slots.entry(slot).or_insert(Some(new));
        let conflict = first.filter(|first| first.vote != new.vote);
        let evidence = conflict
            .map(|first| Evidence { signer, first, second: new })
            .filter(|evidence| evidence.is_proof(domain));
        if evidence.is_some() {
            *first = None;
        }
        if slots.len() > SLOTS_PER_SIGNER {
            slots.pop_last();
        }
        evidence
    }

    /// Forgets heights too far below a height.
    pub(crate) fn prune(&mut self, current: Height) {
        let oldest = Height(current.0.saturating_sub(KEPT_HEIGHTS));
        self.signers.retain(|_, slots| {
            slots.retain(|(_, height, _), _| *height >= oldest);
            !slots.is_empty()
        });
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use alloy_primitives::B256;
    use malachitebft_core_types::{NilOrVal, Round as EngineRound, VoteType};

    use super::*;
    use crate::{
        context::{BlockHash, Height as EngineHeight},
        test_support::{domain, key, set},
        validator_address::Address as EngineAddress,
    };

    fn height_sets() -> HeightSets {
        let height_sets = HeightSets::default();
        height_sets.insert(Height(7), Arc::new(set()));
        height_sets
    }

    fn vote(index: u8, round: u32, hash: u8) -> SignedMessage<Ctx, Vote> {
        let vote = Vote {
            kind: VoteType::Prevote,
            height: EngineHeight(7),
            round: EngineRound::new(round),
            value: NilOrVal::Val(BlockHash(B256::repeat_byte(hash))),
            signer: EngineAddress(key(index).address()),
        };
        let digest = domain().vote_digest(&chain_vote(&height_sets(), &vote).unwrap());
        let signature = key(index).sign_digest(digest).unwrap();
        SignedMessage::new(vote, EngineSignature::of_vote(signature))
    }

    fn watch(late: &mut LateVotes, vote: &SignedMessage<Ctx, Vote>) -> Option<Evidence> {
        late.vote(&domain(), &height_sets(), vote)
    }

    #[test]
    fn two_votes_of_one_slot_are_proof() {
        let mut late = LateVotes::default();
        assert!(watch(&mut late, &vote(1, 0, 1)).is_none());
        assert!(watch(&mut late, &vote(1, 0, 1)).is_none(), "the same vote again");
        assert!(watch(&mut late, &vote(1, 1, 2)).is_none(), "another round");
        assert!(watch(&mut late, &vote(2, 0, 2)).is_none(), "another validator");
        let evidence = watch(&mut late, &vote(1, 0, 2)).unwrap();
        assert!(evidence.is_proof(&domain()));
        assert_eq!(evidence.signer, key(1).address());
    }

    #[test]
    fn a_slot_is_reported_once() {
        let mut late = LateVotes::default();
        let reports = (1..9).filter_map(|hash| watch(&mut late, &vote(1, 0, hash)));
        assert_eq!(reports.count(), 1);
    }

    #[test]
    fn votes_for_unreached_rounds_hide_no_equivocation() {
        let mut late = LateVotes::default();
        for signer in [1, 2] {
            assert!(watch(&mut late, &vote(signer, 0, 1)).is_none());
        }
        for round in (1..).take(SLOTS_PER_SIGNER + 1) {
            assert!(watch(&mut late, &vote(1, round, 1)).is_none());
        }
        assert_eq!(late.signers[&key(1).address()].len(), SLOTS_PER_SIGNER);
        for signer in [1, 2] {
            assert!(watch(&mut late, &vote(signer, 0, 2)).is_some());
        }
    }

    #[test]
    fn strangers_and_unknown_heights_take_no_room() {
        let mut late = LateVotes::default();
        assert!(watch(&mut late, &vote(9, 0, 1)).is_none());
        let mut far = vote(1, 0, 1);
        far.message.height = EngineHeight(8);
        assert!(watch(&mut late, &far).is_none());
        assert!(late.signers.is_empty());
        assert!(watch(&mut late, &vote(1, 0, 1)).is_none());
        late.prune(Height(7 + KEPT_HEIGHTS));
        assert_eq!(late.signers.len(), 1);
        late.prune(Height(8 + KEPT_HEIGHTS));
        assert!(late.signers.is_empty());
    }

    #[test]
    fn the_engine_s_evidence_becomes_the_chain_s() {
        let mut evidence =
            MisbehaviorEvidence::<Ctx> { proposals: Default::default(), votes: Default::default() };
        let (first, second) = (vote(1, 0, 1), vote(1, 0, 2));
        evidence.votes.add(first.clone(), second.clone());
        let proofs = from_engine(&domain(), &height_sets(), &evidence);
        assert_eq!(proofs.len(), 1);
        assert_eq!(proofs[0].first.signature, first.signature.main);
        assert_eq!(proofs[0].second.signature, second.signature.main);
        assert!(proofs[0].is_proof(&domain()));
    }
}
