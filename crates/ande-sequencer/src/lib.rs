//! The sequencer of a node: one chain behind whatever consensus engine orders it.
//!
//! | Folder | What is in it |
//! |---|---|
//! | `chain/` | building, judging, committing and replaying blocks, with the rules that they obey |
//! | `pool/` | transactions from their arrival until a block has them, and who signed them |
//! | `network/` | gossip of transactions, quotas of peers and where the peers are |
//!
//! The chain takes its transactions from the pool, and the pool passes them on to the network.

mod chain;
mod config;
mod error;
mod network;
mod pool;

pub use chain::{
    Chain, ChainParts, ClockTolerance, Membership, Ordering, Replay, StoreIndex, recover,
};
pub use config::SequencerConfig;
pub use error::SequencerError;
pub use network::{Gossip, GossipPace, PeerDirectory};
#[cfg(feature = "fuzzing")]
pub use pool::fuzzing;
pub use pool::{EvmAccounts, Ingress, Novelty, Refusal, SenderCache, Taken, TransactionPool};
