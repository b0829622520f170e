//! The engine's signer and verifier on top of the guarded signer of the node, and which bytes a
//! signature is over.

mod earlier_votes;
mod logged;
mod replay_filter;
mod signer;
mod verifier;

use alloy_rlp::Encodable as _;
use ande_primitives::{Round as ChainRound, Vote as ChainVote, VoteKind};
use malachitebft_core_types::{Round, VoteType};

pub(crate) use earlier_votes::EarlierVotes;
pub(crate) use logged::LoggedSigner;
pub(crate) use replay_filter::ReplayFilter;
pub(crate) use signer::EngineSigner;
pub(crate) use verifier::EngineVerifier;

use crate::{
    context::{Proposal, Vote, hash_or_zero},
    height_sets::HeightSets,
    validator_address::Address,
    wire::pol_to_wire,
};

/// Tag of a proposal's binding signature under
/// [`Domain::engine_digest`](ande_primitives::Domain::engine_digest).
const PROPOSAL_TAG: &str = "proposal";
/// Tag of the proof that binds a peer id to a validator's key.
const PEER_TAG: &str = "validator-proof";

/// The chain's form of an engine vote; none for a height that was not started or a nil round.
pub(crate) fn chain_vote(height_sets: &HeightSets, vote: &Vote) -> Option<ChainVote> {
    let kind = match vote.kind {
        VoteType::Prevote => VoteKind::Prevote,
        VoteType::Precommit => VoteKind::Precommit,
    };
    let round = ChainRound(vote.round.as_u32()?);
    height_sets.vote(kind, vote.height.into(), round, hash_or_zero(&vote.value))
}

/// The EIP-712 message of a proposal; none for a height that was not started or a nil round.
pub(crate) fn chain_proposal(height_sets: &HeightSets, proposal: &Proposal) -> Option<ChainVote> {
    let round = ChainRound(proposal.round.as_u32()?);
    height_sets.vote(VoteKind::Proposal, proposal.height.into(), round, proposal.value.0)
}

/// All of the engine's proposal, with the era so that it cannot be replayed into another.
fn binding_message(vote: &ChainVote, pol_round: Round, proposer: Address) -> Vec<u8> {
    let mut message = Vec::with_capacity(128);
    vote.encode(&mut message);
    pol_to_wire(pol_round.as_u32().map(ChainRound)).encode(&mut message);
    proposer.0.encode(&mut message);
    message
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use alloy_primitives::B256;
    use ande_consensus_api::conformance::MemorySigner;
    use ande_primitives::{Epoch, EpochSet, Era, Height, ValidatorKey};
    use malachitebft_core_types::{NilOrVal, ValidatorProof};
    use malachitebft_engine::wal::Msg as WalMsg;
    use malachitebft_signing::Signer as _;
    use ractor::{Actor, ActorProcessingErr, ActorRef};
    use tokio::sync::mpsc;

    use super::*;
    use crate::{
        context::{BlockHash, Ctx, Height as EngineHeight},
        scheme::EngineSignature,
        test_support::{domain, key, set},
    };

    fn height_sets() -> HeightSets {
        let height_sets = HeightSets::default();
        height_sets.insert(Height(7), Arc::new(EpochSet { era: Era(3), epoch: Epoch(0), ..set() }));
        height_sets
    }

    fn signer(key: ValidatorKey) -> (EngineSigner, mpsc::UnboundedReceiver<String>) {
        let (faults, reports) = mpsc::unbounded_channel();
        let signer = Arc::new(MemorySigner::new(key, domain()));
        (EngineSigner::new(signer, height_sets(), faults), reports)
    }

    fn vote(kind: VoteType, hash: u8) -> Vote {
        Vote {
            kind,
            height: EngineHeight(7),
            round: Round::new(2),
            value: NilOrVal::Val(BlockHash(B256::repeat_byte(hash))),
            signer: Address(key(0).address()),
        }
    }

    fn proposal(pol_round: Round) -> Proposal {
        Proposal {
            height: EngineHeight(7),
            round: Round::new(2),
            value: BlockHash(B256::repeat_byte(1)),
            pol_round,
            proposer: Address(key(0).address()),
        }
    }

    #[tokio::test]
    async fn votes_are_signed_as_the_contract_reads_them() {
        let (signer, _reports) = signer(key(0));
        for (kind, expected) in
            [(VoteType::Prevote, VoteKind::Prevote), (VoteType::Precommit, VoteKind::Precommit)]
        {
            let signed = signer.sign_vote(vote(kind, 1)).await.unwrap();
            let digest = domain().vote_digest(&ChainVote {
                era: Era(3),
                epoch: Epoch(0),
                height: Height(7),
                round: ChainRound(2),
                kind: expected,
                block_hash: B256::repeat_byte(1),
            });
            assert_eq!(signed.signature.main.recover(digest), Ok(key(0).address()));
            assert!(signed.signature.binding.is_none());
        }
    }

    #[tokio::test]
    async fn a_standby_keeps_the_lock_until_it_has_verified_a_later_polka() {
        let precommit = Vote { round: Round::new(0), ..vote(VoteType::Precommit, 1) };
        let earlier = EarlierVotes::new(vec![chain_vote(&height_sets(), &precommit).unwrap()]);
        let standby = signer(key(0)).0.honouring(earlier.clone());
        let verifier = EngineVerifier::new(domain(), height_sets())
            .informing(earlier, ande_consensus_api::SeenVotes::default());
        let other_block = |round, by| Vote {
            round: Round::new(round),
            signer: Address(key(by).address()),
            ..vote(VoteType::Prevote, 2)
        };
        let signed = standby.sign_vote(other_block(1, 0)).await.unwrap();
        assert_eq!(signed.value, NilOrVal::Nil);
        assert!(verifier.is_vote_by(&signed.message, &signed.signature, key(0).address()));
        for peer in 1..4 {
            let prevote = signer(key(peer)).0.sign_vote(other_block(1, peer)).await.unwrap();
            assert!(verifier.is_vote_by(&prevote.message, &prevote.signature, key(peer).address()));
        }
        assert_eq!(standby.sign_vote(other_block(2, 0)).await.unwrap().message, other_block(2, 0));
    }

    #[tokio::test]
    async fn a_rejected_vote_is_published_until_a_vote_is_signed() {
        let view = tokio::sync::watch::Sender::default();
        let signer = signer(key(0)).0.reporting(view.clone());
        for (kind, hash, is_rejected) in [
            (VoteType::Prevote, 1, false),
            (VoteType::Prevote, 2, true),
            (VoteType::Precommit, 1, false),
        ] {
            signer.sign_vote(vote(kind, hash)).await.unwrap();
            assert_eq!(view.borrow().rejected_vote.is_some(), is_rejected);
        }
    }

    #[tokio::test]
    async fn an_objection_is_repeated_after_a_restart_and_ends_with_its_round() {
        let protected = Arc::new(MemorySigner::new(key(0), domain()));
        let start =
            || EngineSigner::new(protected.clone(), height_sets(), mpsc::unbounded_channel().0);
        let first = Vote { round: Round::ZERO, ..vote(VoteType::Prevote, 1) };
        let signer = start();
        signer.object(Height(7));
        let objection = signer.sign_vote(first.clone()).await.unwrap();
        assert_eq!(objection.value, NilOrVal::Nil);
        assert_eq!(start().sign_vote(first).await.unwrap(), objection);
        let later = signer.sign_vote(vote(VoteType::Prevote, 1)).await.unwrap();
        assert_eq!(later.message, vote(VoteType::Prevote, 1));
    }

    #[tokio::test]
    async fn nil_is_the_zero_hash() {
        let (signer, _reports) = signer(key(0));
        let nil = Vote { value: NilOrVal::Nil, ..vote(VoteType::Prevote, 1) };
        let signed = signer.sign_vote(nil).await.unwrap();
        let expected =
            height_sets().vote(VoteKind::Prevote, Height(7), ChainRound(2), B256::ZERO).unwrap();
        let digest = domain().vote_digest(&expected);
        assert_eq!(signed.signature.main.recover(digest), Ok(key(0).address()));
    }

    #[tokio::test]
    async fn votes_verify_for_their_signer_and_height_only() {
        let (signer, _reports) = signer(key(0));
        let verifier = EngineVerifier::new(domain(), height_sets());
        let signed = signer.sign_vote(vote(VoteType::Prevote, 1)).await.unwrap();
        let valid =
            |vote: &Vote, by: u8| verifier.is_vote_by(vote, &signed.signature, key(by).address());
        let good = vote(VoteType::Prevote, 1);
        assert!(valid(&good, 0));
        assert!(!valid(&good, 1));
        // That the vote is known to be valid says nothing of another signature.
        let other = signer.sign_vote(vote(VoteType::Precommit, 1)).await.unwrap();
        assert!(!verifier.is_vote_by(&good, &other.signature, key(0).address()));
        assert!(!valid(&vote(VoteType::Precommit, 1), 0));
        assert!(!valid(&vote(VoteType::Prevote, 2), 0));
        assert!(!valid(&Vote { round: Round::new(3), ..good.clone() }, 0));
        assert!(!valid(&Vote { round: Round::Nil, ..good.clone() }, 0));
        // A height that was not started fails closed.
        assert!(!valid(&Vote { height: EngineHeight(8), ..good }, 0));
    }

    #[tokio::test]
    async fn nothing_of_a_proposal_can_be_altered() {
        let (signer, _reports) = signer(key(0));
        let verifier = EngineVerifier::new(domain(), height_sets());
        let signed = signer.sign_proposal(proposal(Round::new(1))).await.unwrap();
        let valid = |proposal: &Proposal, signature: &EngineSignature| {
            verifier.is_proposal_by(proposal, signature, key(0).address())
        };
        let good = proposal(Round::new(1));
        assert!(valid(&good, &signed.signature));
        for altered in [
            proposal(Round::Nil),
            proposal(Round::new(0)),
            Proposal { round: Round::new(3), ..good.clone() },
            Proposal { value: BlockHash(B256::repeat_byte(2)), ..good.clone() },
            Proposal { proposer: Address(key(1).address()), ..good.clone() },
        ] {
            assert!(!valid(&altered, &signed.signature), "{altered:?}");
        }
        let main_only = EngineSignature::of_vote(signed.signature.main);
        assert!(!valid(&good, &main_only));
    }

    #[tokio::test]
    async fn a_refusal_withholds_and_reports_nothing() {
        let (signer, mut reports) = signer(key(0));
        let verifier = EngineVerifier::new(domain(), height_sets());
        let first = signer.sign_vote(vote(VoteType::Prevote, 1)).await.unwrap();
        let other = signer.sign_vote(vote(VoteType::Prevote, 2)).await.unwrap();
        assert!(other.signature.is_withheld());
        assert!(!verifier.is_vote_by(&other.message, &other.signature, key(0).address()));
        // The same vote again gives the same bytes.
        let again = signer.sign_vote(vote(VoteType::Prevote, 1)).await.unwrap();
        assert_eq!(again.signature, first.signature);
        assert!(reports.try_recv().is_err());
        // An unknown height is not signed at all.
        let unknown = Vote { height: EngineHeight(9), ..vote(VoteType::Prevote, 1) };
        assert!(signer.sign_vote(unknown).await.unwrap().signature.is_withheld());
    }

    /// A WAL that can or cannot be written, and that reports the height of each entry.
    struct Log(bool, mpsc::UnboundedSender<EngineHeight>);

    #[async_trait::async_trait]
    impl Actor for Log {
        type Msg = WalMsg<Ctx>;
        type State = ();
        type Arguments = ();

        async fn pre_start(
            &self,
            _: ActorRef<Self::Msg>,
            (): (),
        ) -> Result<(), ActorProcessingErr> {
            Ok(())
        }

        async fn handle(
            &self,
            _: ActorRef<Self::Msg>,
            message: Self::Msg,
            (): &mut (),
        ) -> Result<(), ActorProcessingErr> {
            if let WalMsg::Append(height, ..) = &message {
                self.1.send(*height)?;
            }
            let (WalMsg::Flush(reply) | WalMsg::Append(_, _, reply)) = message else {
                return Err("not expected".into());
            };
            let written = self.0.ok_or_else(|| std::io::Error::other("full").into());
            Ok(reply.send(written).map_err(|_| "nobody waits")?)
        }
    }

    #[tokio::test]
    async fn the_guard_gets_a_vote_only_after_the_log_is_on_disk() {
        let (signer, mut reports) = signer(key(0));
        // The guard would refuse the second block if it had seen the first.
        for (is_written, hash) in [(false, 1), (true, 2)] {
            let (entries, _written) = mpsc::unbounded_channel();
            let (log, _) = Actor::spawn(None, Log(is_written, entries), ()).await.unwrap();
            let logged = LoggedSigner::new(signer.clone(), log);
            let signed = logged.sign_vote(vote(VoteType::Prevote, hash)).await.unwrap();
            assert_eq!(signed.signature.is_withheld(), !is_written);
            assert_eq!(reports.try_recv().is_ok(), !is_written);
        }
    }

    /// Malachite writes nothing during a replay, so the next recovery would miss such a vote.
    #[tokio::test]
    async fn a_vote_that_a_replay_may_derive_is_written_to_the_wal() {
        let (entries, mut written) = mpsc::unbounded_channel();
        let (log, _) = Actor::spawn(None, Log(true, entries), ()).await.unwrap();
        let logged = LoggedSigner::new(signer(key(0)).0, log);
        logged.sign_vote(vote(VoteType::Prevote, 1)).await.unwrap();
        assert_eq!(written.try_recv(), Ok(EngineHeight(7)));
    }

    #[tokio::test]
    async fn peer_proofs_bind_key_and_peer() {
        let (signer, _reports) = signer(key(0));
        let verifier = EngineVerifier::new(domain(), height_sets());
        let proof = signer.prove_peer(vec![1, 2, 3]).await.unwrap();
        assert!(verifier.is_peer_proof(&proof));
        let other_peer = ValidatorProof::new(proof.public_key.clone(), vec![1, 2], proof.signature);
        assert!(!verifier.is_peer_proof(&other_peer));
        let other_key =
            ValidatorProof::new(key(1).address().to_vec(), vec![1, 2, 3], proof.signature);
        assert!(!verifier.is_peer_proof(&other_key));
    }
}
