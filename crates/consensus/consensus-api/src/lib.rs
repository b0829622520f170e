//! The consensus API: the traits between a consensus engine and the chain.
//!
//! An [`OrderingEngine`] decides the order of blocks. The [`Application`] builds, validates and
//! stores them. `ande-consensus-bft` and `ande_sync::follower` implement the engine, and `ande-sequencer`
//! implements the application, so neither side depends on the other's crate.
//!
//! # One height
//!
//! 1. [`Application::start_height`] returns a [`StartHeight`] with the parent block and the
//!    validator set.
//! 2. [`Application::work`] resolves when a block is worth building.
//! 3. The proposer calls [`Application::build`] for its [`Turn`]. The other validators call
//!    [`Application::validate`] on the [`Candidate`], and vote according to the [`Verdict`].
//! 4. [`Application::commit`] stores the decided block with its certificate.
//!
//! A node that catches up or follows calls [`Application::adopt`] in step 3.
//!
//! # Rules
//!
//! Every engine and the chain must keep these rules. The module `conformance`, behind the cargo
//! feature of that name, has the scenarios that every engine must pass.
//!
//! 1. Persist first. Store a message before sending it, commit a block before applying its effects,
//!    and store a batch before posting it.
//! 2. The engine commits every height once, in order, without gaps, and with its certificate.
//! 3. A block's hash does not depend on the round that decided it or on its certificate. Honest
//!    nodes may hold different certificates for one block.
//! 4. The validator set and the proposer of a height are pure functions of decided data that was
//!    stored before the height starts.
//! 5. When a fault puts the local state in doubt, the node stops voting and exits. A running engine
//!    never resets its WAL in order to continue. A damaged or outdated WAL is removed only at
//!    startup, and rule 7 still holds then.
//! 6. A node that catches up receives blocks with certificates and verifies them. A node that is
//!    behind does not propose.
//! 7. Votes and checkpoints are signed only by a [`ConsensusSigner`], which has slashing
//!    protection. Only one process holds the signer. It writes to disk before it releases a
//!    signature, and never signs two contents for one height, round and step.
//! 8. The engine's [`View`], including who leads, is only a hint for RPC, metrics and forwarding.
//!    No decision depends on it.
//!
//! # Other shared types
//!
//! The crate also holds interfaces between services that must not depend on each other:
//! [`TransactionIngress`] for the mempool, [`DataLayer`] for data availability, [`Evidence`] of
//! equivocation, and [`Transfer`] for leadership transfer.

mod application;
#[cfg(feature = "conformance")]
pub mod conformance;
mod data_layer;
mod engine;
mod evidence;
mod height_rules;
mod inclusion;
mod leadership_transfer;
mod ports;
mod seen_votes;
mod signer;
mod slashing_protection;
mod view;

pub use application::{AppError, Application, Candidate, Parent, StartHeight, Turn, Verdict};
pub use data_layer::{DataLayer, DataLayerError};
pub use engine::{EngineError, OrderingEngine};
pub use evidence::{CheckpointEvidence, Evidence, SignedCheckpoint, SignedVote};
pub use height_rules::{BuiltIn, HeaderError, StartError};
pub use inclusion::InclusionView;
pub use leadership_transfer::{Successor, Transfer};
pub use ports::{
    BatchRoom, Heads, IngressClosed, ListIngress, PeerAddress, PoolStatus, PooledEntry,
    SubmitError, TransactionIngress,
};
pub use seen_votes::SeenVotes;
pub use signer::{ConsensusSigner, NoSigner, SignError};
pub use slashing_protection::{HighWater, SlashingProtection, VoteHistory};
pub use view::{EnginePhase, SET_WAIT_NOTICE, View};
