//! Certificates: a quorum of votes for one block, or the votes that end a round.

use alloy_primitives::{Address as ChainAddress, B256};
use alloy_rlp::{Decodable, Encodable, RlpDecodable, RlpEncodable};
use ande_primitives::{MAX_COMMITTEE, Signature};
use bytes::Bytes;
use malachitebft_codec::Codec as EngineCodec;
use malachitebft_core_types::{
    PolkaCertificate, PolkaSignature, RoundCertificate, RoundCertificateType, RoundSignature,
    VoteType,
};

use super::{
    Codec, CodecError,
    frame::{
        Tag, address, block_hash, bounded_list, frame, message, round_in, round_out, value_in,
        value_out, vote_kind, vote_signature,
    },
};
use crate::{
    context::{BlockHash, Ctx, Height},
    scheme::EngineSignature,
};

/// Longest certificate: about 130 bytes per member.
pub(super) const MAX_CERTIFICATE_BYTES: usize = 256 + MAX_COMMITTEE * 160;

/// A signer with its signature.
#[derive(RlpEncodable, RlpDecodable)]
pub(super) struct WireSigner {
    pub signer: ChainAddress,
    pub signature: Signature,
}

/// At most one entry per committee member.
pub(super) struct WireSigners(pub Vec<WireSigner>);

impl Encodable for WireSigners {
    fn encode(&self, out: &mut dyn alloy_rlp::BufMut) {
        self.0.encode(out);
    }

    fn length(&self) -> usize {
        self.0.length()
    }
}

impl Decodable for WireSigners {
    fn decode(buf: &mut &[u8]) -> alloy_rlp::Result<Self> {
        bounded_list(buf, MAX_COMMITTEE).map(Self)
    }
}

#[derive(RlpEncodable, RlpDecodable)]
pub(super) struct WirePolka {
    height: u64,
    round: u32,
    block_hash: B256,
    signatures: WireSigners,
}

impl WirePolka {
    pub(super) fn from_certificate(
        certificate: &PolkaCertificate<Ctx>,
    ) -> Result<Self, CodecError> {
        let signatures = certificate
            .polka_signatures
            .iter()
            .map(|entry| {
                let signature = vote_signature(&entry.signature)?;
                Ok(WireSigner { signer: entry.address.0, signature })
            })
            .collect::<Result<_, CodecError>>()?;
        Ok(Self {
            height: certificate.height.0,
            round: round_out(certificate.round)?,
            block_hash: block_hash(certificate.value_id.0)?,
            signatures: WireSigners(signatures),
        })
    }

    pub(super) fn open(self) -> Result<PolkaCertificate<Ctx>, CodecError> {
        let polka_signatures = self
            .signatures
            .0
            .into_iter()
            .map(|entry| {
                let signature = EngineSignature::of_vote(entry.signature);
                PolkaSignature::new(address(entry.signer), signature)
            })
            .collect();
        Ok(PolkaCertificate {
            height: Height(self.height),
            round: round_in(self.round)?,
            value_id: BlockHash(block_hash(self.block_hash)?),
            polka_signatures,
        })
    }
}

#[derive(RlpEncodable, RlpDecodable)]
struct WireRoundVote {
    precommit: bool,
    block_hash: B256,
    signer: ChainAddress,
    signature: Signature,
}

/// Votes of both kinds: at most two per committee member.
struct WireRoundVotes(Vec<WireRoundVote>);

impl Encodable for WireRoundVotes {
    fn encode(&self, out: &mut dyn alloy_rlp::BufMut) {
        self.0.encode(out);
    }

    fn length(&self) -> usize {
        self.0.length()
    }
}

impl Decodable for WireRoundVotes {
    fn decode(buf: &mut &[u8]) -> alloy_rlp::Result<Self> {
        bounded_list(buf, 2 * MAX_COMMITTEE).map(Self)
    }
}

#[derive(RlpEncodable, RlpDecodable)]
pub(super) struct WireRound {
    height: u64,
    round: u32,
    precommits: bool,
    votes: WireRoundVotes,
}

impl WireRound {
    pub(super) fn from_certificate(
        certificate: &RoundCertificate<Ctx>,
    ) -> Result<Self, CodecError> {
        let votes = certificate
            .round_signatures
            .iter()
            .map(|entry| {
                Ok(WireRoundVote {
                    precommit: entry.vote_type == VoteType::Precommit,
                    block_hash: value_out(&entry.value_id)?,
                    signer: entry.address.0,
                    signature: vote_signature(&entry.signature)?,
                })
            })
            .collect::<Result<_, CodecError>>()?;
        Ok(Self {
            height: certificate.height.0,
            round: round_out(certificate.round)?,
            precommits: certificate.cert_type == RoundCertificateType::Precommit,
            votes: WireRoundVotes(votes),
        })
    }

    pub(super) fn open(self) -> Result<RoundCertificate<Ctx>, CodecError> {
        let round_signatures = self
            .votes
            .0
            .into_iter()
            .map(|entry| {
                RoundSignature::new(
                    vote_kind(entry.precommit),
                    value_in(entry.block_hash),
                    address(entry.signer),
                    EngineSignature::of_vote(entry.signature),
                )
            })
            .collect();
        let cert_type = if self.precommits {
            RoundCertificateType::Precommit
        } else {
            RoundCertificateType::Skip
        };
        Ok(RoundCertificate {
            height: Height(self.height),
            round: round_in(self.round)?,
            cert_type,
            round_signatures,
        })
    }
}

impl EngineCodec<PolkaCertificate<Ctx>> for Codec {
    type Error = CodecError;

    fn decode(&self, bytes: Bytes) -> Result<PolkaCertificate<Ctx>, CodecError> {
        message::<WirePolka>(&bytes, Tag::PolkaCertificate, MAX_CERTIFICATE_BYTES)?.open()
    }

    fn encode(&self, certificate: &PolkaCertificate<Ctx>) -> Result<Bytes, CodecError> {
        Ok(frame(Tag::PolkaCertificate, &WirePolka::from_certificate(certificate)?))
    }
}
