//! The transactions of a validator's owner and of its voting key.

mod consent;
mod new_key;
mod owner;
mod sweep;

pub use self::{
    new_key::NewKey,
    owner::{Duty, Owner},
    sweep::{Swept, VotingAccount},
};
