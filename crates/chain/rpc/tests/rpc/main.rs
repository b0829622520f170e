//! The surface over real sockets and a real store.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, clippy::disallowed_methods)]

mod acceptances;
mod ande;
mod delay;
mod eth;
mod execution;
mod fees;
mod filters;
mod fixture;
mod fuzz;
mod health;
mod hostile;
mod http;
mod ids;
mod index;
mod limits;
mod namespaces;
mod openrpc;
mod ots;
mod pruned;
mod schema;
mod schemas;
mod shares;
mod simulate;
mod socket;
mod subscriptions;
mod transaction_batches;
mod wallets;
