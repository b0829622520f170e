//! The [`SlashingProtection`] trait, through which a node reconciles its data with its key's votes.

use alloy_rlp::{RlpDecodable, RlpEncodable};
use ande_primitives::{Era, Height, Round, Signature, Vote, VoteKind};
use async_trait::async_trait;
use serde::{Deserialize, Serialize};

use crate::{ConsensusSigner, SignError};

/// The position of a vote, in the total order in which votes may be signed.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    RlpEncodable,
    RlpDecodable,
    Serialize,
    Deserialize,
)]
pub struct HighWater {
    /// Era of the vote.
    pub era: Era,
    /// Height of the vote.
    pub height: Height,
    /// Round of the vote.
    pub round: Round,
    /// Step of the vote.
    pub kind: VoteKind,
}

impl From<&Vote> for HighWater {
    fn from(vote: &Vote) -> Self {
        Self { era: vote.era, height: vote.height, round: vote.round, kind: vote.kind }
    }
}

impl std::fmt::Display for HighWater {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { era, height, round, kind } = self;
        write!(f, "{kind:?} of era {era} height {height} round {round}")
    }
}

/// The latest votes that slashing protection has recorded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VoteHistory {
    /// The highest vote or proposal.
    pub high_water: Option<HighWater>,
    /// The height and signature of the highest prevote or precommit, which the consensus WAL must
    /// have. None if `keeps_lock` is set: another node may have cast that vote.
    pub last_vote: Option<(Height, Signature)>,
    /// Whether the records name the block of each vote of the highest height. The validator then
    /// keeps its Tendermint lock without the WAL.
    pub keeps_lock: bool,
    /// The era and height up to which votes are [closed](SlashingProtection::close_votes).
    pub closed: Option<(Era, Height)>,
}

/// A signer whose records the node can read and extend, in this process or in a remote signer.
#[async_trait]
pub trait SlashingProtection: ConsensusSigner {
    /// Returns the latest recorded votes.
    async fn history(&self) -> Result<VoteHistory, SignError>;

    /// Permanently forbids new votes up to and including `height` of `era`. Durable on return.
    async fn close_votes(&self, era: Era, height: Height) -> Result<(), SignError>;
}
