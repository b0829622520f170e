//! The commands that need no operator: deposit, exit and redeem.

use alloy::{
    eips::BlockId,
    primitives::{Address, U256},
    providers::Provider as _,
};
use ande_client::{address::parse_address, amount::format_tokens, send::refused};
use ande_contracts::AndePool;
use clap::Args;
use eyre::{ContextCompat as _, Result, bail, ensure};

use super::{
    contract::Stage,
    session::{Payment, Session, Target},
};
use crate::{commands::validator::checks::Checks, deployment::ChainArgs, output::Output};

#[derive(Debug, Args)]
pub(crate) struct RedeemArgs {
    #[command(flatten)]
    target: Target,
    /// A reward token to redeem besides the stake token; can be repeated
    #[arg(long = "token", value_name = "ADDRESS", value_parser = parse_address)]
    tokens: Vec<Address>,
    /// Recipient of the tokens [default: the account that redeems]
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    to: Option<Address>,
}

impl RedeemArgs {
    pub(super) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let session = self.target.open(chain).await?;
        let (pool, account) = (&session.pool, session.account);
        pool.require(Stage::Redeemable)?;
        let assets = session.with_stake_token(&self.tokens);
        let call = AndePool::redeemCall { assets, to: self.to.unwrap_or(account) };
        let due = pool.contract.call_builder(&call).from(account).call().await.map_err(refused)?;
        ensure!(
            due.iter().any(|amount| !amount.is_zero()),
            "the pool owes {account} nothing; for rewards in another token, pass --token"
        );
        let receipt = session.send(&call).await?;
        let logs =
            receipt.iter().flat_map(|it| it.logs()).filter(|log| log.address() == pool.address());
        let paid = logs.filter_map(|log| log.log_decode::<AndePool::PaidOut>().ok());
        let paid = paid.map(|log| Payment { token: log.data().asset, amount: log.data().amount });
        let paid = paid.collect();
        session.finish(paid, output).await
    }
}

impl Session {
    /// Approves `amount` and deposits it.
    pub(super) async fn deposit(self, amount: U256) -> Result<Self> {
        let pool = &self.pool;
        pool.require(Stage::Open)?;
        ensure!(
            amount <= pool.capacity,
            "the bond backs only {} more tokens; deposit less, or choose another pool",
            format_tokens(pool.capacity)
        );
        self.owner.allow((self.account, pool.address()), pool.token, amount).await?;
        self.send(&AndePool::depositCall { amount }).await?;
        Ok(self)
    }

    /// Ends the pool. A slash has ended it already, and only needs to be recorded.
    pub(super) async fn exit(self, checks: &Checks) -> Result<Self> {
        let pool = &self.pool;
        if pool.has_unrecorded_slash {
            self.send(&AndePool::recordSlashCall).await?;
            return Ok(self);
        }
        let latest = pool.contract.provider().get_block(BlockId::latest()).await?;
        let now = latest.wrap_err("the L1 endpoint returned no latest block")?.header.timestamp;
        let may_end = self.account == pool.operator || now >= pool.exit_time;
        if !may_end || !matches!(pool.stage, Stage::Open | Stage::Staked) {
            bail!("nothing was sent, because {}", pool.outlook());
        }
        checks.exiting(&self.owner).await?;
        self.send(&AndePool::exitCall).await?;
        Ok(self)
    }
}
