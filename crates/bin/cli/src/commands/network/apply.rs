//! `ande network apply`: deploys a network, and lists its contracts.

use ande_client::text::table;
use ande_config::NetworkFile;
use ande_deploy::network::{JOURNAL_FILE, Prepared};
use clap::Args;
use eyre::Result;

use super::Target;
use crate::{commands::bridge::payer::Payer, output::Output};

/// The arguments of `ande network apply`. Without a flag for the key, it reads `deployer.key`.
#[derive(Debug, Args)]
pub(crate) struct ApplyArgs {
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    payer: Payer,
}

impl ApplyArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let prepared = Prepared::new(&self.target.file, &self.target.l1_rpc).await?;
        let applied = prepared.apply(|| self.payer.key()).await?;
        output.show(&applied, |applied| {
            let rows = applied.deployed.iter();
            let rows: Vec<_> = rows.map(|(name, at)| vec![name.clone(), at.to_string()]).collect();
            format!(
                "{}\nThe network is deployed, and the deployer has no power over it. Publish {}, {} \
                 and {JOURNAL_FILE}.\nThe chain launches when all {} validators have registered.\n",
                table(&["CONTRACT", "ADDRESS"], &rows),
                self.target.file.display(),
                NetworkFile::NAME,
                applied.validators
            )
        })
    }
}
