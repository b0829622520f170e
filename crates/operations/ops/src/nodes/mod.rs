//! Finds the nodes of a chain, reads their status, and sends them admin requests.

mod ask;
mod discovery;
mod document;
mod fees;
mod ops;
mod registered;
#[cfg(test)]
pub(crate) mod test_support;

pub use self::{
    ask::{Asked, ask_one, direct_client},
    discovery::{add_other_validators, ask_configured, ask_named, ask_registered, keep_one_chain},
    document::{NodeStatus, Phase, Settlement},
    fees::ask_fees,
    ops::OpsEndpoint,
};
pub(crate) use self::{
    ask::{ask_all, call_node},
    discovery::ask_peers,
    document::Validator,
};
