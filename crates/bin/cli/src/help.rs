//! Groups the subcommands in `ande --help` by task.
//!
//! clap has no headings for subcommands, so this module replaces the top-level help template. The
//! subcommands themselves are unchanged, and so are man pages, completions and suggestions.

use std::fmt::Write as _;

use clap::Command;

/// Each heading with its subcommands, in the order of the help.
const GROUPS: &[(&str, &[&str])] = &[
    ("Create a network", &["devnet", "network", "init"]),
    ("Set up a node", &["keys", "signer", "config", "doctor", "haproxy", "monitoring"]),
    ("Validators", &["validator", "pool", "schedule", "evidence", "cluster"]),
    ("Govern a chain", &["owner", "proposal", "attester"]),
    ("Inspect a chain", &["status", "why-stalled", "healthcheck", "tx", "batches", "fees"]),
    ("Operate running nodes", &["drain", "transfer", "pause", "resume"]),
    ("State sync and recovery", &["snapshot", "restore", "verify-l1", "recover"]),
    ("Use a chain", &["bridge", "payloads"]),
    ("Shell integration", &["completions", "man"]),
];

/// Makes the help of `command` list its subcommands under the headings of [`GROUPS`].
pub(crate) fn with_grouped_subcommands(command: Command) -> Command {
    let styles = command.get_styles();
    let (header, literal) = (styles.get_header(), styles.get_literal());
    let width = command.get_subcommands().map(|it| it.get_name().len()).max().unwrap_or(0);

    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (heading, names) in GROUPS {
        let _ = writeln!(template, "\n{header}{heading}:{header:#}");
        for subcommand in names.iter().filter_map(|name| command.find_subcommand(name)) {
            let name = subcommand.get_name();
            let about = subcommand.get_about().map(ToString::to_string).unwrap_or_default();
            let _ = writeln!(template, "  {literal}{name:width$}{literal:#}  {about}");
        }
    }
    template.push_str("\nRun `ande help <COMMAND>` for the options of a command.\n");
    let _ = write!(template, "\n{header}Options:{header:#}\n{{options}}{{after-help}}");
    command.help_template(template)
}

#[cfg(test)]
mod tests {
    use clap::error::ErrorKind;

    use super::*;
    use crate::cli::command;

    fn parse_error(words: &[&str]) -> clap::Error {
        command().try_get_matches_from(["ande"].iter().chain(words)).unwrap_err()
    }

    #[test]
    fn every_visible_subcommand_is_in_exactly_one_group() {
        let command = command();
        let visible = command.get_subcommands().filter(|it| !it.is_hide_set());
        let mut visible: Vec<_> = visible.map(Command::get_name).collect();
        let mut grouped: Vec<_> = GROUPS.iter().flat_map(|(_, names)| *names).copied().collect();
        visible.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, visible);
    }

    /// clap does not wrap the text of a template, so each line must fit a narrow terminal.
    #[test]
    fn every_form_of_help_lists_each_subcommand_on_one_line_of_at_most_80_columns() {
        for words in [&["--help"][..], &["-h"], &["help"], &[]] {
            let help = parse_error(words).to_string();
            for (heading, _) in GROUPS {
                assert!(help.contains(&format!("\n{heading}:\n")), "{help}");
            }
            for subcommand in command().get_subcommands() {
                let start = format!("  {} ", subcommand.get_name());
                let line = help.lines().find(|line| line.starts_with(&start)).unwrap();
                assert!(line.ends_with(&subcommand.get_about().unwrap().to_string()), "{line}");
                assert!(line.len() <= 80, "{line}");
            }
            assert!(help.contains("--json") && help.contains("Exit codes:"), "{help}");
        }
    }

    #[test]
    fn subcommand_help_and_suggestions_still_work() {
        let help = parse_error(&["help", "keys"]).to_string();
        assert!(help.contains("Usage: ande keys") && help.contains("Commands:"), "{help}");
        let mistyped = parse_error(&["doctr"]);
        assert_eq!(mistyped.kind(), ErrorKind::InvalidSubcommand);
        assert!(mistyped.to_string().contains("'doctor'"), "{mistyped}");
    }

    #[test]
    fn version_includes_the_commit() {
        let version = parse_error(&["--version"]).to_string();
        assert_eq!(version.trim_end(), format!("ande {}", ande_node::LONG_VERSION));
    }
}
