//! Properties of the store, one file per subject.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub)]

mod chain;
mod common;
mod corruption;
mod forced;
mod journal;
mod ledger;
mod open;
