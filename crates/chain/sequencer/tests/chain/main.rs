//! The chain over a real store and executor: what it promises to every engine.
#![allow(clippy::unwrap_used, clippy::panic, missing_docs, unreachable_pub)]

mod bridge;
mod client;
mod directory;
mod evm;
mod fees;
mod fixture;
mod forced;
mod forks;
mod full_pool;
mod gossip;
mod inclusion_lists;
mod intake;
mod lists;
mod locked;
mod mutated_transactions;
mod none;
mod slow;
