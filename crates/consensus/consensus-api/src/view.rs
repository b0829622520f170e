//! What an engine shows of itself.

use std::time::{Duration, Instant};

use alloy_primitives::Address;
use ande_primitives::{Epoch, Height, NodeId, Round, Skip};

/// Time without a height's validator set after which an engine reports [`EnginePhase::WaitingForSet`].
pub const SET_WAIT_NOTICE: Duration = Duration::from_millis(200);

/// What the engine is doing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum EnginePhase {
    /// Not started yet.
    #[default]
    Starting,
    /// The set of the next epoch is not final on the settlement chain.
    WaitingForSet,
    /// Nothing to order; the next height starts with the next transaction or heartbeat.
    Idle,
    /// Deciding a height.
    Deciding,
    /// Taking the blocks that others decide.
    Following,
    /// The same, but nobody who has blocks answers.
    CutOff,
    /// The engine refuses to go on; the process must be restarted by an operator.
    Halted(String),
}

/// A hint for people, metrics and forwarding.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct View {
    /// What it is doing.
    pub phase: EnginePhase,
    /// Height being decided or about to be.
    pub height: Height,
    /// Round of that height.
    pub round: Round,
    /// When that round started; none before the first one of the height.
    pub round_since: Option<Instant>,
    /// A block time after the last height started: about then the next block is built, at the earliest.
    pub next_block: Option<Instant>,
    /// How long that round waits for its proposer before the next one starts.
    pub proposer_wait: Duration,
    /// Whether that round's proposal came from its proposer. Votes on it have no timeout before
    /// more than two thirds of the weight voted.
    pub proposal: bool,
    /// Why this node does not vote for the block of the height that it judged last; none when it
    /// does or judged none.
    pub refusal: Option<String>,
    /// Heights since the start of the process at which it refused a block.
    pub refusals: u64,
    /// Why this validator signs no votes now, with the remedy. Only operators see this text.
    pub abstention: Option<String>,
    /// Why slashing protection rejected this validator's last vote; none once it signs a vote.
    pub rejected_vote: Option<String>,
    /// Whether another node has voted with this validator's key at that height, and this node cannot
    /// continue from those votes: it is in an earlier round, or their lock blocks its prevotes.
    pub needs_previous_node: bool,
    /// Epoch of that height.
    pub epoch: Epoch,
    /// Skip count of that round.
    pub skip: Skip,
    /// Proposer of that round.
    pub proposer: Option<Address>,
    /// Whether that is this node.
    pub is_proposer: bool,
    /// The other nodes that will probably build the next blocks, and so need transactions first.
    pub next_proposers: Vec<NodeId>,
    /// Whether this node is in the committee of the height.
    pub is_validator: bool,
    /// Height that the node's source of blocks says to have; 0 where the engine asks none.
    pub heard: Height,
    /// Whether a block source has confirmed the head of the chain since the process started.
    pub source_confirmed_head: bool,
    /// Peers with an open consensus connection.
    pub peers: Vec<NodeId>,
    /// Rounds above 0 since the start of the process.
    pub timeouts: u64,
    /// Blocks since then that another validator built than the one before.
    pub leader_changes: u64,
    /// Leaders since then that were replaced in their turn and had not handed over.
    pub leader_failures: u64,
}
