//! The settlement chain as nodes see it, one file per subject.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs, unreachable_pub)]

mod beacon;
mod bridge;
mod common;
mod deployment;
mod endpoints;
mod gateways;
mod providers;
mod reader;
mod responses;
mod transactions;
