//! Creates networks: the genesis, the transactions on L1, and the files of the nodes.
//!
//! A deployment is a list of steps. Each step is one transaction of an unused account with a fixed
//! nonce, so all addresses are known before the genesis is built, the account's nonce is the
//! progress, and no transaction can take effect twice. One loop sends the steps of every deployment:
//!
//! - [`network`] launches a production network from `network.toml`.
//! - [`running_chain`] adds contracts to a cluster that already runs.
//! - [`development`] deploys the test contracts of devnets, and rejects any L1 that is not local.
//!
//! [`genesis`], [`gate`] and [`fees`] build a genesis, [`nodes`] writes the nodes' files, and
//! [`upgrade`] moves a chain's contracts to this release's code.

mod contracts;
mod deployer;
pub mod development;
pub mod fees;
pub mod gate;
pub mod genesis;
mod history;
mod implementations;
mod journal;
mod l1;
pub mod network;
pub mod nodes;
mod plan;
mod profile;
pub mod running_chain;
mod step;
pub mod upgrade;
mod write;

pub use self::{
    plan::{Contracts, DeployPlan},
    profile::Profile,
};
