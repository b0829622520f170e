//! The remote signer: a small program that holds a validator key and its slashing protection, so
//! that whoever controls the node cannot get the validator slashed.
//!
//! `network.rs` receives the requests of `ande-signing`, and `service.rs` answers them one at a
//! time. Three parts decide whether a request gets a signature:
//!
//! * `lease.rs` chooses the one node that may ask for votes;
//! * `ande_signing::slashing_protection` checks and records votes and checkpoints (`guards.rs`);
//! * `transactions.rs` limits transactions to a few calls and a daily fee.
//!
//! The key is in a file, a keystore or a PKCS#11 token (`key_store/`). All other state is in one
//! directory (`directory.rs`).
//!
//! # Invariants
//!
//! * Nothing that a node sends can lower the slashing protection, unless it includes the private key.
//! * The key leaves the signer only after its operator has allowed that on the signer's machine. The
//!   signer records the export before it responds, and signs nothing afterwards.

mod cli;
mod config;
mod directory;
mod guards;
mod init;
mod key_store;
mod lease;
mod network;
mod service;
mod transactions;

fn main() -> std::process::ExitCode {
    cli::main()
}
