//! The ANDE node: the `ande-node` binary, which assembles the services and supervises them.
//!
//! Other crates do the work. `ande-config` and `ande-signing` load the settings, `ande-membership`
//! determines the validators, and `ande-sync` prepares the data directory. This crate connects
//! them to the chain, the consensus engine, the batcher, the keeper, the bridge and the RPC servers.
//!
//! # Start-up
//!
//! [`main`] parses the command line and loads the configuration. `assemble` in `node/mod.rs` then
//! does the following:
//!
//! 1. It enters the phase that applies to the next block: a configured cluster or L1 contracts.
//! 2. It opens the database and the slashing protection file (`node/storage.rs`).
//! 3. It connects to the settlement chain (L1), if there is one, and checks the deployment
//!    (`node/l1.rs`, `ande-preflight`).
//! 4. It opens the executor, the mempool and the chain (`node/chain.rs`).
//! 5. It starts the batcher and the keeper (`node/batches.rs`), the bridge's services
//!    (`node/bridge.rs`), a validator's watchers (`node/validator_duties.rs`), and the servers
//!    (`node/servers.rs`).
//! 6. It starts an engine (`node/consensus.rs`). A validator runs Tendermint consensus. A follower
//!    runs the follower engine (`node/follower.rs`) and relays its clients' transactions to the
//!    validators (`node/tx_relay.rs`). A validator with a remote signer follows until the signer
//!    serves it (`node/standby.rs`).
//!
//! # Invariants
//!
//! * Supervision is fail-stop. If one service fails or ends early, the node stops all services and
//!   exits with a [`NodeError`]. Its [exit code](EXIT_CODES) tells the process supervisor whether a
//!   restart can help.
//! * When a new era requires a restart, the node replaces its process with `exec` and passes on its
//!   listening sockets. Nothing of the old era stays in memory, and clients that connect meanwhile
//!   wait instead of being rejected.
//! * A validator's engine starts only after slashing protection has been reconciled with the
//!   consensus WAL and the chain (`node/slashing_protection.rs`).
//! * A node that detects bridge fraud stops taking blocks but keeps running, so that it can raise
//!   alerts and serve proofs (`ande-bridge`).

mod check;
mod cli;
mod error;
mod node;
mod restart;

pub use cli::{exit_codes, main, parse_arguments};
pub use error::{EXIT_CODES, NodeError};

/// The version and the commit, as `--version` prints them: `0.4.0 (abcdef123456)`.
pub const LONG_VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), " (", env!("ANDE_GIT_SHA"), ")");
