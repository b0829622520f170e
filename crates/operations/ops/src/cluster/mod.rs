//! Changes the members of a configured validator set, and moves a chain from its L1 contract to
//! such a set.

mod change;
mod fallback;
mod members;
mod readiness;

pub use self::{
    change::{Change, Changed},
    fallback::{Proposal, agree, owner, propose},
    members::{REQUEST_TIMEOUT, local_provider, provider_of, rpc, voters, with_present_pace},
    readiness::require_fit,
};
