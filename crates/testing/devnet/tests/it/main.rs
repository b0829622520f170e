//! Parts of local networks, one file per subject.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub)]

mod compose;
mod https;
mod process;
mod settlement;
