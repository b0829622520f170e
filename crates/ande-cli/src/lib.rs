//! `ande`: what operators and validators do from a shell.
//!
//! Answers go to standard output, as text or with `--json` as one JSON document; what happens
//! meanwhile and errors go to standard error.
//!
//! | Where | What |
//! |---|---|
//! | `cli` | the command line: finds the command and gives the exit code |
//! | `commands` | a file or folder for each command, called like it |
//! | `deployment`, `config_file` | which chain and which node are meant: `--config`, `--l1-rpc`, `--consensus` |
//! | `validators`, `events`, `send`, `signed` | what the contracts say, and what is sent to them |
//! | `nodes`, `diagnosis` | what nodes say of themselves, and what follows from it |
//! | `output`, `amount`, `password` | how people are answered and asked |
//! | `reference`, `exit_codes` | `docs/cli.md` and `docs/errors.md` |

mod address;
mod amount;
mod cli;
mod commands;
mod config_file;
mod deployment;
mod diagnosis;
mod events;
mod exit_codes;
mod nodes;
mod output;
mod password;
mod reference;
mod send;
mod signed;
mod validators;

pub use cli::main;
pub use reference::{errors, reference};
