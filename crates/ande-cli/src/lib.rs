//! The `ande` command: sets up, operates and inspects chains, nodes and validators.
//!
//! Most commands are clients. They read the contracts on the settlement chain (L1), call a node's
//! JSON-RPC or ops endpoint, or read a node's configuration file. `snapshot`, `restore` and
//! `verify-l1` run the code of [`ande_sync`] in this process. `devnet` and most of `init` are
//! implemented in [`ande_devnet`].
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
//! - The `validator` and `bridge` commands simulate each call before they send it, and sign it
//!   again only after a block has included a different transaction with the same nonce.
//!
//! # Modules
//!
//! | Module | Purpose |
//! |---|---|
//! | `cli`, `help` | argument parsing, dispatch and the grouped help |
//! | `commands` | one file or folder per subcommand |
//! | `deployment`, `config_file` | selection of the chain and node from flags and configuration |
//! | `validators`, `events` | reads of the L1 contracts |
//! | `send`, `pending_transaction` | sending calls, or writing them as `cast` commands or a Safe batch |
//! | `predeploys` | the standard contracts of a new genesis, copied from L1 |
//! | `consent` | the voting key's proof of consent for a registration or a rotation |
//! | `nodes`, `diagnosis` | status queries, and the stall diagnosis derived from them |
//! | `output`, `address`, `amount`, `password` | terminal input and output |
//! | `reference`, `exit_codes` | the generated references |
//!
//! To add a subcommand, add a variant to `Command` in `cli.rs` and its name to a group in
//! `help.rs`. A test parses every example in the help.

mod cli;
mod commands;
mod config_file;
mod consent;
mod deployment;
mod diagnosis;
mod events;
mod exit_codes;
mod help;
mod nodes;
mod output;
mod password;
mod reference;
mod sender;
mod validators;
mod voting_key;

pub use cli::main;
pub use reference::{errors, reference};
