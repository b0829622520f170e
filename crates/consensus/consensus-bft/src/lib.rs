//! ANDE's consensus engine: stake-weighted Tendermint, as implemented by Malachite.
//!
//! [`BftEngine`] implements [`OrderingEngine`](ande_consensus_api::OrderingEngine) and is
//! configured with a [`BftConfig`]. Malachite provides the state machine, the WAL and value sync.
//! This crate adds the encoding, signatures, network and block transfer, and exports Malachite's types
//! only in [`platform`].
//!
//! # Heights and rounds
//!
//! Each height decides one block, in one or more rounds. In a round the scheduled proposer sends a
//! block, and the validators prevote and then precommit for its hash or for nil. A validator that
//! sees a quorum of prevotes (a *polka*) locks on that block. A quorum of precommits decides the
//! block and becomes its certificate. Otherwise the next round begins, with the next proposer and
//! longer timeouts.
//!
//! A quorum is more than two thirds of the stake, so no two blocks are certified for one height and
//! era while less than a third is Byzantine. Validator sets with a majority quorum tolerate only
//! crashes; Malachite gets scaled weights for them. Votes are EIP-712 messages, so the contracts
//! can verify certificates and evidence of equivocation unchanged.
//!
//! ANDE adds two things to Tendermint. The engine idles between heights until some validator has
//! work and sends a *wake call*. It also skips a proposer that is disconnected, unusually silent or
//! transferring leadership, without waiting for the propose timeout.
//!
//! # Block transfer
//!
//! The consensus value is only the block hash. The block travels as a signed stream of bounded
//! parts, and each validator executes it before prevoting for it. In round 0, a large block for
//! many validators travels as Reed-Solomon *shares* instead: the proposer deals them out by stake
//! over [`ShareLinks`], each validator publishes its own, and the shares of any two thirds of the
//! stake reconstruct the block.
//!
//! # Crash recovery and catch-up
//!
//! The consensus WAL records the inputs of the current height and is synced before a vote is
//! signed. Replaying it after a crash restores the same locks and votes. [`recover_log`] repairs a
//! torn WAL before that. Slashing protection independently rejects any conflicting signature.
//!
//! A node that is behind uses Malachite's value sync: it fetches decided blocks from peers,
//! verifies their certificates and executes them. A peer's claim to be ahead counts only with a
//! certificate, or when more stake makes that claim than can be faulty.
//!
//! # Admission control
//!
//! Only listed peers may connect to the libp2p network. Before a gossip message reaches Malachite
//! or is relayed, the node checks its encoding, its height, the sender's membership in the
//! validator set, the sender's quota, and last its signatures. Peers that exceed their rate limit
//! or keep sending invalid messages are banned.
//!
//! # Reading the code
//!
//! Start at `service`, which connects Malachite to the
//! [`Application`](ande_consensus_api::Application). `network`, `shares`, `signing` and `codec`
//! each cover one topic.

mod actors;
mod address;
mod assembly;
mod backlog;
mod certificate;
mod codec;
mod config;
mod context;
mod engine;
mod evidence;
#[cfg(feature = "test-support")]
mod forgery;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
mod height_sets;
mod log_file;
mod metrics;
mod network;
pub mod platform;
mod scheme;
mod service;
mod shares;
mod signed_part;
mod signing;
#[cfg(test)]
mod test_support;
mod timeouts;
mod timing;
mod validator_address;
mod wire;

pub use address::AddressError;
pub use config::BftConfig;
pub use engine::BftEngine;
#[cfg(feature = "test-support")]
pub use forgery::forge_proposal;
pub use log_file::{note_logged_votes, read_log, recover_log};
pub use metrics::export_metrics;
#[cfg(feature = "test-support")]
pub use network::Flooder;
pub use shares::ShareLinks;
pub use timing::Timing;

/// Maximum memory of the engine's buffers, in bytes: the backlogs of early messages and of early
/// shares, open block streams, and blocks that wait.
pub const ENGINE_MEMORY: usize =
    2 * backlog::MAX_BYTES + assembly::TOTAL_BYTES + service::BUFFERED_BLOCK_BYTES;
