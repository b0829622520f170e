//! The flags and the output of a membership change.

use std::{path::PathBuf, time::Duration};

use ande_config::Mode;
use ande_ops::cluster::{Change, Changed};
use clap::Args;
use humantime::parse_duration;

use crate::config_file::ConfigFile;

/// Options common to all membership changes.
#[derive(Debug, Args)]
pub(crate) struct ChangeArgs {
    /// Configuration file of the local member, whose key signs the change
    #[command(flatten)]
    config: ConfigFile,
    /// Consensus mode after the change [default: unchanged]
    #[arg(long, value_enum)]
    mode: Option<Mode>,
    /// Key file of a funded account on this chain that pays for the transaction [default: the
    /// member's key]
    #[arg(long, value_name = "FILE")]
    pay_with: Option<PathBuf>,
    /// Print the resulting members without changing anything
    #[arg(long)]
    dry_run: bool,
    /// Apply the change even though the chain may stall: a new or promoted member, or a
    /// majority of the voters, is down, behind or not ready; or L1 contracts expect the old members
    #[arg(long)]
    force: bool,
    /// Timeout for the change to be included in a block
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_duration)]
    timeout: Duration,
}

impl From<ChangeArgs> for Change {
    fn from(args: ChangeArgs) -> Self {
        let ChangeArgs { config, mode, pay_with, dry_run, force, timeout } = args;
        Self { file: config.path, mode, pay_with, dry_run, force, timeout }
    }
}

pub(super) fn lines(changed: &Changed) -> String {
    let mode = changed.mode.name();
    let mut text = match changed.first_height {
        Some(first) => format!("mode {mode} from height {first}, with members\n"),
        None => format!("would be mode {mode}, with members\n"),
    };
    for member in &changed.members {
        text.push_str(&format!("  {member}\n"));
    }
    text
}
