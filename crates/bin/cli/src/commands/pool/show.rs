//! `ande pool show`.

use alloy::primitives::Address;
use ande_client::{
    address::parse_address,
    amount::{format_tokens, format_units},
    pool::{Pool, Stage},
    send::refused,
    validators::RegisteredValidator,
};
use ande_contracts::AndeToken;
use clap::Args;
use eyre::Result;
use serde::Serialize;

use super::create::{DAY_SECONDS, PERCENT_DECIMALS};
use crate::{deployment::ChainArgs, forecast::annotate, output::Output};

#[derive(Debug, Args)]
pub(crate) struct ShowArgs {
    /// Address of the pool
    #[arg(value_name = "POOL", value_parser = parse_address)]
    pool: Address,
    /// Also show this account's shares, and the stake tokens that it can redeem
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    account: Option<Address>,
}

/// A pool's terms and state. Amounts are whole stake tokens.
#[derive(Debug, Serialize)]
struct Report {
    pool: Address,
    stage: Stage,
    operator: Address,
    token: Address,
    term_seconds: u64,
    commission_percent: String,
    bond: String,
    deposits: String,
    /// The stake tokens in the pool itself. While the pool is staked, these are collected rewards.
    balance: String,
    /// The time from which anyone may end the pool.
    exit_time: u64,
    validator: Option<RegisteredValidator>,
    account: Option<Holding>,
    outlook: String,
}

#[derive(Debug, Serialize)]
struct Holding {
    shares: String,
    redeemed_shares: String,
    /// `None` until the pool is redeemable.
    redeemable: Option<String>,
}

impl ShowArgs {
    pub(super) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let deployment = chain.open().await?;
        let mut pool = Pool::read(&deployment, self.pool).await?;
        annotate(chain, &deployment, pool.validator.as_mut_slice()).await;
        let contract = &pool.contract;
        let token = AndeToken::new(pool.token, contract.provider());
        let report = Report {
            pool: self.pool,
            stage: pool.stage,
            operator: pool.operator,
            token: pool.token,
            term_seconds: contract.term().call().await?.saturating_to(),
            commission_percent: format_units(
                contract.commissionBps().call().await?,
                PERCENT_DECIMALS,
            ),
            bond: format_tokens(contract.bond().call().await?),
            deposits: format_tokens(contract.deposits().call().await?),
            balance: format_tokens(token.balanceOf(self.pool).call().await?),
            exit_time: pool.exit_time,
            account: match self.account {
                Some(account) => Some(Holding::read(&pool, account).await?),
                None => None,
            },
            outlook: pool.outlook(),
            validator: pool.validator,
        };
        output.show(&report, Report::lines)
    }
}

impl Holding {
    async fn read(pool: &Pool, account: Address) -> Result<Self> {
        let contract = &pool.contract;
        let mut redeemable = None;
        if pool.stage == Stage::Redeemable {
            let redeem = contract.redeem(vec![pool.token], account).from(account);
            redeemable = redeem.call().await.map_err(refused)?.pop().map(format_tokens);
        }
        Ok(Self {
            shares: format_tokens(contract.balanceOf(account).call().await?),
            redeemed_shares: format_tokens(contract.redeemed(account).call().await?),
            redeemable,
        })
    }
}

impl Report {
    fn lines(&self) -> String {
        let days = self.term_seconds as f64 / DAY_SECONDS as f64;
        let mut rows = vec![
            ("pool", format!("{} (genuine)", self.pool)),
            ("operator", self.operator.to_string()),
            ("token", self.token.to_string()),
            ("term", format!("{days} days")),
            ("commission", format!("{} %", self.commission_percent)),
            ("bond", format!("{} tokens", self.bond)),
            ("deposits", format!("{} tokens", self.deposits)),
            ("balance", format!("{} tokens", self.balance)),
        ];
        rows.extend(
            self.validator.iter().map(|it| ("validator", format!("{}, {}", it.id, it.status))),
        );
        if let Some(Holding { shares, redeemed_shares, redeemable }) = &self.account {
            rows.push(("shares", format!("{shares}, and {redeemed_shares} redeemed")));
            rows.extend(redeemable.iter().map(|tokens| ("redeemable", format!("{tokens} tokens"))));
        }
        let rows: String = rows.iter().map(|(name, value)| format!("{name:12}{value}\n")).collect();
        let dates = self.validator.as_ref().map(RegisteredValidator::outlook).unwrap_or_default();
        format!("{rows}{dates}{}\n", self.outlook)
    }
}
