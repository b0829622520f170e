//! `ande network verify`: prints the differences between a network and its `network.toml`.

use std::{fmt::Write as _, path::PathBuf};

use ande_deploy::network::{Verification, verify};
use clap::Args;
use eyre::Result;

use super::Target;
use crate::output::{BadNews, Output};

/// The arguments of `ande network verify`.
#[derive(Debug, Args)]
pub(crate) struct VerifyArgs {
    #[command(flatten)]
    target: Target,
    /// Also write the compiler input, compiler version and constructor arguments that a block
    /// explorer needs into this directory
    #[arg(long, value_name = "DIR")]
    explorer: Option<PathBuf>,
    /// The unpacked npm package @openzeppelin/contracts, whose sources --explorer includes
    #[arg(long, value_name = "DIR", default_value = "node_modules/@openzeppelin/contracts")]
    openzeppelin: PathBuf,
}

impl VerifyArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let explorer = self.explorer.as_deref().map(|dir| (dir, self.openzeppelin.as_path()));
        let verification = verify(&self.target.file, &self.target.l1_rpc, explorer).await?;
        output.show(&verification.findings, |_| text(&verification))?;
        if verification.findings.differences.is_empty() { Ok(()) } else { Err(BadNews.into()) }
    }
}

fn text(verification: &Verification) -> String {
    let Verification { findings, transactions, contracts, genesis_hash } = verification;
    let mut text = String::new();
    for (label, lines) in [
        ("code", &findings.implementations),
        ("differs", &findings.differences),
        ("note", &findings.notes),
    ] {
        for line in lines {
            let _ = writeln!(text, "{label}: {line}");
        }
    }
    if findings.differences.is_empty() {
        let _ = writeln!(
            text,
            "The {} transactions, the code of {} contracts, the parameters, the roles and the \
                 genesis {} are those of the file.\nThe deployer has no power, and left no role or \
                 operation behind.",
            transactions, contracts, genesis_hash
        );
    }
    text
}
