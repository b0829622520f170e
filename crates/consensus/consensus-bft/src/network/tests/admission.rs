//! The messages that admission control accepts, holds and rejects.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use alloy_primitives::B256;
use ande_consensus_api::{Parent, StartHeight};
use ande_primitives::{Height, MAX_BLOCK_BYTES, Round, VoteKind};
use bytes::Bytes;
use libp2p::PeerId;
use malachitebft_codec::Codec as _;
use malachitebft_core_consensus::{LivenessMsg, SignedConsensusMsg};
use malachitebft_core_types::{
    NilOrVal, PolkaCertificate, PolkaSignature, SignedMessage, VoteType,
};
use malachitebft_engine::util::streaming::{StreamContent, StreamId, StreamMessage};
use malachitebft_network::Channel;

use crate::{
    codec::Codec,
    context::{BlockHash, Ctx, Vote},
    height_sets::HeightSets,
    network::{
        admission::{
            Admission, Admit as _,
            Decision::{self, Accept, Hold, Reject},
            Envelope, Progress,
        },
        rates::Rates,
        rejection::Rejection,
        roster::Roster,
    },
    scheme::EngineSignature,
    signing::EngineVerifier,
    test_support::{domain, key, set},
    validator_address::Address,
    wire::{CHUNK_BYTES, ProposalPart, StreamKey},
};

const HASH: B256 = B256::repeat_byte(1);
/// Peers 0 to 3 are members. This one is listed, but has no seat.
const OUTSIDER: usize = 4;
const UNLISTED: usize = 5;

/// A node at height 7 that has decided height 6.
struct Scene {
    admission: Admission,
    roster: Roster,
    progress: Progress,
    peers: [PeerId; 6],
    now: Instant,
}

impl Scene {
    fn new() -> Self {
        let (set, height_sets) = (Arc::new(set()), HeightSets::default());
        (6..=7).for_each(|height| height_sets.insert(Height(height), set.clone()));
        let parent = Parent { height: Height(6), ..Parent::genesis(B256::ZERO) };
        let peers = [(); 6].map(|()| PeerId::random());
        let listed =
            (0..=OUTSIDER).map(|index| (peers[index], key(index as u8).address())).collect();
        let rates = Rates { block_time: Duration::from_secs(1).into() };
        Self {
            admission: Admission::new(EngineVerifier::new(domain(), height_sets), rates),
            roster: Roster { listed, ..Roster::default() },
            progress: Progress { start: StartHeight::after(parent, set), round: Some(Round(0)) },
            peers,
            now: Instant::now(),
        }
    }

    fn admit(
        &mut self,
        author: usize,
        from: usize,
        (channel, data): &(Channel, Bytes),
    ) -> Decision {
        let (author, from) = (self.peers[author], self.peers[from]);
        let envelope = Envelope { channel: *channel, author, from, data: data.clone() };
        self.admission.admit(&envelope, &self.roster, Some(&self.progress), self.now)
    }

    /// How many copies of a message are accepted in a row, and what ends the row.
    fn flood(
        &mut self,
        author: usize,
        from: usize,
        message: &(Channel, Bytes),
    ) -> (usize, Decision) {
        let decisions = (0..10_000).map(|_| self.admit(author, from, message));
        decisions.enumerate().find(|(_, decision)| *decision != Accept).unwrap()
    }
}

/// A prevote that names `signer` and is signed with the key of `by`.
fn signed(height: u64, signer: u8, by: u8) -> SignedMessage<Ctx, Vote> {
    let (era, epoch, kind) = (set().era, set().epoch, VoteKind::Prevote);
    let (height, round) = (Height(height), Round(0));
    let digest = domain().vote_digest(&ande_primitives::Vote {
        era,
        epoch,
        height,
        round,
        kind,
        block_hash: HASH,
    });
    let vote = Vote {
        kind: VoteType::Prevote,
        height: height.into(),
        round: 0_u32.into(),
        value: NilOrVal::Val(BlockHash(HASH)),
        signer: Address(key(signer).address()),
    };
    SignedMessage::new(vote, EngineSignature::of_vote(key(by).sign_digest(digest).unwrap()))
}

fn vote(height: u64, signer: u8, by: u8) -> (Channel, Bytes) {
    (
        Channel::Consensus,
        Codec.encode(&SignedConsensusMsg::Vote(signed(height, signer, by))).unwrap(),
    )
}

fn chunk(height: u64) -> (Channel, Bytes) {
    let key = StreamKey { height: Height(height), round: Round(0), nonce: 0 };
    let content = StreamContent::Data(ProposalPart::Data(vec![0; CHUNK_BYTES].into()));
    let part = StreamMessage::new(StreamId::new(key.to_bytes()), 1, content);
    (Channel::ProposalParts, Codec.encode(&part).unwrap())
}

#[test]
fn only_messages_that_a_member_has_signed_are_accepted() {
    let mut scene = Scene::new();
    assert_eq!(scene.admit(0, 0, &vote(7, 0, 0)), Accept);
    assert_eq!(scene.admit(0, 0, &vote(7, 1, 0)), Reject(Rejection::Signature));
    assert_eq!(scene.admit(0, 0, &vote(7, 4, 4)), Reject(Rejection::Signature));
    let junk = (Channel::Consensus, Bytes::from_static(b"junk"));
    assert_eq!(scene.admit(0, 0, &junk), Reject(Rejection::Malformed));
}

#[test]
fn a_peer_without_a_seat_can_only_relay_what_a_member_has_published() {
    let mut scene = Scene::new();
    for message in [vote(7, 0, 0), chunk(7)] {
        for author in [OUTSIDER, UNLISTED] {
            assert_eq!(scene.admit(author, OUTSIDER, &message), Reject(Rejection::NotMember));
        }
        assert_eq!(scene.admit(0, OUTSIDER, &message), Accept);
        assert_eq!(scene.admit(UNLISTED, 1, &message), Accept, "the author may be a member");
    }
    scene.roster.proven.insert(scene.peers[OUTSIDER], key(3).address());
    assert_eq!(scene.admit(OUTSIDER, OUTSIDER, &vote(7, 3, 3)), Accept, "it proved a member's key");
}

#[test]
fn later_heights_are_held_and_only_ballots_of_decided_heights_count() {
    let mut scene = Scene::new();
    let decisions = [5, 6, 8, 17, 18].map(|height| scene.admit(0, 0, &vote(height, 0, 0)));
    let too_far = Reject(Rejection::Height);
    assert_eq!(decisions, [too_far, Accept, Hold(Height(8)), Hold(Height(17)), too_far]);
    assert_eq!(scene.admit(0, 0, &chunk(6)), too_far);
}

#[test]
fn a_certificate_needs_valid_votes_of_a_quorum() {
    let mut scene = Scene::new();
    let mut admit = |votes: &[(u8, u8)]| {
        let votes = votes.iter().map(|(signer, by)| signed(7, *signer, *by));
        let polka = PolkaCertificate::<Ctx> {
            height: Height(7).into(),
            round: 0_u32.into(),
            value_id: BlockHash(HASH),
            polka_signatures: votes
                .map(|it| PolkaSignature::new(it.signer, it.signature))
                .collect(),
        };
        let encoded = Codec.encode(&LivenessMsg::PolkaCertificate(polka)).unwrap();
        scene.admit(0, 0, &(Channel::Liveness, encoded))
    };
    assert_eq!(admit(&[(0, 0), (1, 1), (2, 2)]), Accept);
    assert_eq!(admit(&[(0, 0), (1, 1)]), Reject(Rejection::Signature));
    assert_eq!(admit(&[(0, 0), (1, 1), (2, 0)]), Reject(Rejection::Signature));
}

#[test]
fn a_flood_uses_up_only_the_account_of_its_route() {
    let (mut scene, valid) = (Scene::new(), vote(7, 0, 0));
    for (author, from) in [(0, OUTSIDER), (UNLISTED, 0), (0, 0), (1, 1)] {
        assert_eq!(scene.flood(author, from, &valid), (512, Reject(Rejection::Rate)));
    }
    scene.now += Duration::from_secs(1);
    assert_eq!(scene.flood(0, 0, &valid), (32, Reject(Rejection::Rate)));
}

#[test]
fn a_member_cannot_fill_the_queue_of_a_height_that_has_not_started() {
    let mut scene = Scene::new();
    scene.progress.round = None;
    assert_eq!(scene.flood(0, 0, &vote(7, 0, 0)), (16, Reject(Rejection::Quota)));
    assert_eq!(scene.admit(1, 1, &vote(7, 1, 1)), Accept);
    scene.progress.round = Some(Round(0));
    assert_eq!(scene.admit(0, 0, &vote(7, 0, 0)), Accept);
}

#[test]
fn block_data_is_limited_for_each_round() {
    let mut scene = Scene::new();
    let per_round = 4 * MAX_BLOCK_BYTES / chunk(7).1.len();
    assert_eq!(scene.flood(0, 0, &chunk(7)), (per_round, Reject(Rejection::Quota)));
    scene.progress.round = Some(Round(1));
    assert!(scene.flood(0, 0, &chunk(7)).0 >= per_round);
}
