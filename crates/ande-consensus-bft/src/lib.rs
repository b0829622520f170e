//! Byzantine fault tolerant ordering engine on Malachite.
//!
//! [`BftEngine`] implements the seam's [`OrderingEngine`](ande_consensus::OrderingEngine): a
//! stake-weighted Tendermint with its own network, log and catch-up. No type of the engine library
//! leaves this crate.
//!
//! * A value is the consensus hash of a block. Blocks travel as signed, bounded streams of parts, and
//!   large ones for many validators as erasure-coded shares.
//! * Votes are EIP-712 messages signed by the node's guarded signer and verified by recovery, so a
//!   contract can verify certificates and evidence as they are.
//! * The network admits, and relays, only verified messages of members of the validator set. It bans peers that send
//!   invalid messages or exceed their rate limit.
//! * The proposer of a round is the schedule's answer for the height and its skip count.
//! * Between heights the engine waits until there is work, here or at another validator.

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
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
mod height_sets;
mod log_file;
mod metrics;
mod network;
mod scheme;
mod service;
mod shares;
mod signing;
#[cfg(test)]
mod test_support;
mod timeouts;
mod voter;
mod wire;

pub use address::AddressError;
pub use config::BftConfig;
pub use engine::BftEngine;
pub use log_file::recover_log;
pub use metrics::export_metrics;
#[cfg(feature = "test-support")]
pub use network::Flooder;
pub use shares::ShareLinks;
pub use voter::Voter;
