//! The proposals of the bridge's admin, with which the parties repair a bridge.
//!
//! [`BridgeContracts`] finds the admin and the contracts that it administers. The owner makes a
//! proposal with [`propose`], directly or through its timelock. [`describe`] puts the calls of a
//! proposal into words.

mod asset;
mod calls;
mod contracts;
mod owner;

pub(crate) use self::asset::Asset;
pub use self::{
    calls::{DescribedCall, describe},
    contracts::{BridgeContracts, Part},
    owner::propose,
};
