//! `ande bridge add-token` and `tokens`.

use alloy::{
    primitives::{Address, U256},
    providers::{DynProvider, Provider as _},
};
use ande_client::{
    address::parse_address,
    send::Call,
    text::{note, table},
};
use ande_contracts::{AndeTokenFactory, CREATE2_FACTORY};
use clap::Args;
use eyre::{Context as _, Result, ensure};
use serde::Serialize;

use super::{
    client::{BridgeClient, Endpoints, unless_failed},
    sending::SendArgs,
    token::{Factory, MAX_DECIMALS, Pair, Unit, erc20},
};
use crate::{
    output::Output,
    sender::{Sender, Step, describe},
};

/// Maximum number of pairs in one listing. Anyone can create pairs, and each costs several requests.
const PAGE: u64 = 50;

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
        let factory = client.factory().await?;
        ensure!(
            !client.gate.provider().get_code_at(CREATE2_FACTORY).await?.is_empty(),
            "the rollup lacks the deterministic deployer {CREATE2_FACTORY}, which deploys the \
             token's rollup contract; ask the chain's owner"
        );
        let mut pair = factory.pair(self.token).await?;
        if pair.is_none() {
            let sent = self.create_pair(&factory, &sender).await;
            // Another account may have been faster, which serves equally well.
            pair = factory.pair(self.token).await?;
            if pair.is_none() {
                sent?;
                ensure!(!sender.sends(), "L1 does not show the new pair yet; run this again");
                note("after that transaction, run this again to get the rollup's transaction");
            }
        }
        if pair.as_ref().is_some_and(|pair| !pair.is_deployed) {
            let sent = self.deploy_gate(&client, &factory, &sender).await;
            pair = factory.pair(self.token).await?;
            if pair.as_ref().is_none_or(|pair| !pair.is_deployed) {
                sent.wrap_err(
                    "the pair exists on L1, but its rollup contract is not deployed; run this \
                     again to finish it",
                )?;
                ensure!(!sender.sends(), "the rollup lacks the contract still; run this again");
            }
        }
        output.show(&Added { steps: sender.finish().await?, pair }, |added| {
            let ready = added.pair.as_ref().filter(|pair| pair.is_deployed);
            let ready = ready.map(|Pair { token, token_gate, unit, .. }| {
                format!("{:?} ({token}) is {token_gate} on the rollup\n", unit.symbol)
            });
            describe(&added.steps) + &ready.unwrap_or_default()
        })
    }

    async fn create_pair(
        &self,
        Factory { contract, .. }: &Factory<'_>,
        sender: &Sender,
    ) -> Result<()> {
        let (token, l1) = (self.token, &self.send.endpoints.l1_rpc);
        let unit = Unit::read(token, contract.provider()).await?;
        ensure!(
            unit.decimals.is_some_and(|decimals| decimals <= MAX_DECIMALS),
            "{token} is not an ERC-20 token on L1 with at most {MAX_DECIMALS} decimals; check the \
             address"
        );
        progress(sender, &format!("creating the pair of {:?} on L1", unit.symbol));
        let call = Call::new(*contract.address(), &AndeTokenFactory::createPairCall { token });
        sender.send(l1, call).await.map(drop)
    }

    async fn deploy_gate(
        &self,
        client: &BridgeClient,
        factory: &Factory<'_>,
        sender: &Sender,
    ) -> Result<()> {
        let rollup = client.gate.provider();
        if let Some(payer) = sender.address().filter(|_| sender.sends()) {
            ensure!(
                !rollup.get_balance(payer).await?.is_zero(),
                "{payer} has no ether on the rollup for gas; get some with `ande bridge deposit`"
            );
        }
        let input = factory.contract.gateDeployment(self.token).call().await?.input;
        progress(sender, "deploying the token's contract on the rollup");
        let call = Call::raw(CREATE2_FACTORY, input).chain_id(client.l2_chain_id().await?);
        sender.send(&self.send.endpoints.node, call).await.map(drop)
    }
}

fn progress(sender: &Sender, text: &str) {
    if sender.sends() {
        note(text);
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

/// A pair with its balances in the token's smallest unit. A balance is `None` if the token does not
/// report it, or if no account was given.
#[derive(Debug, Serialize)]
struct Listed {
    #[serde(flatten)]
    pair: Pair,
    locked: Option<U256>,
    rollup_supply: Option<U256>,
    l1_balance: Option<U256>,
    rollup_balance: Option<U256>,
}

impl TokensArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let client = self.endpoints.open().await?;
        let (factory, mut listed) = (client.factory().await?, Vec::new());
        if let Some(token) = self.token {
            listed.push(self.balances(&client, factory.existing_pair(token).await?).await?);
        } else {
            let count = factory.count().await?;
            let end = self.skip.saturating_add(PAGE).min(count);
            for index in self.skip..end {
                listed.push(self.balances(&client, factory.pair_at(index).await?).await?);
            }
            if count == 0 {
                note("no token has a pair yet; create one with `ande bridge add-token`");
            } else if end < count {
                note(&format!("there are {count} pairs; list the next ones with --skip {end}"));
            }
        }
        output.show(&listed, |listed| self.lines(listed))
    }

    async fn balances(&self, client: &BridgeClient, pair: Pair) -> Result<Listed> {
        let (l1, rollup) = (client.bridge.provider(), client.gate.provider());
        let balance = async |token, chain: &DynProvider, account: Option<Address>| match account {
            Some(account) => unless_failed(erc20(token, chain).balanceOf(account).call().await),
            None => Ok(None),
        };
        let supply = erc20(pair.token_gate, rollup).totalSupply().call().await;
        Ok(Listed {
            locked: balance(pair.token, l1, Some(pair.token_bridge)).await?,
            rollup_supply: unless_failed(supply)?,
            l1_balance: balance(pair.token, l1, self.account).await?,
            rollup_balance: balance(pair.token_gate, rollup, self.account).await?,
            pair,
        })
    }

    fn lines(&self, listed: &[Listed]) -> String {
        let head =
            ["L1 TOKEN", "ROLLUP TOKEN", "LOCKED", "ON ROLLUP", "ACCOUNT L1", "ACCOUNT ROLLUP"];
        let columns = if self.account.is_some() { head.len() } else { head.len() - 2 };
        let row = |it: &Listed| {
            let Pair { token, token_gate, is_deployed, unit, .. } = &it.pair;
            let gate = if *is_deployed { token_gate.to_string() } else { "not deployed".into() };
            let amounts = [it.locked, it.rollup_supply, it.l1_balance, it.rollup_balance]
                .map(|amount| amount.map_or("-".into(), |amount| unit.format(amount)));
            [token.to_string(), gate].into_iter().chain(amounts).take(columns).collect()
        };
        table(&head[..columns], &listed.iter().map(row).collect::<Vec<_>>())
    }
}
