//! Proposal parts: how blocks travel, and the call that wakes an idle proposer.

use alloy_primitives::{Address, B256, U256};
use alloy_rlp::Encodable as _;
use ande_primitives::{Height, MAX_BLOCK_BYTES, Round, Signature};
use bytes::Bytes;

use crate::{shares::Share, signed_part::SignedPart};

/// Bytes of a block in one part.
pub(crate) const CHUNK_BYTES: usize = 128 << 10;
/// Most data parts of one block.
pub(crate) const MAX_CHUNKS: u64 = MAX_BLOCK_BYTES.div_ceil(CHUNK_BYTES) as u64;

/// First part of a stream: which block follows, and who streams it.
///
/// Signed by the committee member that streams: the round's proposer, or a validator that is
/// locked on the block and brings it up again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Init {
    pub height: Height,
    pub round: Round,
    /// Earlier round in which the block had a quorum of prevotes.
    pub pol_round: Option<Round>,
    /// Proposer of `round`.
    pub proposer: Address,
    pub block_hash: B256,
    /// Bytes of the block that follow.
    pub length: u32,
    pub signature: Signature,
}

impl SignedPart for Init {
    const TAG: &str = "proposal-init/2";

    fn height(&self) -> Height {
        self.height
    }

    fn message(&self) -> Vec<u8> {
        let mut message = Vec::with_capacity(128);
        self.height.encode(&mut message);
        self.round.encode(&mut message);
        pol_to_wire(self.pol_round).encode(&mut message);
        self.proposer.encode(&mut message);
        self.block_hash.encode(&mut message);
        self.length.encode(&mut message);
        message
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }
}

/// "There is work for this height": sent by a proposer when its height starts, and by a validator that
/// has work and hears nothing of the height, so that a proposer that knows of no work starts too.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Wake {
    pub height: Height,
    pub signature: Signature,
}

impl SignedPart for Wake {
    const TAG: &str = "wake/2";

    fn height(&self) -> Height {
        self.height
    }

    fn message(&self) -> Vec<u8> {
        U256::from(self.height.0).to_be_bytes::<32>().to_vec()
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }
}

/// "I do not propose at this height": sent by the proposer of the first round that hands over.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Pass {
    pub height: Height,
    /// How many rounds get no block: the successor proposes in the next one.
    pub rounds: u32,
    pub signature: Signature,
}

impl SignedPart for Pass {
    const TAG: &str = "pass/2";

    fn height(&self) -> Height {
        self.height
    }

    fn message(&self) -> Vec<u8> {
        let mut message = Vec::with_capacity(16);
        self.height.encode(&mut message);
        self.rounds.encode(&mut message);
        message
    }

    fn signature(&self) -> &Signature {
        &self.signature
    }
}

/// A part of a stream, or a call or a share in the same channel.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ProposalPart {
    Init(Init),
    Data(Bytes),
    Wake(Wake),
    Pass(Pass),
    Share(Box<Share>),
}

/// A proof-of-lock round on the wire: 0 for none, else the round plus one.
pub(crate) fn pol_to_wire(pol_round: Option<Round>) -> u64 {
    pol_round.map_or(0, |round| u64::from(round.0) + 1)
}

/// Bytes of a [`StreamKey`].
const STREAM_KEY_BYTES: usize = 16;

/// Identity of a stream among those of one publisher.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct StreamKey {
    pub height: Height,
    pub round: Round,
    /// Tells apart the streams of one publisher for one round, also across its restarts.
    pub nonce: u32,
}

impl StreamKey {
    pub(crate) fn to_bytes(self) -> Bytes {
        let mut bytes = Vec::with_capacity(STREAM_KEY_BYTES);
        bytes.extend_from_slice(&self.height.0.to_be_bytes());
        bytes.extend_from_slice(&self.round.0.to_be_bytes());
        bytes.extend_from_slice(&self.nonce.to_be_bytes());
        bytes.into()
    }

    /// None unless there are exactly 16 bytes.
    pub(crate) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let bytes: &[u8; STREAM_KEY_BYTES] = bytes.try_into().ok()?;
        let (height, rest) = bytes.split_first_chunk::<8>()?;
        let (round, rest) = rest.split_first_chunk::<4>()?;
        let nonce = rest.first_chunk::<4>()?;
        Some(Self {
            height: Height(u64::from_be_bytes(*height)),
            round: Round(u32::from_be_bytes(*round)),
            nonce: u32::from_be_bytes(*nonce),
        })
    }
}
