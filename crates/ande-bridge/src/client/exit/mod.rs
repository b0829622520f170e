//! `ande bridge exit`: finds everything that an account holds in the exit state, and pays it on L1.

mod assets;
mod deposits;
mod item;
mod report;
mod rollup;
mod search;
mod withdrawals;

use std::path::PathBuf;

use alloy::primitives::Address;
use ande_client::{address::parse_address, text::note};
use ande_contracts::AndeBridge;
use clap::Args;
use eyre::{ContextCompat as _, Result, ensure};

use self::{report::Report, rollup::Rollup, search::Search};
use super::{
    l1_bridge::{Ending, L1Bridge, Target},
    payer::Payer,
};
use crate::output::{BadNews, Output};

#[derive(Debug, Args)]
#[command(after_help = "Pays an account's ether, tokens, unclaimed withdrawals, debts and \
    undelivered deposits, with one L1 transaction each. The funds go to their holder, whoever pays \
    for the gas. Running the command again pays only what is left. --dry-run also works before \
    the bridge has ended.\n\n\
    Exits with code 3 if an item could not be found or paid.\n\n\
    Examples:\n  \
    ande bridge exit --key my.key --network network.json --node https://rollup.example --l1-rpc https://ethereum.example\n  \
    ande bridge exit --key my.key --config node.toml\n  \
    ande bridge exit --key my.key --config node.toml --from-l1 rebuilt\n  \
    ande bridge exit --account 0x70997... --config node.toml --dry-run --json")]
pub(super) struct ExitArgs {
    /// The holder [default: the paying account]
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    account: Option<Address>,
    /// L1 contract of a token pair that the bridge's factory did not create; repeatable
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    token_bridge: Vec<Address>,
    /// L1 token to leave out, for example one that is not worth the gas; repeatable
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    skip_token: Vec<Address>,
    /// Rebuild the chain from L1 up to the exit block in this directory, instead of reading the
    /// data directory of --config. A second run resumes
    #[arg(long, value_name = "DIR", requires = "config")]
    from_l1: Option<PathBuf>,
    /// L1 block to start searching from, at or before the deployment of the contracts
    #[arg(long, value_name = "BLOCK", default_value_t = 0)]
    from_block: u64,
    #[command(flatten)]
    payer: Payer,
    /// Show what would be paid, and send nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    target: Target,
}

impl ExitArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let key = self.payer.key()?;
        ensure!(key.is_some() || self.dry_run, "no paying account: pass --key or --keystore");
        let payer = key.as_ref().map(|key| key.address());
        let account = self.account.or(payer).wrap_err("no holder: pass --account or --key")?;
        let bridge = self.target.open().await?;
        let ending = bridge.ending().await?;
        if !ending.has_ended {
            let text = format!("the bridge has not ended: {}", ending.time_words());
            ensure!(self.dry_run, "{text}. --dry-run shows what an exit would pay now");
            note(&text);
        }
        note(&format!("exit state: {}", ending.state_words()));

        let rollup = self.rollup(&ending).await?;
        let report = self.search(&bridge, &ending, &rollup, account, payer).await;
        rollup.close().await;
        let mut report = report?;
        if let Some(key) = key.filter(|_| !self.dry_run) {
            for item in &mut report.items {
                item.pay(&bridge, &key).await;
            }
        }
        report.add_up();
        output.show(&report, Report::text)?;
        if report.is_complete() { Ok(()) } else { Err(BadNews.into()) }
    }

    async fn rollup(&self, ending: &Ending) -> Result<Rollup> {
        if ending.state_root.is_zero() {
            return Ok(Rollup::Empty);
        }
        match (self.target.config()?, &self.from_l1) {
            (Some(config), Some(dir)) => {
                Rollup::rebuilt(config, dir, self.from_block, ending.height).await
            }
            (Some(config), None) => Rollup::stored(config, ending.height).await,
            (None, _) => {
                let node = self.target.node.as_ref();
                Rollup::node(
                    node.wrap_err("an exit needs the rollup's state: pass --node or --config")?,
                    ending.height,
                )
            }
        }
    }

    async fn search(
        &self,
        bridge: &L1Bridge,
        ending: &Ending,
        rollup: &Rollup,
        account: Address,
        payer: Option<Address>,
    ) -> Result<Report> {
        let holder = rollup.verified_account(account, ending).await?;
        let mut report = Report::new(account, ending);
        let assets = assets::find(bridge, &self.token_bridge, &self.skip_token, &mut report).await;
        let exit = bridge.ask(&AndeBridge::exitCall {}).await?;
        let search = Search { bridge, exit, rollup, account, assets: &assets };
        // A withdrawal also pays its recipient's debts, which would then be listed twice.
        for asset in &assets {
            let found = search.debt(asset).await;
            report.add(&format!("the debt in {}", asset.name()), found);
        }
        let found = search.withdrawals(&mut report).await;
        report.add("withdrawals", found.map(|()| None));
        let found = search.deposits(self.from_block, &mut report).await;
        report.add("deposits", found.map(|()| None));
        for asset in &assets {
            let found = search.balance(asset, &holder, payer).await;
            report.add(&format!("the balance in {}", asset.name()), found);
        }
        Ok(report)
    }
}
