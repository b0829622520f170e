//! The account and the pool of one command, and the command's result.

use alloy::{
    primitives::{Address, U256},
    rpc::types::TransactionReceipt,
    sol_types::SolCall,
};
use ande_client::{address::parse_address, amount::format_tokens, send::Call, text::note};
use clap::Args;
use eyre::Result;
use serde::Serialize;

use super::contract::Pool;
use crate::{
    commands::validator::owner::{Owner, OwnerKey},
    deployment::ChainArgs,
    output::Output,
    sender::{Step, describe},
};

/// Selects a pool and the account that calls it.
#[derive(Debug, Args)]
pub(crate) struct Target {
    /// Address of the pool
    #[arg(value_name = "POOL", value_parser = parse_address)]
    pool: Address,
    #[command(flatten)]
    key: OwnerKey,
}

/// An account that calls a pool.
pub(super) struct Session {
    pub(super) account: Address,
    pub(super) pool: Pool,
    /// The pool as its validator's owner, which the validator checks and the proof of consent refer
    /// to. Its sender is `account`.
    pub(super) owner: Owner,
}

/// An amount of a token, in its smallest unit.
pub(super) struct Payment {
    pub(super) token: Address,
    pub(super) amount: U256,
}

/// Result of a subcommand that sends transactions.
#[derive(Debug, Serialize)]
pub(super) struct Done {
    pub(super) dry_run: bool,
    pool: Address,
    /// Id of the pool's validator, once it has one.
    validator: Option<u32>,
    /// The payments to the account for `redeem`, and to the pool for `collect`.
    paid: Vec<Paid>,
    outlook: Option<String>,
    steps: Vec<Step>,
}

#[derive(Debug, Serialize)]
struct Paid {
    token: Address,
    /// In the token's smallest unit.
    amount: String,
    /// The amount in whole tokens, for the stake token.
    tokens: Option<String>,
}

impl Target {
    pub(super) async fn open(&self, chain: &ChainArgs) -> Result<Session> {
        let account = Owner::open(chain, &self.key).await?;
        let pool = Pool::read(&account.deployment, self.pool).await?;
        Ok(Session {
            account: account.address,
            pool,
            owner: Owner { address: self.pool, ..account },
        })
    }
}

impl Session {
    /// Passes a call of the pool to the sender.
    pub(super) async fn send(&self, call: &impl SolCall) -> Result<Option<TransactionReceipt>> {
        send(&self.owner, Call::new(self.pool.address(), call)).await
    }

    /// Returns the stake token, followed by the other `tokens`.
    pub(super) fn with_stake_token(&self, tokens: &[Address]) -> Vec<Address> {
        let others = tokens.iter().copied().filter(|token| *token != self.pool.token);
        [self.pool.token].into_iter().chain(others).collect()
    }

    pub(super) async fn finish(self, paid: Vec<Payment>, output: Output) -> Result<()> {
        let paid = paid.into_iter().map(|Payment { token, amount }| Paid {
            token,
            amount: amount.to_string(),
            tokens: (token == self.pool.token).then(|| format_tokens(amount)),
        });
        Done { paid: paid.collect(), ..Done::new(self.owner, self.pool.address()).await? }
            .show(output)
    }
}

impl Done {
    /// Ends the sender's calls, and reads the pool's new state if they were sent.
    pub(super) async fn new(owner: Owner, pool: Address) -> Result<Self> {
        let dry_run = !owner.sender.sends();
        let mut state = None;
        if !dry_run {
            // Show the sent transactions even if this read fails, or the user would send them again.
            let read = Pool::read(&owner.deployment, pool).await;
            state = read.inspect_err(|error| note(&format!("cannot read the pool: {error}"))).ok();
        }
        Ok(Self {
            dry_run,
            pool,
            validator: state.as_ref().and_then(|it| Some(it.validator.as_ref()?.id)),
            paid: Vec::new(),
            outlook: state.as_ref().map(Pool::outlook),
            steps: owner.sender.finish().await?,
        })
    }

    pub(super) fn show(&self, output: Output) -> Result<()> {
        output.show(self, |done| {
            let mut text = describe(&done.steps);
            text.extend(done.paid.iter().map(|paid| match &paid.tokens {
                Some(tokens) => format!("paid {tokens} stake tokens\n"),
                None => format!("paid {} base units of {}\n", paid.amount, paid.token),
            }));
            text.extend(done.outlook.iter().map(|outlook| format!("{outlook}\n")));
            text
        })
    }
}

/// Passes a call of any L1 contract to the owner's sender.
pub(super) async fn send(owner: &Owner, call: Call) -> Result<Option<TransactionReceipt>> {
    owner.sender.send(&owner.deployment.url, call).await
}
