//! Nodes, and what they say of themselves.

mod ask;
mod document;
mod fees;
mod fitness;
mod ops;
mod registered;
#[cfg(test)]
pub(crate) mod test_support;

pub(crate) use ask::{Asked, NodeArgs, ask_all, ask_one, ask_registered, call_node, direct_client};
pub(crate) use document::{NodeStatus, Phase, Settlement, Validator};
pub(crate) use fees::ask_fees;
pub(crate) use fitness::{Fitness, Role, ask_peers, patiently};
pub(crate) use ops::{OpsArgs, OpsEndpoint};
