//! Two nodes over real sockets, and everything a hostile third one may try.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::disallowed_methods,
    unreachable_pub
)]

mod answers;
mod bodies;
mod exchange;
mod fixture;
mod requests;
mod version;
