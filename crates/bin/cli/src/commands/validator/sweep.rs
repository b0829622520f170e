//! `ande validator sweep`: empties a voting key's accounts on the rollup, also through a remote
//! signer.

use std::path::PathBuf;

use alloy::{primitives::Address, signers::local::PrivateKeySigner};
use ande_client::{
    address::parse_address,
    amount::format_tokens,
    provider::local_url,
    validator::{Swept, VotingAccount},
    voting_key,
};
use ande_signing::remote_signer::StatementSigner;
use clap::Args;
use eyre::{ContextCompat as _, Result};
use serde_json::json;
use url::Url;

use crate::{commands::bridge::payer::Payer, deployment::ChainArgs, output::Output};

#[derive(Debug, Args)]
pub(crate) struct SweepArgs {
    /// JSON-RPC endpoint of a rollup node [default: the configured node]
    #[arg(long, value_name = "URL")]
    node: Option<Url>,
    /// Chain ID of the rollup [default: that of the configuration]
    #[arg(long, value_name = "ID")]
    l2_chain_id: Option<u64>,
    /// Key file of the voting key [default: the configuration's validator key or signer]
    #[arg(long, value_name = "FILE")]
    signer_key: Option<PathBuf>,
    /// Recipient on the rollup [default: the paying account]
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    to: Option<Address>,
    #[command(flatten)]
    payer: Payer,
    /// Only show the amounts
    #[arg(long)]
    dry_run: bool,
}

impl SweepArgs {
    pub(super) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let config = chain.node()?;
        let key: Box<dyn StatementSigner> = match (&self.signer_key, &config) {
            (Some(file), _) => Box::new(ande_signing::keys::read_validator_key(file)?),
            (None, config) => voting_key::open(
                config.as_ref().wrap_err("no voting key: pass --config or --signer-key")?,
            )?,
        };
        let chain_id = self.l2_chain_id.or(config.as_ref().map(|it| it.chain.l2_chain_id));
        let chain_id = chain_id.wrap_err("no chain ID: pass --config or --l2-chain-id")?;
        let url = match (self.node, config) {
            (Some(url), _) => url,
            (None, config) => {
                let config = config.wrap_err("no rollup node: pass --node or --config")?;
                local_url(config.ops_listen).parse()?
            }
        };
        let (from, payer) = (key.validator(), self.payer.key()?);
        let to = self.to.or(payer.as_ref().map(PrivateKeySigner::address));
        let to = to.wrap_err("no recipient: pass --to, --key or --keystore")?;
        let account = VotingAccount::new(key, url, chain_id)?;
        let Swept { refunds, ether, owed } =
            account.sweep(to, payer.as_ref(), self.dry_run).await?;
        let [refunds, ether, owed] = [refunds, ether, owed].map(format_tokens);
        let verb = if self.dry_run { "would pay" } else { "paid" };
        let mut text = format!(
            "{verb} {refunds} ether of refunds and {ether} ether of {from} to {to} on the rollup\n"
        );
        if owed != "0" {
            text +=
                &format!("the fee fund still owes {owed} ether: run this again once it has paid\n");
        }
        let done = json!({
            "dry_run": self.dry_run, "to": to, "refunds": refunds, "ether": ether, "owed": owed,
        });
        output.show(&done, |_| text)
    }
}
