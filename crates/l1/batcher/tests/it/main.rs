//! Batches on their way to the settlement chain, one file per subject.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub)]

mod backlog;
mod blobs;
mod celestia;
mod celestia_node;
mod checkpoint;
mod common;
mod crashes;
mod fees;
mod hard_times;
mod in_flight;
mod keeper;
mod new_node;
mod new_settings;
mod pools;
mod posting;
mod posting_key;
mod relayed;
mod restored;
mod staging;
