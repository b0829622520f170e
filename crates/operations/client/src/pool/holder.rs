//! The calls that need no operator: deposit, exit and redeem.

use alloy::primitives::{Address, U256};
use ande_contracts::AndePool;
use eyre::{Result, bail, ensure};

use super::{
    contract::Stage,
    session::{Payment, Session},
};
use crate::{amount::format_tokens, provider::l1_time, send::refused, validator::Owner};

impl Session {
    /// Redeems the stake token and `tokens` to `to`, by default to the account. Returns the payments.
    pub async fn redeem(&self, tokens: &[Address], to: Option<Address>) -> Result<Vec<Payment>> {
        let (pool, account) = (&self.pool, self.account);
        pool.require(Stage::Redeemable)?;
        let assets = self.with_stake_token(tokens);
        let call = AndePool::redeemCall { assets, to: to.unwrap_or(account) };
        let due = pool.contract.call_builder(&call).from(account).call().await.map_err(refused)?;
        ensure!(
            due.iter().any(|amount| !amount.is_zero()),
            "the pool owes {account} nothing; for rewards in another token, pass --token"
        );
        let receipt = self.send(&call).await?;
        let logs =
            receipt.iter().flat_map(|it| it.logs()).filter(|log| log.address() == pool.address());
        let paid = logs.filter_map(|log| log.log_decode::<AndePool::PaidOut>().ok());
        let paid = paid.map(|log| Payment { token: log.data().asset, amount: log.data().amount });
        Ok(paid.collect())
    }

    /// Approves `amount` and deposits it.
    pub async fn deposit(self, amount: U256) -> Result<Self> {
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

    /// Ends the pool. A slash has ended it already, and only needs to be recorded. `check` runs before
    /// the validator exits.
    pub async fn exit(self, check: impl AsyncFnOnce(&Owner) -> Result<()>) -> Result<Self> {
        let pool = &self.pool;
        if pool.has_unrecorded_slash {
            self.send(&AndePool::recordSlashCall).await?;
            return Ok(self);
        }
        let now = l1_time(pool.contract.provider()).await?;
        let may_end = self.account == pool.operator || now >= pool.exit_time;
        if !may_end || !matches!(pool.stage, Stage::Open | Stage::Staked) {
            bail!("nothing was sent, because {}", pool.outlook());
        }
        check(&self.owner).await?;
        self.send(&AndePool::exitCall).await?;
        Ok(self)
    }
}
