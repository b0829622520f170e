//! What the service knows.

use std::{
    collections::{BTreeMap, HashMap, HashSet, VecDeque},
    sync::Arc,
    time::Instant,
};

use alloy_primitives::{Address, B256};
use ande_clock::now_ms;
use ande_consensus::{Candidate, EngineError, StartHeight, Verdict};
use ande_primitives::{Block, Height, NodeId, Round};
use malachitebft_core_types::{CommitCertificate, SignedMessage};
use malachitebft_engine::host::{HeightParams, Next};
use malachitebft_sync::PeerId;
use ractor::RpcReplyPort;
use tokio::sync::watch;

use super::{
    leaders::Leaders, proposals::ROUND_WINDOW, proposer_wait::Proposers, streamed::StreamedBlock,
};
use crate::{
    assembly::Assembler,
    backlog::Backlog,
    context,
    context::{Ctx, Proposal},
    evidence::LateVotes,
    shares::{Collector, Share},
    timeouts::RoundTimeouts,
    wire::Init,
};

/// What a task reports back.
pub(super) enum Report {
    /// The engine must stop.
    Failed(EngineError),
    /// The next height's set is known.
    Prepared(StartHeight),
    /// There is work for the next height: of our own, or somebody called.
    Ready { height: Height, own_work: bool },
    /// The proposer of the next height was silent for too long.
    Waited(Height),
    /// It may have to be called.
    Unheard(Height),
    /// Candidates stored by an earlier run.
    Stored { height: Height, candidates: Vec<Candidate> },
    /// A complete stream whose bytes are the block it announced.
    Streamed(Box<StreamedBlock>),
    /// The application's verdict on a block.
    Validated { height: Height, hash: B256, block: Arc<Block>, verdict: Verdict },
    /// Our own block, which the application has stored.
    Built { height: Height, block: Arc<Block> },
    /// A block became part of the chain.
    Committed(Height),
}

/// Most blocks of one streamer kept of a height to come.
const EARLY_PER_STREAMER: usize = 2;
/// Bytes of all blocks of heights to come; the latest height gives way.
const EARLY_BYTES: usize = 64 << 20;

/// Blocks of heights to come.
#[derive(Debug, Default)]
pub(super) struct EarlyBlocks(BTreeMap<Height, Vec<StreamedBlock>>);

impl EarlyBlocks {
    /// Keeps a block until its height starts.
    pub(super) fn keep(&mut self, opened: StreamedBlock) {
        let height = opened.init.height;
        let kept = self.0.entry(height).or_default();
        let same = kept.iter().filter(|other| other.streamer == opened.streamer).count();
        if same < EARLY_PER_STREAMER {
            kept.push(opened);
        }
        while self.0.values().flatten().map(StreamedBlock::bytes).sum::<usize>() > EARLY_BYTES {
            self.0.pop_last();
        }
    }

    /// The blocks of a height; those below it are dropped.
    pub(super) fn take(&mut self, height: Height) -> Vec<StreamedBlock> {
        self.0 = self.0.split_off(&height);
        self.0.remove(&height).unwrap_or_default()
    }
}

/// A block of the running height.
pub(super) enum BlockStatus {
    /// With the application. Holds the messages that brought it.
    Validating(Vec<Init>),
    /// Executed with equal results and stored.
    Valid(Arc<Block>),
    /// Wrong for ever.
    Invalid,
    /// Could not be judged; tried again when a round starts.
    Undecided(Arc<Block>, Vec<Init>),
}

impl BlockStatus {
    /// Whether it is of a round long past. While too few can vote each round brings another block. A valid one stays
    /// with the application, and whoever proposes a block again sends it again.
    pub(super) fn is_outdated(&self, start: &StartHeight, now: Round) -> bool {
        let is_past = |round: Round| round.0.saturating_add(ROUND_WINDOW) < now.0;
        match self {
            Self::Valid(block) => is_past(start.round_of(block.header.skip)),
            Self::Undecided(_, waiting) => waiting.iter().all(|init| is_past(init.round)),
            Self::Validating(_) | Self::Invalid => false,
        }
    }
}

/// The height that the engine runs.
pub(super) struct Running {
    pub start: StartHeight,
    /// When it started here; the engine may be told later.
    pub since: Instant,
    /// The engine's timeouts, once it is told.
    pub timeouts: RoundTimeouts,
    /// How many rounds get no block because we hand over.
    pub handed_over: u32,
    pub round: Round,
    /// Whether it was started for work of our own.
    pub own_work: bool,
    pub blocks: HashMap<B256, BlockStatus>,
    /// Blocks brought by a streamer in a round.
    pub brought: HashMap<(Round, alloy_primitives::Address), usize>,
    /// Proposals whose signatures were checked, so that others than the proposer may stream them.
    pub proposed: HashSet<(Round, B256)>,
    /// Streams that wait for their proposal, or for the polka certificate of a block that is proposed again.
    pub unclaimed: Vec<StreamedBlock>,
    /// Streams for rounds that have not begun here.
    pub ahead: Vec<StreamedBlock>,
    /// Decided and given to the application.
    pub decided: bool,
}

impl Running {
    /// The valid block with this hash.
    pub(super) fn valid(&self, hash: &B256) -> Option<Arc<Block>> {
        match self.blocks.get(hash) {
            Some(BlockStatus::Valid(block)) => Some(block.clone()),
            _ => None,
        }
    }
}

/// A reply port that the next height goes to.
pub(super) enum StartPort {
    First(RpcReplyPort<(context::Height, HeightParams<Ctx>)>),
    Next(RpcReplyPort<Next<Ctx>>),
}

/// The height after the last committed one.
pub(super) struct Upcoming {
    pub start: StartHeight,
    /// Whether it may start, and if so whether for work of our own.
    pub ready: Option<bool>,
}

pub(super) struct State {
    /// None before the first height.
    pub running: Option<Running>,
    /// None while it is not known.
    pub upcoming: Option<Upcoming>,
    /// Where the engine waits for the next height.
    pub port: Option<StartPort>,
    /// Highest height at which a member of its committee was seen at work.
    pub active_height: watch::Sender<Height>,
    pub proposers: Proposers,
    pub leaders: Leaders,
    /// Tips of peers by their own word.
    pub tips: HashMap<PeerId, Height>,
    /// Unverified certificates from sync responses, of heights that have not started here.
    pub synced: BTreeMap<Height, CommitCertificate<Ctx>>,
    /// The last height for which one of these certificates was verified.
    pub certified: Option<Height>,
    /// Blocks of undecided heights that a quorum has prevoted for.
    pub polkas: HashSet<(Height, B256)>,
    /// The last height at which a block was refused.
    pub refused_at: Height,
    /// The last height for which [`Report::Unheard`] was ordered.
    pub called_for: Option<Height>,
    pub streams: Assembler,
    pub early: EarlyBlocks,
    /// Of the highest height that is known.
    pub shares: Option<Collector>,
    /// Shares that other nodes handed over before the validator set of their height was known.
    pub early_shares: Backlog<NodeId, (NodeId, Share)>,
    /// Proposals of heights to come, as they came.
    pub early_proposals: VecDeque<SignedMessage<Ctx, Proposal>>,
    pub late_votes: LateVotes,
    /// Number of streams we have sent.
    pub nonce: u32,
}

impl Default for State {
    fn default() -> Self {
        Self {
            running: None,
            upcoming: None,
            port: None,
            active_height: watch::Sender::new(Height(0)),
            proposers: Proposers::default(),
            leaders: Leaders::default(),
            tips: HashMap::new(),
            synced: BTreeMap::new(),
            certified: None,
            polkas: HashSet::new(),
            refused_at: Height(0),
            called_for: None,
            streams: Assembler::default(),
            early: EarlyBlocks::default(),
            shares: None,
            early_shares: Backlog::default(),
            early_proposals: VecDeque::new(),
            late_votes: LateVotes::default(),
            // Differs between runs, so that a stream after a restart is not taken for one before it.
            nonce: now_ms() as u32,
        }
    }
}

impl State {
    /// The height that is about to start, or the running height while it is undecided.
    pub(super) fn current(&self) -> Option<&StartHeight> {
        let running = self.running.as_ref().filter(|running| !running.decided);
        let upcoming = self.upcoming.as_ref().map(|next| &next.start);
        upcoming.or_else(|| running.map(|running| &running.start))
    }

    /// The running height, if it is this one and not decided.
    pub(super) fn open(&mut self, height: Height) -> Option<&mut Running> {
        self.running.as_mut().filter(|running| running.start.height == height && !running.decided)
    }

    /// Whether a round of an undecided height is this validator's turn.
    pub(super) fn is_proposing(&self, me: Address) -> bool {
        self.running
            .as_ref()
            .is_some_and(|running| !running.decided && running.start.proposer(running.round) == me)
    }

    /// Lowest height whose blocks are still of use.
    pub(super) fn lowest(&self) -> Height {
        match &self.running {
            Some(running) if running.decided => running.start.height.next(),
            Some(running) => running.start.height,
            None => Height(1),
        }
    }
}
