//! `ande tx receipts`.

use std::path::PathBuf;

use ande_client::{
    text::{note, table},
    tx::{Named, files},
};
use ande_ops::delay::Receipts;
use ande_primitives::{SignedAcceptance, forks::date};
use clap::Args;
use eyre::Result;
use serde_json::json;

use super::args::{L1Args, SourceArgs, TRANSACTION_HELP};
use crate::output::{BadNews, Output};

#[derive(Debug, Args)]
pub(super) struct ReceiptsArgs {
    #[arg(help = TRANSACTION_HELP)]
    transaction: Named,
    /// Write the receipts to this new file, for `ande tx prove --receipts`
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    #[command(flatten)]
    sources: SourceArgs,
    #[command(flatten)]
    l1: L1Args,
}

impl ReceiptsArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        self.out.as_deref().map(files::check_new).transpose()?;
        let l1 = self.l1.open().await?;
        let receipts = Receipts::collect(&self.sources.open(&l1)?, self.transaction).await?;
        let file = receipts.to_file();
        if let Some(out) = self.out.filter(|_| receipts.are_enough()) {
            files::write(&out, &file)?;
        }
        let result = json!({
            "transaction": receipts.transaction.hash,
            "acceptances": receipts.acceptances,
            "signed_weight": receipts.weight(),
            "total_weight": receipts.committee.total_weight(),
            "enough": receipts.are_enough(),
        });
        output.show(&result, |_| text(&receipts))?;
        if receipts.are_enough() {
            return Ok(());
        }
        note(&receipts.shortfall());
        Err(BadNews.into())
    }
}

fn text(receipts: &Receipts) -> String {
    let row = |signed: &SignedAcceptance| {
        let member = receipts.committee.get(signed.signer)?;
        Some(vec![
            member.id.to_string(),
            member.signer.to_string(),
            member.weight.to_string(),
            signed.acceptance.height.to_string(),
            date(signed.acceptance.timestamp_ms / 1000),
        ])
    };
    let rows: Vec<_> = receipts.acceptances.iter().filter_map(row).collect();
    format!(
        "{}weight {} of {}: {} for a proof\n",
        table(&["ID", "SIGNER", "WEIGHT", "HEIGHT", "SIGNED"], &rows),
        receipts.weight(),
        receipts.committee.total_weight(),
        if receipts.are_enough() { "enough" } else { "not enough" }
    )
}
