//! The sequencer of a node: accepts transactions, and builds, validates and commits blocks for the
//! consensus engine.
//!
//! | Folder | Main types | Job |
//! |---|---|---|
//! | `pool/` | [`Ingress`], [`TransactionPool`] | the durable mempool, around `ande-txpool` |
//! | `network/` | [`Gossip`], [`PeerDirectory`] | transaction gossip, peer quotas and discovery |
//! | `chain/` | [`Chain`], [`Replay`] | building, validating, committing and replaying blocks |
//!
//! # The life of a transaction
//!
//! 1. [`Ingress`] receives it from a client or a peer. Each peer has a token-bucket quota.
//! 2. The checks run cheapest first: encoding and policy, then signature recovery on low-priority
//!    threads, then the mempool's rules. [`SenderCache`] remembers the sender, so block execution
//!    need not recover it again.
//! 3. A client's transaction is written to the journal on disk before the client gets its hash. A
//!    peer's transaction is journaled only if no block includes it soon.
//! 4. [`Gossip`] sends it to the other validators. Under overload, only the transactions that the
//!    next blocks can reach are sent at once. Transactions that stay pending too long are
//!    rebroadcast.
//!
//! # The life of a block
//!
//! [`Chain`] implements [`Application`](ande_consensus_api::Application), the trait that the
//! consensus engine calls.
//!
//! 1. **Build.** The proposer takes forced transactions first, then the mempool's best. The block
//!    ends early when time runs short, and shrinks when too much of the chain is unposted (DA
//!    throttling).
//! 2. **Validate.** Each validator checks the header, the timestamp, forced inclusion and the
//!    [`Ordering`], executes the block, and stores it before voting. In round 0 it objects to a block
//!    that omits a due entry of its inclusion list.
//! 3. **Commit.** The certified block is stored with its certificate, then applied to the executor,
//!    and then its transactions leave the mempool.
//!
//! # Invariants
//!
//! * A block is durable in the store before the executor commits it. [`Chain::open`] replays the
//!   blocks that the executor missed in a crash.
//! * A proposer stores its block before sending it, and returns the same block for the same height
//!   and round after a restart.
//! * A node that has not read a forced transaction from L1 yet abstains on a block that includes
//!   it. The node does not declare that block invalid, and imports it if it is certified.
//! * Building and validating never wait in the signature recovery queue of clients and peers.

mod chain;
mod config;
mod error;
#[cfg(feature = "failpoints")]
pub mod faults;
mod network;
mod pool;

pub use chain::{
    Chain, ChainParts, ClockTolerance, Membership, NextReports, Ordering, Replay, StoreIndex,
    check_candidate, check_time, recover,
};
pub use config::SequencerConfig;
pub use error::SequencerError;
pub use network::{Gossip, GossipPace, PeerDirectory};
pub use pool::{EvmAccounts, Ingress, InsertOutcome, Refusal, SenderCache, Taken, TransactionPool};
