//! Nodes, and what they say of themselves.

mod ask;
mod document;
mod ops;
mod registered;

pub(crate) use ask::{Asked, NodeArgs, ask_all, ask_one, direct_client};
pub(crate) use document::{NodeStatus, Phase, Settlement, Validator};
pub(crate) use ops::{OpsArgs, OpsEndpoint};
