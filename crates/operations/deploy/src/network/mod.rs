//! Launches a production network from one file, `network.toml`, which determines every transaction.
//!
//! | Module | Purpose |
//! |---|---|
//! | `file`, `source`, `validate`, `roles`, `spec` | reading `network.toml`, and its checks |
//! | `bridge`, `sponsor` | the tables `[bridge]` and `[sponsor]` |
//! | `l1_checks`, `safety` | the checks of the file that need L1, and those that only a public L1 enforces |
//! | `genesis`, `predeploys`, `steps` | the genesis and the transactions that follow from the file |
//! | `earlier_release` | rejecting a network that this release cannot have deployed |
//! | `rehearsal`, `launch` | executing the transactions in a local EVM, for their gas and code |
//! | `init`, `plan`, `trust`, `apply`, `verify`, `explorer` | the work of the `ande network` commands |
//! | `import` | the state of an existing chain as the genesis state |

mod apply;
mod bridge;
pub(crate) mod core_contracts;
mod earlier_release;
mod epochs;
mod explorer;
mod file;
mod genesis;
pub mod import;
mod init;
mod l1_checks;
mod launch;
mod plan;
mod predeploys;
mod rehearsal;
mod roles;
mod safety;
mod source;
pub(crate) mod spec;
mod sponsor;
mod steps;
mod trust;
mod validate;
mod verify;

pub use self::{
    apply::Applied,
    epochs::default_schedule,
    genesis::missing_note,
    init::{KEY_FILE, SPEC_FILE, init},
    plan::{Plan, Planned, Prepared, Status},
    validate::DEFAULT_GAS_LIMIT,
    verify::{Findings, Verification, verify},
};
pub use crate::journal::JOURNAL_FILE;
