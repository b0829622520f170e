//! The proposals of a chain's admin, with which the parties repair its contracts.
//!
//! [`Administered`] finds the admin and the contracts that it administers. The owner makes a
//! proposal with [`propose`], directly or through its timelock. [`open_proposal`] reads it with its
//! votes, and [`describe`] puts its calls into words. Validators and attesters [`vote`], and anyone
//! can [`execute`] an approved proposal.

mod asset;
mod calls;
mod contracts;
mod owner;
mod part;
mod status;
mod voting;

pub(crate) use self::{asset::Asset, contracts::admin_of};
pub use self::{
    calls::{DescribedCall, describe},
    contracts::{Administered, BridgeContracts},
    owner::{propose, refund, replace_attesters, withdraw},
    part::{Code, Part},
    status::{Party, Proposal, Tally, Vote, Voter, open_proposal},
    voting::{Ballot, Executed, Voted, execute, vote},
};
