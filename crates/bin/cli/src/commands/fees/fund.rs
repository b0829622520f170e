//! The commands that send a transaction to the fee fund.

use alloy::primitives::{Address, U256};
use ande_bridge::client::{WITHDRAWAL_GAS, check_ether_withdrawal};
use ande_client::{
    address::parse_address,
    amount::parse_tokens,
    fee_fund::{FeeFund, Outcome},
    provider::local_url,
    send::Call,
};
use ande_deploy::genesis::L2_CHAIN_ID;
use ande_primitives::fees::{AndeFees, FUND};
use clap::{Args, Subcommand};
use eyre::{ContextCompat as _, Result, ensure};
use url::Url;

use crate::{
    commands::{bridge::payer::Payer, join::Source},
    deployment::ChainArgs,
    output::Output,
    sender::{SendMode, describe},
};

#[derive(Debug, Subcommand)]
pub(super) enum FundCommand {
    /// Deploy the fee fund on a running rollup, unless it exists
    ///
    /// Any account can do this. Scheduled fees apply only once the fund is deployed.
    #[command(
        after_help = "Example:\n  ande fees deploy --network network.json --node https://rollup.example --key my.key"
    )]
    Deploy(SendArgs),
    /// Raise the base fee from zero, after a chain with free gas has switched fees on
    ///
    /// Tools such as Hardhat Ignition offer no tip while the base fee is zero. Any account can do
    /// this, once. It pays for half a block of gas.
    #[command(after_help = "Example:\n  ande fees raise-base-fee --config node.toml --key my.key")]
    RaiseBaseFee(SendArgs),
    /// Give the fee fund ether on the rollup; it pays refunds and cannot be taken back
    #[command(after_help = "Example:\n  ande fees sponsor 0.5 --config node.toml --key my.key")]
    Sponsor {
        /// Amount in ether, for example 2 or 0.5
        #[arg(value_name = "ETHER", value_parser = parse_tokens)]
        amount: U256,
        #[command(flatten)]
        send: SendArgs,
    },
    /// Take an account's earnings out of the fee fund, to L1 or on the rollup
    ///
    /// The fund credits refunds to the validator key, which needs ether on the rollup for this
    /// transaction. A running validator collects its refunds automatically.
    #[command(after_help = "Examples:\n  \
        ande fees collect --config node.toml --key keys/validator.key\n  \
        ande fees collect --network network.json --node https://rollup.example --key my.key --on-rollup --dry-run")]
    Collect(CollectArgs),
}

/// The paying account and the node to send to.
#[derive(Debug, Args)]
pub(super) struct SendArgs {
    /// JSON-RPC endpoint of a rollup node [default: the configured node]
    #[arg(long, value_name = "URL")]
    node: Option<Url>,
    #[command(flatten)]
    payer: Payer,
    #[command(flatten)]
    mode: SendMode,
}

#[derive(Debug, Args)]
pub(super) struct CollectArgs {
    #[command(flatten)]
    send: SendArgs,
    /// Recipient [default: the paying account]
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    to: Option<Address>,
    /// Pay on the rollup at once, instead of withdrawing to L1
    #[arg(long)]
    on_rollup: bool,
    /// Withdraw to L1 even if the ether may not arrive
    #[arg(long, conflicts_with = "on_rollup")]
    force: bool,
}

impl FundCommand {
    pub(super) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let done = match self {
            Self::Deploy(send) => send.open(chain).await?.deploy().await?,
            Self::RaiseBaseFee(send) => send.open(chain).await?.raise_base_fee().await?,
            Self::Sponsor { amount, send } => send.open(chain).await?.sponsor(amount).await?,
            Self::Collect(args) => args.collect(chain).await?,
        };
        output.show(&done, |done| match done.state.as_str() {
            "" => describe(&done.steps),
            state => format!("{}{state}\n", describe(&done.steps)),
        })
    }
}

impl SendArgs {
    async fn open(&self, chain: &ChainArgs) -> Result<FeeFund> {
        let sender = self.mode.sender(|| self.payer.key())?;
        let url = match &self.node {
            Some(url) => url.clone(),
            None => {
                let config = chain.node()?.wrap_err("no rollup node: pass --node or --config")?;
                local_url(config.ops_listen).parse()?
            }
        };
        FeeFund::open(url, sender, trusted_chain_id(chain).await?, L2_CHAIN_ID).await
    }
}

/// Returns the rollup's chain ID from the user's own configuration, if there is any.
async fn trusted_chain_id(chain: &ChainArgs) -> Result<Option<u64>> {
    if let Some(genesis) = chain.genesis()? {
        return Ok(Some(genesis.chain_id()));
    }
    if chain.names_contract() {
        return Ok(Some(chain.open().await?.domain().await?.l2_chain_id()));
    }
    let Ok(network) = std::env::var(Source::VARIABLE) else { return Ok(None) };
    Ok(Some(network.parse::<Source>()?.parse().await?.l2_chain_id))
}

impl CollectArgs {
    async fn collect(self, chain: &ChainArgs) -> Result<Outcome> {
        let rollup = self.send.open(chain).await?;
        rollup.check_fund()?;
        let account = rollup.sender.address();
        let to = self.to.or(account).wrap_err("no recipient: pass --to, --key or --keystore")?;
        ensure!(!to.is_zero(), "the recipient is the zero address; pass another one with --to");
        let earned = match account {
            Some(account) => rollup.earned(account).await?,
            None => U256::ZERO,
        };
        let call = if self.on_rollup {
            Call::new(FUND, &AndeFees::withdrawCall { to })
        } else {
            let urls = (rollup.url.clone(), chain.l1_url(chain.node()?.as_ref())?);
            check_ether_withdrawal(urls, to, earned, self.force).await?;
            Call::new(FUND, &AndeFees::collectCall { to })
        };
        rollup.pay_out(call.gas(WITHDRAWAL_GAS), to).await
    }
}
