//! Checks a node's configuration against its L1, its genesis and its machine.
//!
//! A node runs these checks when it starts, and `ande doctor`, `ande init` and `--check-config` run
//! them without starting a node. A failed check returns a [`PreflightError`]. Probable mistakes that do
//! not stop a node are [`remarks()`].
//!
//! Tools that write a genesis or a configuration use the same limits as the checks, such as
//! [`REACHABLE_GAS_LIMIT`].

mod admin_token;
mod attester;
mod deployment;
mod error;
mod external_services;
mod fees;
mod libraries;
mod listeners;
mod parameters;
mod posting_key;
mod remarks;
mod risks;
mod stored_data;

pub use admin_token::configured_admin_token;
pub use attester::check_attester;
pub use deployment::{check_settlement, verify_deployment};
pub use error::PreflightError;
pub use external_services::{check_celestia, check_client, check_client_secret};
pub use fees::coming_fees;
pub use libraries::check_libraries;
pub use listeners::{check_own_addresses, check_ports, listen_addresses};
pub use parameters::{check_parameter_change, lacks_for_parameters};
pub use posting_key::check_posting_key;
pub use remarks::{lacks_beacon, remarks};
pub use risks::{FORCED_PACE, REACHABLE_GAS_LIMIT, genesis_risk};
pub use stored_data::{check_chain_identity, check_slashing_protection};
