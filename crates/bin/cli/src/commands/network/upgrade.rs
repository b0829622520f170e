//! `ande network upgrade`: has the owner propose this release's code for the chain's contracts.

use ande_client::{
    owner::{Outcome, Session},
    proposal::propose,
    text::note,
};
use ande_deploy::upgrade::{Replacement, Rollup, Upgrade};
use clap::Args;
use eyre::{ContextCompat as _, Result};
use serde::Serialize;
use url::Url;

use crate::{
    commands::{
        owner,
        parties::{Account, open_admin},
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
    /// JSON-RPC endpoint of a rollup node. A chain with a bridge needs it or --l1-only
    #[arg(long, value_name = "URL")]
    node: Option<Url>,
    /// Leave the contracts on the rollup as they are, for example while no node runs
    #[arg(long, conflicts_with = "node")]
    l1_only: bool,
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
        let (deployment, contracts) = open_admin(&self.chain).await?;
        let rollup = match contracts.bridge() {
            Ok(_) if !self.l1_only => Some(self.rollup()?),
            _ => None,
        };
        let mut upgrade = Upgrade::find(&deployment.url, rollup, &contracts).await?;
        if upgrade.replacements.is_empty() {
            let (scope, version) =
                (if self.l1_only { " on L1" } else { "" }, env!("CARGO_PKG_VERSION"));
            let text = format!(
                "Nothing differs: the upgradeable contracts{scope} run the code of ANDE {version}.\n"
            );
            return output.show(&Upgraded { replacements: &[], outcome: None }, |_| text);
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
                "The new code is deployed. The owner can now run this command without --deploy-only.\n"
                    .into()
            });
        }
        if !upgrade.is_deployed() {
            note(
                "the new code is not deployed, so the calls below would fail; first run this \
                 command with --deploy-only and a funded key",
            );
        }
        let calls = replacements.iter().map(|it| it.call.clone()).collect();
        let session = Session::open(deployment, sender).await?.with_admin(contracts);
        let outcome = propose(session, calls).await?;
        if output.json {
            let upgraded = Upgraded { replacements, outcome: Some(&outcome) };
            return output.show(&upgraded, |_| String::new());
        }
        owner::show(&outcome, output)
    }

    fn rollup(&self) -> Result<Rollup> {
        let url = self.node.clone().wrap_err(
            "pass --node with a rollup node's URL, or --l1-only to skip the contracts on the rollup",
        )?;
        let genesis = self.chain.genesis()?.wrap_err("--node needs --network or --config")?;
        Ok(Rollup { url, chain_id: genesis.chain_id() })
    }
}
