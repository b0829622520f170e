//! The `ande` command: sets up, operates and inspects chains, nodes and validators.
//!
//! This crate parses the command line, prints results and chooses the exit code. The libraries do
//! the work: [`ande_client`] calls the contracts on the settlement chain (L1), [`ande_ops`]
//! diagnoses and operates nodes, [`ande_bridge::client`] moves funds, [`ande_deploy`] creates chains,
//! [`ande_sync`] restores and verifies data, and [`ande_devnet`] runs local networks.
//!
//! [`main`] runs the command line. [`reference()`] and [`errors`] generate `docs/cli.md` and
//! `docs/errors.md` from the same definitions, and a test fails if those files are stale.
//!
//! # Invariants
//!
//! - Results go to standard output, as text or, with `--json`, as JSON. Progress, notes and errors
//!   go to standard error, with API keys removed from URLs.
//! - The exit code is 0 on success, 1 on failure, 2 for an invalid command line, and 3 when the
//!   command completed and found a problem, such as a stalled chain.
//! - Private keys and passwords are never arguments, because all local users can see arguments.
//! - Text from other nodes and from the validator registry is untrusted. Control characters are
//!   replaced or escaped before it is printed.
//! - Commands simulate each call before they send it, and sign it with a second nonce only after a
//!   confirmed block has given the first nonce to a different call.
//!
//! # Modules
//!
//! | Module | Purpose |
//! |---|---|
//! | `cli`, `help` | argument parsing, dispatch and the grouped help |
//! | `commands` | one file or folder per subcommand |
//! | `deployment`, `config_file`, `nodes` | the flags that select a chain or nodes |
//! | `sender`, `events` | the flags for sending calls and for searching events |
//! | `output`, `password` | terminal input and output |
//! | `reference`, `exit_codes` | the generated references |
//!
//! To add a subcommand, add a variant to `Command` in `cli.rs` and its name to a group in
//! `help.rs`. A test parses every example in the help.

mod cli;
mod commands;
mod config_file;
mod deployment;
mod events;
mod exit_codes;
mod forecast;
mod help;
mod nodes;
mod output;
mod password;
mod reference;
mod sender;

pub use cli::main;
pub use reference::{errors, reference};
