//! `ande bridge add-token` and `tokens`.

use alloy::primitives::Address;
use ande_bridge::client::{Listed, Pair};
use ande_client::{address::parse_address, sender::Step, text::table};
use clap::Args;
use eyre::Result;
use serde::Serialize;

use super::{endpoints::Endpoints, sending::SendArgs};
use crate::{output::Output, sender::describe};

#[derive(Debug, Args)]
pub(super) struct AddTokenArgs {
    /// Address of the ERC-20 token on L1
    #[arg(value_name = "L1_ADDRESS", value_parser = parse_address)]
    token: Address,
    #[command(flatten)]
    send: SendArgs,
}

#[derive(Debug, Serialize)]
struct Added {
    steps: Vec<Step>,
    /// `None` in a dry run for a token without a pair.
    pair: Option<Pair>,
}

impl AddTokenArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let (client, sender) = self.send.open().await?;
        let pair = client.add_token(&sender, self.token).await?;
        output.show(&Added { steps: sender.finish().await?, pair }, |added| {
            let ready = added.pair.as_ref().filter(|pair| pair.is_deployed);
            let ready = ready.map(|Pair { token, token_gate, unit, .. }| {
                format!("{:?} ({token}) is {token_gate} on the rollup\n", unit.symbol)
            });
            describe(&added.steps) + &ready.unwrap_or_default()
        })
    }
}

#[derive(Debug, Args)]
pub(super) struct TokensArgs {
    /// Show only this token
    #[arg(long, value_name = "L1_ADDRESS", value_parser = parse_address)]
    token: Option<Address>,
    /// Also show this account's balances on both chains
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    account: Option<Address>,
    /// Skip this many pairs; a listing has at most 50, oldest first
    #[arg(long, value_name = "COUNT", default_value_t = 0, conflicts_with = "token")]
    skip: u64,
    #[command(flatten)]
    endpoints: Endpoints,
}

impl TokensArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let client = self.endpoints.open().await?;
        let listed = client.pairs(self.token, self.account, self.skip).await?;
        output.show(&listed, |listed| self.lines(listed))
    }

    fn lines(&self, listed: &[Listed]) -> String {
        let head = [
            "L1 TOKEN",
            "ROLLUP TOKEN",
            "LOCKED",
            "CAP",
            "ON ROLLUP",
            "ACCOUNT L1",
            "ACCOUNT ROLLUP",
        ];
        let columns = if self.account.is_some() { head.len() } else { head.len() - 2 };
        let row = |it: &Listed| {
            let Pair { token, token_gate, is_deployed, unit, .. } = &it.pair;
            let gate = if *is_deployed { token_gate.to_string() } else { "not deployed".into() };
            let amounts = [it.locked, it.cap, it.rollup_supply, it.l1_balance, it.rollup_balance]
                .map(|amount| amount.map_or("-".into(), |amount| unit.format(amount)));
            [token.to_string(), gate].into_iter().chain(amounts).take(columns).collect()
        };
        table(&head[..columns], &listed.iter().map(row).collect::<Vec<_>>())
    }
}
