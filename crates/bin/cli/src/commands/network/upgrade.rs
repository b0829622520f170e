//! `ande network upgrade`: has the owner propose this release's code for the bridge.

use ande_client::{
    owner::{Outcome, Session},
    proposal::propose,
    text::note,
};
use ande_deploy::upgrade::{Replacement, Upgrade};
use clap::Args;
use eyre::Result;
use serde::Serialize;

use crate::{
    commands::{
        owner,
        parties::{Account, open_bridge},
    },
    deployment::ChainArgs,
    output::Output,
};

/// The arguments of `ande network upgrade`.
#[derive(Debug, Args)]
pub(crate) struct UpgradeArgs {
    #[command(flatten)]
    chain: ChainArgs,
    #[command(flatten)]
    account: Account,
    /// Deploy the new code and propose nothing. Any funded key can do this for an owner that is a
    /// Safe or a hardware wallet
    #[arg(long, conflicts_with_all = ["dry_run", "safe_batch", "from"])]
    deploy_only: bool,
}

/// The result of `ande network upgrade`.
#[derive(Debug, Serialize)]
struct Upgraded<'a> {
    replacements: &'a [Replacement],
    /// Absent if the command asked for no proposal.
    #[serde(flatten)]
    outcome: Option<&'a Outcome>,
}

impl UpgradeArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let (deployment, bridge) = open_bridge(&self.chain).await?;
        let mut upgrade = Upgrade::find(&deployment.url, &bridge).await?;
        if upgrade.replacements.is_empty() {
            let text = concat!(
                "Nothing differs: the bridge runs the code of ANDE ",
                env!("CARGO_PKG_VERSION"),
                ".\n"
            );
            return output.show(&Upgraded { replacements: &[], outcome: None }, |_| text.into());
        }
        let (Account { payer, mode }, mut key) = (&self.account, None);
        let sender = mode.sender(|| {
            key = payer.key()?;
            Ok(key.clone())
        })?;
        if let Some(key) = key.filter(|_| mode.sends()) {
            upgrade.deploy(&key).await?;
        }
        let replacements = &upgrade.replacements;
        if self.deploy_only {
            return output.show(&Upgraded { replacements, outcome: None }, |_| {
                "L1 has the new code. The owner can now run this command without --deploy-only.\n"
                    .into()
            });
        }
        if !upgrade.is_deployed() {
            note(
                "L1 lacks the new code, so the calls below are not recognized yet; first run this \
                 command with --deploy-only and a funded key",
            );
        }
        let calls = replacements.iter().map(|it| it.call.clone()).collect();
        let session = Session::open(deployment, sender).await?.with_bridge(bridge);
        let outcome = propose(session, calls).await?;
        if output.json {
            let upgraded = Upgraded { replacements, outcome: Some(&outcome) };
            return output.show(&upgraded, |_| String::new());
        }
        owner::show(&outcome, output)
    }
}
