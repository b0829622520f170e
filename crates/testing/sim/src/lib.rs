//! Deterministic simulation of a validator set, on one thread and in virtual time.
//!
//! A seed gives a [`Scenario`]: the validators, their stakes and a schedule of [`Fault`]s.
//! [`simulate`] runs the product's consensus engine and slashing protection for each node, with the
//! network, the disks and L1 in memory. `docs/contributors/simulation.md` lists which code is real
//! and which is a stand-in.
//!
//! | Files | Job |
//! |---|---|
//! | `scenario`, `fault`, `shrink` | draw the cluster and the faults from the seed, and shorten the schedule |
//! | `driver`, `world` | run the schedule, and hold the state that all nodes share |
//! | `invariants` | check each signature, commit and final batch when it happens |
//! | `node`, `process`, `host`, `backup` | start, crash, restart and restore the nodes |
//! | `network`, `wal`, `platform` | implement the engine's platform |
//! | `key`, `signer`, `remote_signer` | slashing protection's storage, and a remote signer with its lease |
//! | `chain`, `store`, `poster`, `l1` | stand in for the sequencer, its database, the batcher and the contracts |
//! | `parameters` | read the changes of parameters from L1, and apply them to blocks and to the engine |
//!
//! # Determinism
//!
//! Libraries also read the system's clock and entropy, for example to seed hash maps and
//! `select!`. The `ande-sim` binary therefore forks a process for each seed, in which it answers
//! those calls from [`elapsed`] and from the seed. Without that, a run is not repeatable.

mod backup;
mod chain;
mod driver;
mod fault;
mod host;
mod invariants;
mod key;
mod l1;
// The signer is a binary, so its lease rules cannot be a dependency.
#[allow(dead_code)]
#[path = "../../../bin/signer/src/lease.rs"]
mod lease;
mod network;
mod node;
mod parameters;
mod platform;
mod poster;
mod process;
mod random;
mod remote_signer;
mod scenario;
mod shrink;
mod signer;
mod store;
mod wal;
mod world;

pub use driver::{Outcome, simulate};
pub use fault::Fault;
pub use invariants::{Invariant, Violation};
pub use random::Random;
pub use scenario::Scenario;
pub use shrink::shrink;
pub use world::elapsed;
