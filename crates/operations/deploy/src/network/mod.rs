//! Launches a production network from one file, `network.toml`, which determines every transaction.
//!
//! | Module | Purpose |
//! |---|---|
//! | `file`, `source`, `validate`, `spec` | reading `network.toml`, and its checks |
//! | `l1_checks` | the checks of the file that need L1 |
//! | `genesis`, `predeploys`, `steps` | the genesis and the transactions that follow from the file |
//! | `optional_steps` | the sponsor and the pool factory of a deployment that has begun |
//! | `rehearsal`, `launch` | executing the transactions in a local EVM, for their gas and code |
//! | `init`, `plan`, `trust`, `apply`, `verify`, `explorer` | the work of the `ande network` commands |
//! | `import` | the state of an existing chain as the genesis state |

mod apply;
mod explorer;
mod file;
mod genesis;
pub mod import;
mod init;
mod l1_checks;
mod launch;
mod optional_steps;
mod plan;
mod predeploys;
mod rehearsal;
mod source;
pub(crate) mod spec;
mod sponsor;
pub(crate) mod steps;
mod trust;
mod validate;
mod verify;

pub use self::{
    apply::Applied,
    genesis::missing_note,
    init::{KEY_FILE, SPEC_FILE, init},
    plan::{Plan, Planned, Prepared, Status},
    verify::{Findings, Verification, verify},
};
pub use crate::{deployer::ether, history::JOURNAL_FILE};
