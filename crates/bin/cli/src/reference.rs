//! Generates the CLI and error references.

use std::fmt::Write as _;

use ande_node::EXIT_CODES as EXIT_CODES_OF_NODE;
use ande_rpc::ERROR_CODES;
use clap::Command;

use crate::{cli::command, exit_codes::EXIT_CODES};

/// Line width of the reference, independent of the terminal.
const WIDTH: usize = 100;

/// Generates `docs/cli.md`: the help of every command, as `ande` prints it.
#[must_use]
pub fn reference() -> String {
    let mut root = command().term_width(WIDTH).disable_help_subcommand(true);
    root.build();
    let mut text = "# CLI reference\n\n\
        The help of every `ande` command. `cargo xtask gen` generates this file from the binary.\n"
        .to_owned();
    write(&mut root, &mut text);
    text
}

/// Generates `docs/errors.md`: exit codes and JSON-RPC error codes.
#[must_use]
pub fn errors() -> String {
    let mut text = "# Exit codes and error codes\n\n\
        The exit codes of both binaries and the JSON-RPC error codes. Error messages name the \
        operation, the cause and the remedy; scripts should match on these codes instead. `cargo \
        xtask gen` generates this file.\n"
        .to_owned();
    for (program, about, table) in [
        (
            "ande-node",
            "A restart can help after code 1, but not after 77 or 78.",
            EXIT_CODES_OF_NODE,
        ),
        ("ande", "", EXIT_CODES),
    ] {
        let _ = write!(text, "\n## Exit codes of `{program}`\n\n");
        if !about.is_empty() {
            let _ = write!(text, "{about}\n\n");
        }
        text.push_str("| Code | Meaning |\n|---|---|\n");
        for (code, meaning) in table {
            let _ = writeln!(text, "| {code} | {meaning} |");
        }
    }
    text.push_str(
        "\n\
         ## JSON-RPC error codes\n\n\
         The values of `error.code` in a response. `error.message` has the details of each \
         error.\n\n\
         | Code | Meaning | Retry |\n\
         |---|---|---|\n",
    );
    for it in ERROR_CODES {
        let _ = writeln!(text, "| {} | {} | {} |", it.code, it.meaning, it.again);
    }
    text
}

fn write(command: &mut Command, text: &mut String) {
    let name = command.get_bin_name().unwrap_or(command.get_name()).to_owned();
    let help = command.render_long_help().to_string();
    let help: Vec<&str> = help.trim_end().lines().map(str::trim_end).collect();
    let _ = write!(text, "\n## `{name}`\n\n```text\n{}\n```\n", help.join("\n"));
    for sub in command.get_subcommands_mut() {
        write(sub, text);
    }
}
