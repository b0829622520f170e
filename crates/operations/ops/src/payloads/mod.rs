//! Orders and stores the execution payloads of an external sequencer.
//!
//! [`serve`] provides the HTTP interface of arturo's "conductor", for sequencers that want a quorum
//! to order and store each [`Payload`]. `POST /commit` can require a [`Token`]. The routes and the
//! texts of a [`Refusal`] are those that existing clients match, and must not change.
//!
//! The adapter stores nothing itself. [`Log`] appends payloads to the `PayloadLog` contract on the
//! rollup. An adapter beside any node therefore gives the same responses, and a payload that it
//! calls certified is in a certified block.

mod http;
mod log;
mod parts;
mod payload;

pub use http::{Token, serve};
pub use log::{Log, Refusal};
pub use payload::Payload;
