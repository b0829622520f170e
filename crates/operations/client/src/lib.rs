//! A client of a chain's contracts, for the `ande` command and the other tools.
//!
//! [`deployment`] connects to the consensus contract, and [`validators`] and [`events`] read it. A
//! task describes each call as a [`send::Call`]. A [`sender::Sender`] simulates and sends that call,
//! or collects it for a Safe or a hardware wallet. [`owner`], [`validator`], [`pool`], [`fee_fund`],
//! [`proposal`], [`committee`], [`recovery`] and [`tx`] hold the tasks. Progress notes go to
//! standard error, through [`text::note`].
//!
//! [`forecast`] estimates when a validator's changes take effect, and [`removal`] reads the request
//! to remove a validator.

pub mod address;
pub mod amount;
mod base_fee;
pub mod committee;
pub mod deployment;
pub mod events;
pub mod fee_fund;
pub mod forecast;
pub mod interrupts;
pub mod owner;
pub mod pool;
pub mod proposal;
pub mod provider;
pub mod recovery;
pub mod removal;
pub mod rpc;
pub mod send;
pub mod sender;
pub mod text;
pub mod tx;
pub mod validator;
pub mod validators;
pub mod voting_key;
pub mod wait;
