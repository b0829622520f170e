//! The real `ande-signer` binary, with a client in the place of a node.

#![allow(clippy::unwrap_used, clippy::panic, missing_docs, unreachable_pub)]

mod acceptances;
mod crashes;
mod harness;
mod key_stores;
mod mistakes;
mod requests;
