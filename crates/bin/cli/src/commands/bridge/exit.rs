//! `ande bridge exit`, and the sources of the exit state that need a data directory.

use std::path::{Path, PathBuf};

use alloy::primitives::Address;
use ande_bridge::client::{
    Ending, L1Bridge,
    exit::{Exit, FROM_L1, Item, LocalState, Recipient, Report, Rollup, Status, Total},
};
use ande_client::{
    address::parse_address,
    text::{note, printable, table},
};
use ande_config::NodeConfig;
use ande_contracts::AndeGate;
use ande_execution::EvmReader;
use ande_membership::present;
use ande_primitives::Height;
use ande_sync::{ExitState, ExitStateError, rebuild_up_to};
use async_trait::async_trait;
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Result, bail, ensure};

use super::{endpoints::Target, payer::Payer};
use crate::{
    commands::restore::reporter,
    output::{BadNews, Output},
    sender::{SendMode, describe},
};

#[derive(Debug, Args)]
#[command(after_help = "Pays an account's ether, WETH, tokens, unclaimed withdrawals and \
    undelivered deposits, with one L1 transaction each. Balances go to the recipient that the \
    account had named with `ande bridge exit-recipient`, and otherwise to the account's own \
    address. Running the command again pays only what is left. --dry-run also works before the \
    bridge has ended.\n\n\
    Exits with code 3 if an item could not be found or paid.\n\n\
    Examples:\n  \
    ande bridge exit --key my.key --network network.json --node https://rollup.example --l1-rpc https://ethereum.example\n  \
    ande bridge exit --key my.key --config node.toml\n  \
    ande bridge exit --key my.key --config node.toml --from-l1 rebuilt\n  \
    ande bridge exit --from 0x5aFE... --safe-batch exit.json --config node.toml\n  \
    ande bridge exit --account 0x70997... --config node.toml --dry-run --json")]
pub(super) struct ExitArgs {
    /// The holder [default: the paying account]
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    account: Option<Address>,
    /// L1 contract of a token pair that was deployed by hand for an older bridge; repeatable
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
    #[command(flatten)]
    mode: SendMode,
    #[command(flatten)]
    target: Target,
}

impl ExitArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let key = self.payer.key()?;
        let has_key = key.is_some();
        let sender = self.mode.sender(|| Ok(key))?;
        let payer = sender.address();
        let account = self.account.or(payer).wrap_err("no holder: pass --account or --key")?;
        let bridge = self.target.open().await?;
        let ending = bridge.ending().await?;
        if !ending.has_ended {
            let text = format!("the bridge has not ended: {}", ending.time_words());
            ensure!(!sender.sends(), "{text}. --dry-run shows what an exit would pay now");
            note(&text);
        }
        note(&format!("exit state: {}", ending.state_words()));

        let (token_bridges, skipped_tokens) = (self.token_bridge.clone(), self.skip_token.clone());
        let exit =
            Exit { account, payer, token_bridges, skipped_tokens, from_block: self.from_block };
        let mut report = self.search(&exit, &bridge, &ending).await?;
        report.pay(&bridge, &sender).await;
        let steps = sender.finish().await?;
        // The commands contain long proofs, so only a wallet that must send them gets them.
        let commands = if payer.is_some() && !has_key { describe(&steps) } else { String::new() };
        output.show(&report, |report| commands + &text(report))?;
        if report.is_complete() { Ok(()) } else { Err(BadNews.into()) }
    }

    /// Runs the search on the exit state that the flags select.
    async fn search(&self, exit: &Exit, bridge: &L1Bridge, ending: &Ending) -> Result<Report> {
        if ending.state_root.is_zero() {
            return exit.search(bridge, ending, &Rollup::Empty).await;
        }
        let height = ending.height;
        let stored = match (self.target.config()?, &self.from_l1) {
            (Some(config), Some(dir)) => {
                Stored::rebuild(config, dir, self.from_block, height).await?
            }
            (Some(config), None) => Stored::open(config, height).await?,
            (None, _) => {
                let node = self.target.node.as_ref();
                let node =
                    node.wrap_err("an exit needs the rollup's state: pass --node or --config")?;
                return exit.search(bridge, ending, &Rollup::node(node, height)?).await;
            }
        };
        let report = exit.search(bridge, ending, &Rollup::Stored(&stored, height)).await;
        stored.0.close().await;
        report
    }
}

/// The exit state in a data directory.
#[derive(Debug)]
struct Stored(ExitState);

impl Stored {
    /// Opens the data directory of a stopped node.
    async fn open(config: NodeConfig, height: u64) -> Result<Self> {
        let on_copy = |dir: &Path| {
            note(&format!(
                "rolling a copy of the state back to block {height}; delete {} after the exit",
                dir.display()
            ));
        };
        match ExitState::open(&present(config).await?, Height(height), on_copy).await {
            Ok(state) => Ok(Self(state)),
            Err(ExitStateError::Sync(error)) => Err(error)
                .wrap_err(format!("cannot open the data directory. Stop its node, or {FROM_L1}")),
            Err(error) => bail!("the exit needs block {height}, but {error}: {FROM_L1}"),
        }
    }

    /// Executes the batches on L1 up to the exit block, and opens the result.
    async fn rebuild(config: NodeConfig, dir: &Path, from: u64, height: u64) -> Result<Self> {
        ensure!(
            config.later_contract.is_none(),
            "the first blocks of this chain were never posted to L1. Run `ande snapshot import` \
             and `ande restore`, then exit without --from-l1"
        );
        // A subdirectory, so that a node's own data directory is never written to by mistake.
        let config = NodeConfig { data_dir: dir.join("exit-chain"), ..config };
        note(&format!("rebuilding the chain from L1 up to block {height}"));
        let rebuilt = rebuild_up_to(&config, from, Height(height), reporter()).await;
        rebuilt.wrap_err("cannot rebuild the chain from L1")?;
        Self::open(config, height).await
    }
}

#[async_trait(?Send)]
impl LocalState for Stored {
    fn evm(&self) -> &EvmReader {
        self.0.evm()
    }

    async fn withdrawal(&self, number: u64) -> Result<Option<AndeGate::Message>> {
        Ok(self.0.withdrawal(number).await?)
    }
}

fn text(report: &Report) -> String {
    let row = |item: &Item| {
        let status = match &item.status {
            Status::Due { .. } => "due".to_owned(),
            Status::Paid { transaction } => format!("paid in {transaction}"),
            Status::PaidEarlier => "paid earlier".to_owned(),
            Status::Failed { error } => format!("FAILED: {}", printable(error)),
        };
        vec![item.name(), item.asset.format(item.amount), status]
    };
    let rows: Vec<_> = report.items.iter().map(row).collect();
    let mut text =
        if rows.is_empty() { String::new() } else { table(&["ITEM", "AMOUNT", "STATUS"], &rows) };
    if let Some(Recipient { address, .. }) = &report.recipient {
        text += &format!("{} named {address} as the recipient of its balances\n", report.account);
    }
    let is_dry_run = report.items.iter().any(|item| matches!(item.status, Status::Due { .. }));
    let verb = if is_dry_run { "would pay" } else { "paid" };
    for Total { asset, to, amount } in &report.totals {
        text += &format!("{verb} {} to {to}\n", asset.format(*amount));
    }
    if report.totals.is_empty() && report.is_complete() {
        text += &format!("nothing is left to pay for {}\n", report.account);
    }
    for problem in &report.problems {
        text += &format!("INCOMPLETE: {}\n", printable(problem));
    }
    text
}
