//! `ande tx verify`: checks a proof file against L1.

use std::path::PathBuf;

use ande_client::tx::{files, rejection};
use ande_primitives::forks::date;
use ande_rpc::delay::{Delay, ProofError};
use clap::Args;
use eyre::Result;
use serde_json::json;

use super::args::L1Args;
use crate::output::{BadNews, Output};

#[derive(Debug, Args)]
pub(super) struct VerifyArgs {
    /// The proof file
    proof: PathBuf,
    #[command(flatten)]
    l1: L1Args,
}

impl VerifyArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let proof = files::read_proof(&self.proof)?;
        let reject = |error: ProofError| {
            let result = json!({ "valid": false, "reason": error.to_string() });
            output.show(&result, |_| rejection(error) + "\n")?;
            Err(BadNews.into())
        };
        // A proof of another chain is invalid here, whether or not this chain has a sponsor.
        if let Err(error) = self.l1.open().await?.check_chain(&proof) {
            return reject(error);
        }
        let sponsor = self.l1.open_sponsor().await?;
        let delay = match sponsor.verify(&proof).await? {
            Ok(delay) => delay,
            Err(error) => return reject(error),
        };
        let is_sponsored = sponsor.has_paid(&delay).await?;
        let result = json!({ "valid": true, "delay": delay, "sponsored": is_sponsored });
        let paid = if is_sponsored { "has already paid" } else { "has not paid" };
        output.show(&result, |_| {
            format!(
                "{}the proof is valid, and the sponsor {paid} for this nonce\n",
                describe(&delay)
            )
        })
    }
}

/// Formats one line per fact.
pub(super) fn describe(delay: &Delay) -> String {
    let seconds = delay.delay_ms / 1000;
    let rows = [
        ("transaction", delay.transaction.to_string()),
        ("sender", format!("{}, nonce {}", delay.sender, delay.nonce)),
        ("accepted by", format!("weight {} of {}", delay.signed_weight, delay.total_weight)),
        ("not included", format!("at block {}, {seconds} s later", delay.height)),
        ("expires", date(delay.expires_at)),
    ];
    rows.iter().map(|(name, value)| format!("{name:14}{value}\n")).collect()
}
