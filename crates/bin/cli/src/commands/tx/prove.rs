//! `ande tx prove`: adds a later block to the receipts.

use std::{path::PathBuf, time::Duration};

use ande_client::{
    text::note,
    tx::{Named, files},
};
use ande_ops::delay::{Receipts, wait_for_delay, wait_for_proof};
use clap::Args;
use eyre::{Result, bail, ensure};
use humantime::parse_duration;

use super::{
    args::{L1Args, SourceArgs, TRANSACTION_HELP},
    verify::describe,
};
use crate::output::Output;

#[derive(Debug, Args)]
#[command(group(clap::ArgGroup::new("subject").required(true)))]
pub(super) struct ProveArgs {
    #[arg(help = TRANSACTION_HELP, group = "subject")]
    transaction: Option<Named>,
    /// Use the receipts in this file: that of `ande tx receipts --out`, or an expired proof
    #[arg(long, value_name = "FILE", group = "subject")]
    receipts: Option<PathBuf>,
    /// Write the proof to this new file
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    /// Maximum time to wait for a block, after the sponsor's delay has passed
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = parse_duration)]
    timeout: Duration,
    #[command(flatten)]
    sources: SourceArgs,
    #[command(flatten)]
    l1: L1Args,
}

impl ProveArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        files::check_new(&self.out)?;
        let sponsor = self.l1.open_sponsor().await?;
        let sources = self.sources.open(&sponsor.l1)?;
        let receipts = match (self.transaction, &self.receipts) {
            (Some(named), _) => Receipts::collect(&sources, named).await?,
            (None, Some(file)) => Receipts::read(&sponsor.l1, file).await?,
            (None, None) => bail!("pass a transaction or --receipts"),
        };
        ensure!(receipts.are_enough(), receipts.shortfall());
        wait_for_delay(&sponsor, &receipts).await;
        let (proof, delay) = wait_for_proof(&sponsor, &sources, &receipts, self.timeout).await?;
        files::write(&self.out, &proof)?;
        output.show(&delay, describe)?;
        note(&format!("next: ande tx force --proof {}", self.out.display()));
        Ok(())
    }
}
