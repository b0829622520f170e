//! The [`Application`] trait, through which a consensus engine calls the chain.

use std::{ops::RangeInclusive, sync::Arc, time::Instant};

use alloy_primitives::{Address, B256};
use ande_primitives::{Block, Commit, EpochSet, Era, Header, Height, Round, ScheduleRules, Skip};
use async_trait::async_trait;
use tokio::sync::watch;

use crate::Evidence;

/// The block that the next one extends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Parent {
    /// Height of the block; 0 for genesis.
    pub height: Height,
    /// Consensus hash of the block; the genesis hash at height 0.
    pub hash: B256,
    /// Era of the block; era 0 for genesis.
    pub era: Era,
    /// Skip count of the block.
    pub skip: Skip,
    /// Timestamp of the block in milliseconds.
    pub timestamp_ms: u64,
}

impl Parent {
    /// The parent of the first block.
    #[must_use]
    pub const fn genesis(hash: B256) -> Self {
        Self { height: Height(0), hash, era: Era(0), skip: Skip(0), timestamp_ms: 0 }
    }

    /// The block with this header.
    #[must_use]
    pub fn from_header(header: &Header) -> Self {
        Self {
            height: header.height,
            hash: header.hash(),
            era: header.era,
            skip: header.skip,
            timestamp_ms: header.timestamp_ms,
        }
    }

    /// Skip count of round 0 of a later height, if no proposer is skipped until then.
    #[must_use]
    pub fn skip_base(&self, set: &EpochSet, height: Height) -> Skip {
        // With a contract, the skip count continues across eras. A newly configured member list
        // starts again with its first member.
        let is_configured = set.rules.windows_per_epoch() == ScheduleRules::ENDLESS;
        let is_new = self.era != set.era && is_configured;
        if is_new { Skip(0) } else { set.rules.skip_base(self.height, self.skip, height) }
    }
}

/// Everything an engine needs to run one height; a pure function of decided, stored data.
#[derive(Clone, Debug)]
pub struct StartHeight {
    /// Height to decide.
    pub height: Height,
    /// The block that this height extends.
    pub parent: Parent,
    /// Validator set of the height's epoch.
    pub set: Arc<EpochSet>,
    /// Skip count of round 0.
    pub skip_base: Skip,
}

impl StartHeight {
    /// The start of the height after `parent` under the set of its epoch.
    #[must_use]
    pub fn after(parent: Parent, set: Arc<EpochSet>) -> Self {
        let height = parent.height.next();
        let skip_base = parent.skip_base(&set, height);
        Self { height, parent, set, skip_base }
    }

    /// Skip count of a round.
    #[must_use]
    pub const fn skip_of(&self, round: Round) -> Skip {
        Skip(self.skip_base.0.saturating_add(round.0))
    }

    /// Round whose proposer has a skip count.
    #[must_use]
    pub const fn round_of(&self, skip: Skip) -> Round {
        Round(skip.0.saturating_sub(self.skip_base.0))
    }

    /// Proposer of a round.
    #[must_use]
    pub fn proposer(&self, round: Round) -> Address {
        self.set.proposer_address(self.height, self.skip_of(round))
    }
}

/// The right to propose once on a parent.
#[derive(Clone, Debug)]
pub struct Turn {
    /// The height and its parent.
    pub start: StartHeight,
    /// Round of the turn.
    pub round: Round,
}

impl Turn {
    /// Percentage of the propose timeout that building should take at most. The other validators
    /// need the rest to receive and execute the block.
    pub const BUILD_PERCENT: u32 = 40;
    /// Building is aborted after this multiple of [`Self::BUILD_PERCENT`]. Until then a late block
    /// may still get enough votes.
    pub const OVERTIME: u32 = 2;

    /// Skip count that the block's header must carry.
    #[must_use]
    pub const fn skip(&self) -> Skip {
        self.start.skip_of(self.round)
    }
}

/// A block that was proposed and is not decided.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Candidate {
    /// The block.
    pub block: Block,
    /// Round in which it was (re-)proposed.
    pub round: Round,
    /// Earlier round in which a quorum prevoted for it, if it is a re-proposal.
    pub valid_round: Option<Round>,
    /// Validator that proposed it in `round`. The builder is in the block's header.
    pub proposer: Address,
}

/// The result of validating a candidate block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The block executed with matching results and is stored.
    Valid,
    /// The block is permanently invalid.
    Invalid(String),
    /// The block cannot be validated yet, for example because L1 data that it uses is not final on
    /// this node. The node must not vote for it.
    Unknown(String),
    /// Validation needs local data that is damaged. The node cannot continue.
    Damaged(String),
}

/// Why a call to the [`Application`] failed.
#[derive(Clone, Debug, thiserror::Error)]
pub enum AppError {
    /// A transient failure: the engine retries or lets the round time out.
    #[error("{0}")]
    Unavailable(String),
    /// The local state is in doubt: the node must stop voting and exit.
    #[error("{0}")]
    Fatal(String),
}

/// The calls that a consensus engine makes to the chain. `ande-sequencer` implements this trait.
#[async_trait]
pub trait Application: Send + Sync + 'static {
    /// Returns the next height. Waits without a timeout until the validator set of its epoch is
    /// final on L1 and stored. The caller drops the future to cancel the wait.
    async fn start_height(&self) -> Result<StartHeight, AppError>;

    /// Resolves when a block after `parent` is worth making: a transaction or a forced
    /// transaction waits, the validator set is changing, or the heartbeat is due. Resolves at once
    /// if that is already so, or if the chain has gone past `parent` meanwhile.
    async fn work(&self, parent: &Parent);

    /// Whether this node is paused. A paused node starts only heights that the others have decided,
    /// and builds no blocks in them.
    fn paused(&self) -> watch::Receiver<bool>;

    /// Builds and executes the block of a turn. The block is durable before it is returned, and the
    /// same turn gives the same block, even after a restart. The engine drops the call at the
    /// `deadline`, which includes [`Turn::OVERTIME`].
    async fn build(&self, turn: &Turn, deadline: Instant) -> Result<Block, AppError>;

    /// Validates a candidate by executing it on its parent. A valid candidate is stored before this
    /// returns, so that it can be restreamed and committed.
    async fn validate(&self, start: &StartHeight, candidate: &Candidate) -> Verdict;

    /// Whether this node prevotes nil on a valid candidate of round 0. The block stays valid, so the
    /// node precommits it after a quorum of prevotes, and votes for it in later rounds.
    async fn objects(&self, _start: &StartHeight, _candidate: &Candidate) -> bool {
        false
    }

    /// Validates a block whose certificate the engine has already verified. Unlike
    /// [`validate`](Self::validate), this does not wait for an unavailable external execution
    /// client, which only affects voting.
    async fn adopt(&self, start: &StartHeight, candidate: &Candidate) -> Verdict {
        self.validate(start, candidate).await
    }

    /// Returns the stored candidates of a height, including those that this node built.
    async fn candidates(&self, height: Height) -> Result<Vec<Candidate>, AppError>;

    /// Commits a block and its certificate in one database transaction. Committing the tip again is
    /// a no-op. Any other commit out of order is fatal.
    async fn commit(&self, commit: Commit) -> Result<(), AppError>;

    /// Returns the stored commits from the start of a range, in order, for peers that catch up. The
    /// result holds up to `max_bytes` of blocks, and always the first block if it exists.
    async fn commits(
        &self,
        range: RangeInclusive<Height>,
        max_bytes: usize,
    ) -> Result<Vec<Commit>, AppError>;

    /// Returns the lowest height from which [`commits`](Self::commits) serves blocks with their own
    /// signed certificates.
    async fn oldest_commit(&self) -> Result<Height, AppError>;

    /// Receives evidence of equivocation: two conflicting signed votes of one validator.
    async fn misbehaviour(&self, evidence: Evidence);
}
