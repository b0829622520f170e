//! The services of the node that the start-up uses, and the reasons for which it waits.

use std::{fmt, sync::Arc, time::Duration};

use ande_consensus_api::{HighWater, SignError, SignedVote};
use ande_primitives::{Certificate, EpochSet, Era, Height, Member, Signature};
use async_trait::async_trait;

/// A node's stored chain, its consensus WAL, its peers and its view of L1.
#[async_trait]
pub trait Host: Send + Sync + 'static {
    /// A failure of the database, the WAL or the signer.
    type Error: From<SignError> + Send;

    /// The height of the last stored block.
    fn latest(&self) -> Height;

    /// The era that a height belongs to.
    fn era_of(&self, height: Height) -> Era;

    /// The last stored block; none before the first.
    async fn last_block(&self) -> Result<Option<LastBlock>, Self::Error>;

    /// The validator set of a height, if it is stored.
    async fn set_at(&self, height: Height) -> Result<Option<Arc<EpochSet>>, Self::Error>;

    /// The newest stored validator set.
    async fn last_set(&self) -> Result<Option<Arc<EpochSet>>, Self::Error>;

    /// Repairs the WAL, and returns its height if it has the entries that led to `last_vote`.
    ///
    /// # Errors
    /// The WAL cannot be read or changed.
    fn recover_wal(
        &self,
        last_vote: Option<(Height, Signature)>,
    ) -> Result<Option<Height>, Self::Error>;

    /// Removes the WAL.
    ///
    /// # Errors
    /// The WAL cannot be removed.
    fn remove_wal(&self) -> Result<(), Self::Error>;

    /// Removes the stored proposals for the next height.
    async fn drop_candidates(&self) -> Result<(), Self::Error>;

    /// How far L1 has accepted the chain.
    fn posted(&self) -> Posted;

    /// Whether the operator has named nodes from which this node fetches missing blocks.
    fn has_block_sources(&self) -> bool;

    /// Asks the node at a member's registered endpoint about this validator. The member may be this
    /// validator itself. Returns `None` if there is no valid response.
    async fn ask(&self, member: Member) -> Option<PeerReport>;

    /// Tells the operator why the validator does not vote yet.
    fn show(&self, wait: &Wait);
}

/// The last block of the stored chain.
#[derive(Clone, Debug)]
pub struct LastBlock {
    /// The block's certificate.
    pub certificate: Certificate,
    /// The time since the block's timestamp.
    pub age: Duration,
}

/// How far L1 has accepted the chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Posted {
    /// The chain posts no batches.
    Never,
    /// This process has not read L1 yet.
    Unknown,
    /// The last accepted batch ends at this height.
    UpTo(Height),
}

/// A peer's knowledge of the validator that asks.
#[derive(Clone, Copy, Debug, Default)]
pub struct PeerReport {
    /// The era and height of the node's last block.
    pub tip: (Era, Height),
    /// The highest vote of the asking validator that the node has seen. It is not verified.
    pub vote: Option<SignedVote>,
    /// Whether the node is, or is connected to, another process with the asker's identity.
    pub has_twin: bool,
}

/// The reason for which a validator does not vote yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wait {
    /// No validator set is stored.
    Set,
    /// Too few validators have responded.
    Peers,
    /// Another process runs this validator.
    Twin,
    /// L1 has not responded.
    L1,
    /// L1 has accepted blocks up to this height, which no node supplies.
    PostedBlocks(Height),
    /// The records are behind, and the key must stay unused until this block is certified.
    Block(Height),
    /// The records lack this vote, and no other node can tell what the key signed after it.
    NoWitness(HighWater),
}

impl fmt::Display for Wait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Set => f.write_str("the node waits for the first validator set"),
            Self::Peers => f.write_str(
                "the node must compare its slashing protection with a quorum of the validators, and \
                 too few have responded; start the others, and check that their endpoints are \
                 reachable",
            ),
            Self::Twin => f.write_str(
                "another process runs with this validator's keys; this node follows the chain, and \
                 votes only after that process has stopped",
            ),
            Self::L1 => f.write_str(
                "the node must compare its slashing protection with the batches on L1, which has \
                 not responded; check l1.rpc_urls",
            ),
            Self::PostedBlocks(height) => write!(
                f,
                "L1 has accepted blocks up to {height}, which this node and its peers lack; list a \
                 node that has them in follow.sources, or run `ande restore`"
            ),
            Self::Block(height) => write!(
                f,
                "the slashing protection is new or behind, or another process uses the key; the \
                 node votes again once block {height} is certified without this key"
            ),
            Self::NoWitness(vote) => write!(
                f,
                "the slashing protection lacks the key's {vote}, and no other validator knows what \
                 the key signed later; list a follower that has the newest blocks in \
                 follow.sources, or begin a new era"
            ),
        }
    }
}
