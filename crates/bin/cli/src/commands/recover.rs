//! `ande recover`: the escape hatch, the halt and the relaunch.

use ande_client::recovery::Recovery;
use clap::{Args, Subcommand};
use eyre::{Result, ensure};

use crate::{
    commands::parties::{Account, show_steps},
    deployment::ChainArgs,
    output::{BadNews, Output},
};

/// The subcommands of `ande recover`.
#[derive(Debug, Subcommand)]
pub(crate) enum RecoverCommand {
    /// Put overdue forced transactions into a batch, which reorgs out all unposted blocks
    ///
    /// The first run announces the escape, and a second run an hour later makes the batch.
    #[command(after_help = "Examples:\n  \
        ande recover escape --config node.toml --dry-run\n  \
        ande recover escape --config node.toml --key any.key --yes")]
    Escape(Confirmed),
    /// Halt a chain that posts no batches, which reorgs out all unposted blocks
    #[command(after_help = "Examples:\n  \
        ande recover halt --config node.toml --dry-run\n  \
        ande recover halt --config node.toml --key any.key --yes")]
    Halt(Confirmed),
    /// Restart a halted chain. From day 14 of the halt this unseats the absent validators
    #[command(after_help = "Examples:\n  \
        ande recover relaunch --config node.toml --dry-run\n  \
        ande recover relaunch --config node.toml --key any.key --yes")]
    Relaunch(Confirmed),
}

/// The account that sends, and its confirmation.
#[derive(Debug, Args)]
pub(crate) struct Confirmed {
    /// Confirm the step, which cannot be undone
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    account: Account,
}

impl RecoverCommand {
    pub(crate) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let (step, Confirmed { yes, account }) = match self {
            Self::Escape(args) => (Recovery::Escape, args),
            Self::Halt(args) => (Recovery::Halt, args),
            Self::Relaunch(args) => (Recovery::Relaunch, args),
        };
        ensure!(
            yes || !account.mode.sends(),
            "this step cannot be undone: see its effects with --dry-run, and pass --yes to confirm"
        );
        let outcome = step.run(&chain.open().await?, account.sender()?).await?;
        let obstacle = outcome.obstacle.iter().map(|reason| format!("Not possible now: {reason}."));
        let summary: Vec<_> = obstacle.chain(outcome.effects.iter().cloned()).collect();
        show_steps(&outcome, &outcome.steps, &summary.join("\n"), output)?;
        if outcome.obstacle.is_some() { Err(BadNews.into()) } else { Ok(()) }
    }
}
