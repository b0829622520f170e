//! The bridge between L1 and the rollup: attesters, watchers, withdrawal roots, the exit, and a client.

pub mod client;
