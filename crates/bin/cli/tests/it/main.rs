//! The tool from the outside, one file per subject.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::disallowed_methods,
    missing_docs,
    unreachable_pub
)]

mod doctor;
mod fees;
mod haproxy;
mod init;
mod keys;
mod migration;
mod monitoring;
mod network;
mod node;
mod offline;
mod owner;
mod pending;
mod pool;
mod public_networks;
mod recover;
mod removal;
mod repair;
mod responses;
mod safe;
mod start_checks;
mod status;
mod validator;
