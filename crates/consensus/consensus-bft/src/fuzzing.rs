//! Entry points for fuzzing the decoders of this crate.

use alloy_primitives::{Address, B256};
use ande_primitives::{Height, NodeKey, Round, Signature};
use bytes::Bytes;
use malachitebft_codec::Codec as EngineCodec;
use malachitebft_core_consensus::{Input, LivenessMsg, ProposedValue, SignedConsensusMsg};
use malachitebft_core_types::{
    ExtendedCommitCertificate, ExtendedCommitSignature, NilOrVal, PolkaCertificate, PolkaSignature,
    RoundCertificate, RoundCertificateType, RoundSignature, SignedMessage, ValidatorProof,
    VoteType,
};
use malachitebft_engine::{
    util::streaming::{StreamContent, StreamId, StreamMessage},
    wal::{decode_entry, encode_entry},
};
use malachitebft_sync::{RawDecidedValue, Request, Response, Status, ValueRequest, ValueResponse};

use crate::{
    address::peer_id,
    codec::Codec,
    context::{self, BlockHash, Ctx, Proposal, Vote},
    log_file,
    scheme::EngineSignature,
    shares::{Manifest, Share},
    wire::{Init, Pass, ProposalPart, StreamKey, Wake},
};

/// Runs every message decoder on the input. Returns whether one of them accepts the input.
///
/// # Panics
/// If a decoder panics, or accepts an input that is not the canonical encoding of its result.
pub fn decode_message(input: &[u8]) -> bool {
    round_trip::<SignedConsensusMsg<Ctx>>(input)
        | round_trip::<LivenessMsg<Ctx>>(input)
        | round_trip::<ProposedValue<Ctx>>(input)
        | round_trip::<ValidatorProof<Ctx>>(input)
        | round_trip::<ProposalPart>(input)
        | round_trip::<StreamMessage<ProposalPart>>(input)
        | round_trip::<Status<Ctx>>(input)
        | round_trip::<Request<Ctx>>(input)
        | round_trip::<Response<Ctx>>(input)
}

fn round_trip<T>(input: &[u8]) -> bool
where
    Codec: EngineCodec<T>,
{
    let Ok(message) = Codec.decode(Bytes::copy_from_slice(input)) else { return false };
    // The encoder rejects a few values that the decoder accepts, such as the all-zero signature.
    if let Ok(again) = Codec.encode(&message) {
        assert_eq!(again, input, "two encodings of one message");
    }
    true
}

/// Reads the input as a consensus WAL, and as one entry of a WAL. Returns whether the input is an entry or has one.
///
/// # Panics
/// If a decoder panics, or recovery would cut the WAL beyond its end.
pub fn recover_log(input: &[u8]) -> bool {
    let last_votes = [None, Some((Height(7), SIGNATURE))];
    let end = last_votes
        .into_iter()
        .filter_map(|it| log_file::usable(input, it))
        .map(|(_, end)| end)
        .max();
    assert!(end <= Some(input.len()));
    let is_entry =
        log_file::is_well_formed(input) && decode_entry::<Ctx, _, _>(&Codec, input).is_ok();
    is_entry || end > Some(log_file::HEADER)
}

const SIGNATURE: Signature = Signature::from_bytes([1; 65]);
const HASH: B256 = B256::repeat_byte(2);
const SIGNER: Address = Address::repeat_byte(3);

/// Valid inputs for both entry points: one message of each kind, a WAL entry, and a WAL.
#[must_use]
pub fn seeds() -> Vec<Vec<u8>> {
    let (height, round, value) = (context::Height(7), 1_u32.into(), BlockHash(HASH));
    let (signer, signature) =
        (crate::validator_address::Address(SIGNER), EngineSignature::of_vote(SIGNATURE));
    let kind = VoteType::Prevote;
    let vote = Vote { kind, height, round, value: NilOrVal::Val(value), signer };
    let vote = SignedMessage::<Ctx, _>::new(vote, signature);
    let proposal = Proposal { height, round, value, pol_round: 0_u32.into(), proposer: signer };
    let proposal = SignedMessage::new(proposal, EngineSignature::of_proposal(SIGNATURE, SIGNATURE));
    let polka_signatures = vec![PolkaSignature::new(signer, signature)];
    let polka = PolkaCertificate { height, round, value_id: value, polka_signatures };
    let round_signatures = vec![RoundSignature::new(kind, NilOrVal::Nil, signer, signature)];
    let cert_type = RoundCertificateType::Skip;
    let skip = RoundCertificate { height, round, cert_type, round_signatures };
    let commit_signatures = vec![ExtendedCommitSignature::new(signer, signature, None)];
    let commit = ExtendedCommitCertificate { height, round, value_id: value, commit_signatures };
    let decided = RawDecidedValue::new(Bytes::from_static(b"block"), commit);
    let status = peer_id(NodeKey::from_seed(&[1; 32]).id()).map(|peer_id| Status::<Ctx> {
        peer_id,
        tip_height: height,
        history_min_height: height,
    });
    let messages = [
        Codec.encode(&SignedConsensusMsg::Vote(vote.clone())),
        Codec.encode(&SignedConsensusMsg::<Ctx>::Proposal(proposal)),
        Codec.encode(&LivenessMsg::<Ctx>::PolkaCertificate(polka)),
        Codec.encode(&LivenessMsg::<Ctx>::SkipRoundCertificate(skip)),
        Codec.encode(&ValidatorProof::<Ctx>::new(SIGNER.to_vec(), vec![1; 38], signature)),
        Codec.encode(&Request::<Ctx>::ValueRequest(ValueRequest::new(height..=height))),
        Codec.encode(&Response::<Ctx>::ValueResponse(ValueResponse::new(height, vec![decided]))),
    ];
    let key = StreamKey { height: Height(7), round: Round(1), nonce: 0 };
    let contents = parts().into_iter().map(StreamContent::Data).chain([StreamContent::Fin]);
    let streamed = contents.map(|content| {
        Codec.encode(&StreamMessage::new(StreamId::new(key.to_bytes()), 1, content))
    });
    let encoded = messages
        .into_iter()
        .chain(status.iter().map(|status| Codec.encode(status)))
        .chain(parts().into_iter().map(|part| Codec.encode(&part)))
        .chain(streamed);
    encoded.flatten().map(Vec::from).chain(logs(vote)).collect()
}

fn parts() -> [ProposalPart; 5] {
    let (height, block_hash, length, signature) = (Height(7), HASH, 7, SIGNATURE);
    let (round, pol_round) = (Round(1), Some(Round(0)));
    let manifest =
        Manifest { height, block_hash, length, needed: 2, total: 3, root: HASH, signature };
    let share = Share { manifest, index: 2, proof: vec![HASH; 2], bytes: b"four".into() };
    let init = Init { height, round, pol_round, proposer: SIGNER, block_hash, length, signature };
    [
        ProposalPart::Init(init),
        ProposalPart::Data(Bytes::from_static(b"block")),
        ProposalPart::Wake(Wake { height, signature }),
        ProposalPart::Pass(Pass { height, rounds: 1, signature }),
        ProposalPart::Share(Box::new(share)),
    ]
}

/// The WAL entry of a vote, and a WAL of height 7 with that entry.
fn logs(vote: SignedMessage<Ctx, Vote>) -> Vec<Vec<u8>> {
    let mut entry = Vec::new();
    if encode_entry(Input::Vote(vote), &Codec, &mut entry).is_err() {
        return Vec::new();
    }
    let (length, checksum) = (entry.len() as u64, crc32fast::hash(&entry));
    let header = [&[0; 4][..], &7_u64.to_be_bytes()].concat();
    let log = [&header[..], &[0], &length.to_be_bytes(), &checksum.to_be_bytes(), &entry].concat();
    vec![entry, log]
}
