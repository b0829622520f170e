//! Collects the validators' signed receipts for a transaction, and builds a proof of its delay.

mod prove;
mod receipts;
mod sources;

pub use self::{
    prove::{wait_for_delay, wait_for_proof},
    receipts::Receipts,
    sources::{Source, Sources},
};
