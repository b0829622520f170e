//! `ande pool collect` and `redeem`.

use alloy::primitives::Address;
use ande_client::{address::parse_address, pool::collect};
use clap::Args;
use eyre::Result;

use super::session::{Target, finish};
use crate::{deployment::ChainArgs, output::Output};

#[derive(Debug, Args)]
pub(crate) struct CollectArgs {
    #[command(flatten)]
    target: Target,
    /// Address of the AndeRewards contract on L1
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    rewards: Address,
    /// A reward token to collect besides the stake token; can be repeated
    #[arg(long = "token", value_name = "ADDRESS", value_parser = parse_address)]
    tokens: Vec<Address>,
    /// ID of the first reward program to read
    #[arg(long, value_name = "ID", default_value_t = 1)]
    first_program: u64,
}

impl CollectArgs {
    pub(super) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let session = self.target.open(chain).await?;
        let paid = collect(&session, self.rewards, &self.tokens, self.first_program).await?;
        finish(chain, session, paid, output).await
    }
}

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
        let paid = session.redeem(&self.tokens, self.to).await?;
        finish(chain, session, paid, output).await
    }
}
