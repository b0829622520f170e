//! Verifies proofs of delay against L1, and builds the calls that force a transaction.

pub mod files;
mod force;
mod l1;
mod transaction;

pub use self::{
    force::rejection,
    l1::{L1, Sponsor, consensus_of},
    transaction::{Named, Signed},
};
