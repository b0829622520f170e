//! The mutable state of the service, and the reports with which tasks update it.

use std::{
    collections::{BTreeMap, HashMap, HashSet, VecDeque},
    sync::Arc,
    time::Instant,
};

use alloy_primitives::{Address, B256};
use ande_consensus_api::{Candidate, EngineError, StartHeight, Verdict};
use ande_primitives::{Block, Height, NodeId, Round};
use ande_util::clock::now_ms;
use malachitebft_core_types::{CommitCertificate, SignedMessage};
use malachitebft_engine::host::{HeightParams, Next};
use malachitebft_sync::PeerId;
use ractor::RpcReplyPort;
use tokio::sync::watch;

use super::{
    leaders::Leaders,
    overtaken::{OvertakenSyncs, SyncReply},
    proposers::Proposers,
    streamed::{BlockStatus, StreamedBlock},
};
use crate::{
    assembly::Assembler,
    backlog::Backlog,
    context,
    context::{Ctx, Proposal},
    evidence::LateVotes,
    shares::{Collector, Share},
    timeouts::RoundTimeouts,
};

/// The result that a spawned task sends back to the service.
pub(super) enum Report {
    /// The engine must stop.
    Failed(EngineError),
    /// The validator set of the next height is known.
    Prepared(StartHeight),
    /// There is work for the next height, on this node or on another validator.
    Ready { height: Height, own_work: bool },
    /// The proposer of the next height was silent for too long.
    Waited(Height),
    /// The proposer of this height may need a wake call.
    Unheard(Height),
    /// Candidate blocks that the previous process stored.
    Stored { height: Height, candidates: Vec<Candidate> },
    /// A complete stream that contains the block that it announced.
    Streamed(Box<StreamedBlock>),
    /// The application's verdict on a block.
    Validated { height: Height, hash: B256, block: Arc<Block>, verdict: Verdict },
    /// This node's own block, which the application has stored.
    Built { height: Height, block: Arc<Block> },
    /// The application could not validate a synced block, for this reason.
    Unvalidated { reply: SyncReply, reason: String },
    /// A block became part of the chain.
    Committed(Height),
}

/// Maximum number of buffered blocks per streamer and future height.
const EARLY_PER_STREAMER: usize = 2;
/// Maximum total size of buffered blocks. The highest height is evicted first.
pub(super) const EARLY_BYTES: usize = 64 << 20;

/// Buffer for blocks of future heights.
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

    /// Removes and returns the blocks of a height, and drops the blocks of lower heights.
    pub(super) fn take(&mut self, height: Height) -> Vec<StreamedBlock> {
        self.0 = self.0.split_off(&height);
        self.0.remove(&height).unwrap_or_default()
    }
}

/// The height that the engine runs.
pub(super) struct Running {
    pub start: StartHeight,
    /// When the service started the height. Malachite may start it later.
    pub since: Instant,
    /// The timeouts given to Malachite, once it has started the height.
    pub timeouts: RoundTimeouts,
    /// Number of rounds that get no block because this node transfers leadership.
    pub handed_over: u32,
    pub round: Round,
    /// Whether the height started because this node had work.
    pub own_work: bool,
    pub blocks: HashMap<B256, BlockStatus>,
    /// Number of blocks received per round and streamer.
    pub brought: HashMap<(Round, alloy_primitives::Address), usize>,
    /// Proposals with verified signatures. Any validator may stream their blocks.
    pub proposed: HashSet<(Round, B256)>,
    /// Streams that wait for their proposal, or for the polka certificate of a block that is
    /// proposed again.
    pub unclaimed: Vec<StreamedBlock>,
    /// Streams for rounds that have not begun on this node.
    pub ahead: Vec<StreamedBlock>,
    /// Whether the height is decided and its block was passed to the application.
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

/// The reply port on which Malachite waits for its next height.
pub(super) enum StartPort {
    First(RpcReplyPort<(context::Height, HeightParams<Ctx>)>),
    Next(RpcReplyPort<Next<Ctx>>),
}

/// The height after the last committed one.
pub(super) struct Upcoming {
    pub start: StartHeight,
    /// `Some` once the height may start, with true if this node itself has work.
    pub ready: Option<bool>,
}

pub(super) struct State {
    /// `None` before the first height.
    pub running: Option<Running>,
    /// `None` until the validator set of the next height is known.
    pub upcoming: Option<Upcoming>,
    /// `Some` while Malachite waits for the next height.
    pub port: Option<StartPort>,
    /// Highest height at which a validator was seen to be active.
    pub active_height: watch::Sender<Height>,
    pub proposers: Proposers,
    pub leaders: Leaders,
    /// The unverified chain tips that peers report.
    pub tips: HashMap<PeerId, Height>,
    /// Unverified certificates from sync responses, of heights that have not started here.
    pub synced: BTreeMap<Height, CommitCertificate<Ctx>>,
    /// The last height for which one of these certificates was verified.
    pub certified: Option<Height>,
    /// Blocks of undecided heights that a quorum has prevoted for.
    pub polkas: HashSet<(Height, B256)>,
    /// The last height at which this node rejected a block.
    pub refused_at: Height,
    /// The last height for which a [`Report::Unheard`] was scheduled.
    pub called_for: Option<Height>,
    pub streams: Assembler,
    pub early: EarlyBlocks,
    /// Collector for the shares of the highest known height.
    pub shares: Option<Collector>,
    /// Shares that other nodes handed over before the validator set of their height was known.
    pub early_shares: Backlog<NodeId, (NodeId, Share)>,
    /// Proposals for future heights, in order of arrival.
    pub early_proposals: VecDeque<SignedMessage<Ctx, Proposal>>,
    pub late_votes: LateVotes,
    pub overtaken: OvertakenSyncs,
    /// Counter that distinguishes this node's streams.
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
            overtaken: OvertakenSyncs::default(),
            // The nonce differs between runs, so that peers do not confuse streams from before and
            // after a restart.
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

    /// Returns the running height if it equals `height` and is not decided.
    pub(super) fn open(&mut self, height: Height) -> Option<&mut Running> {
        self.running.as_mut().filter(|running| running.start.height == height && !running.decided)
    }

    /// Whether this validator is the proposer of the current round of an undecided height.
    pub(super) fn is_proposing(&self, me: Address) -> bool {
        self.running
            .as_ref()
            .is_some_and(|running| !running.decided && running.start.proposer(running.round) == me)
    }

    /// Lowest height whose blocks are still needed.
    pub(super) fn lowest(&self) -> Height {
        match &self.running {
            Some(running) if running.decided => running.start.height.next(),
            Some(running) => running.start.height,
            None => Height(1),
        }
    }
}
