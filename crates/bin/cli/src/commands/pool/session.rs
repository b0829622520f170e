//! The account and the pool of one command, and the command's result.

use alloy::primitives::Address;
use ande_client::{
    address::parse_address,
    amount::format_tokens,
    forecast::Expected,
    pool::{Payment, Pool, Session},
    sender::Step,
    text::note,
    validator::Owner,
};
use clap::Args;
use eyre::Result;
use serde::Serialize;

use crate::{
    commands::validator::args::OwnerKey, deployment::ChainArgs, forecast::annotate, output::Output,
    sender::describe,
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

/// Result of a subcommand that sends transactions.
#[derive(Debug, Serialize)]
pub(super) struct Done {
    pub(super) dry_run: bool,
    pool: Address,
    /// Id of the pool's validator, once it has one.
    validator: Option<u32>,
    /// The payments to the account for `redeem`, and to the pool for `collect`.
    paid: Vec<Paid>,
    /// The pending events of the pool's validator.
    expected: Vec<Expected>,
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
        Session::open(self.key.open(chain).await?, self.pool).await
    }
}

pub(super) async fn finish(
    chain: &ChainArgs,
    session: Session,
    paid: Vec<Payment>,
    output: Output,
) -> Result<()> {
    let paid = paid.into_iter().map(|Payment { token, amount }| Paid {
        token,
        amount: amount.to_string(),
        tokens: (token == session.pool.token).then(|| format_tokens(amount)),
    });
    Done { paid: paid.collect(), ..Done::new(chain, session.owner, session.pool.address()).await? }
        .show(output)
}

impl Done {
    /// Ends the sender's calls, and reads the pool's new state if they were sent.
    pub(super) async fn new(chain: &ChainArgs, owner: Owner, pool: Address) -> Result<Self> {
        let dry_run = !owner.sender.sends();
        let mut state = None;
        if !dry_run {
            // Show the sent transactions even if this read fails, or the user would send them again.
            let read = Pool::read(&owner.deployment, pool).await;
            state = read.inspect_err(|error| note(&format!("cannot read the pool: {error}"))).ok();
        }
        let mut expected = Vec::new();
        if let Some(validator) = state.as_mut().and_then(|it| it.validator.as_mut()) {
            annotate(chain, &owner.deployment, std::slice::from_mut(validator)).await;
            expected.clone_from(&validator.expected);
        }
        Ok(Self {
            dry_run,
            pool,
            validator: state.as_ref().and_then(|it| Some(it.validator.as_ref()?.id)),
            paid: Vec::new(),
            expected,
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
            text.extend(
                done.expected.iter().map(|it| format!("the validator {}\n", it.describe())),
            );
            text.extend(done.outlook.iter().map(|outlook| format!("{outlook}\n")));
            text
        })
    }
}
