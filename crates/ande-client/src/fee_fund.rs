//! The commands that send a transaction to the fee fund.

use alloy::{
    contract::RawCallBuilder,
    primitives::{Address, B256, U256},
    providers::{DynProvider, Provider as _},
    rpc::types::TransactionReceipt,
    sol_types::SolCall as _,
};
use ande_client::{
    address::parse_address,
    amount::{format_tokens, parse_tokens},
    provider::provider,
    send::Call,
};
use ande_contracts::CREATE2_FACTORY;
use ande_deploy::genesis::L2_CHAIN_ID;
use ande_fees::{AndeFees, FUND};
use clap::{Args, Subcommand};
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use serde::Serialize;
use url::Url;

use crate::{
    commands::{
        bridge::{Payer, WITHDRAWAL_GAS, check_ether_withdrawal},
        join::Source,
    },
    config_file::local_url,
    deployment::ChainArgs,
    output::Output,
    sender::{SendMode, Sender, Step, describe},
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

/// The result of a command.
#[derive(Debug, Default, Serialize)]
struct Done {
    steps: Vec<Step>,
    /// The number of the withdrawal to L1, if the command started one.
    number: Option<u64>,
    /// Empty after a dry run.
    state: String,
}

/// A connection to the rollup, with the paying account.
struct Rollup {
    url: Url,
    provider: DynProvider,
    chain_id: u64,
    sender: Sender,
    has_fund: bool,
}

impl FundCommand {
    pub(super) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let done = match self {
            Self::Deploy(send) => send.open(chain).await?.deploy().await?,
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
    async fn open(&self, chain: &ChainArgs) -> Result<Rollup> {
        let sender = self.mode.sender(|| self.payer.key())?;
        let url = match &self.node {
            Some(url) => url.clone(),
            None => {
                let config = chain.node()?.wrap_err("no rollup node: pass --node or --config")?;
                local_url(config.ops_listen).parse()?
            }
        };
        let provider = provider(&url)?;
        let code = provider.get_code_at(FUND).await;
        let code = code.wrap_err_with(|| format!("the rollup node at {url} does not respond"))?;
        let chain_id = provider.get_chain_id().await?;
        match trusted_chain_id(chain).await? {
            Some(trusted) => ensure!(
                chain_id == trusted,
                "the node at {url} serves chain {chain_id} instead of {trusted}; pass another --node"
            ),
            // A transaction for a test chain's ID can spend nothing on another chain.
            None => ensure!(
                chain_id == L2_CHAIN_ID || ande_l1::is_development_chain_id(chain_id),
                "only the node says that the rollup is chain {chain_id}, and a dishonest node could \
                 have you pay on another chain: pass --network, --config, or --consensus with \
                 --l1-rpc"
            ),
        }
        Ok(Rollup { url, provider, chain_id, sender, has_fund: !code.is_empty() })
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
    async fn collect(self, chain: &ChainArgs) -> Result<Done> {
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
        let (mut done, receipt) = rollup.send(call.gas(WITHDRAWAL_GAS)).await?;
        if let Some(paid) = receipt.as_ref().and_then(|it| it.decoded_log::<AndeFees::PaidOut>()) {
            let (ether, number) = (format_tokens(paid.amount), paid.number);
            done.number = Some(number);
            done.state = format!(
                "withdrew {ether} ether to {to}; after the delay, run: ande bridge claim {number}"
            );
        } else if let Some(paid) = receipt.and_then(|it| it.decoded_log::<AndeFees::Withdrawn>()) {
            done.state = format!("paid {} ether to {to} on the rollup", format_tokens(paid.amount));
        }
        Ok(done)
    }
}

impl Rollup {
    async fn deploy(self) -> Result<Done> {
        if self.has_fund {
            let state = format!("the fee fund is already deployed at {FUND}");
            return Ok(Done { state, ..Done::default() });
        }
        ensure!(
            !self.provider.get_code_at(CREATE2_FACTORY).await?.is_empty(),
            "the chain lacks the deterministic deployer at {CREATE2_FACTORY}; create it with its \
             presigned transaction (github.com/Arachnid/deterministic-deployment-proxy), which \
             needs \"unprotectedTransactions\": true in the genesis file's config, and run this \
             command again"
        );
        let input = [B256::ZERO.as_slice(), &AndeFees::BYTECODE].concat();
        let (mut done, receipt) = self.send(Call::raw(CREATE2_FACTORY, input.into())).await?;
        done.state.extend(receipt.map(|_| format!("deployed the fee fund at {FUND}")));
        Ok(done)
    }

    async fn sponsor(self, amount: U256) -> Result<Done> {
        self.check_fund()?;
        let (mut done, receipt) =
            self.send(Call::new(FUND, &AndeFees::fundCall {}).value(amount)).await?;
        done.state
            .extend(receipt.map(|_| format!("gave the fee fund {} ether", format_tokens(amount))));
        Ok(done)
    }

    fn check_fund(&self) -> Result<()> {
        ensure!(
            self.has_fund,
            "the chain at {} has no fee fund; run `ande fees deploy` first",
            self.url
        );
        Ok(())
    }

    /// Returns an account's earnings, and fails if it has none.
    async fn earned(&self, account: Address) -> Result<U256> {
        let input = AndeFees::accountsCall { account }.abi_encode();
        let call = RawCallBuilder::new_raw(&self.provider, input.into()).to(FUND);
        let found = AndeFees::accountsCall::abi_decode_returns(&call.call().await?)?;
        ensure!(
            found.earned != 0,
            "{account} has nothing to collect, and the fund owes it {} ether; the fund credits \
             refunds to the validator key",
            format_tokens(U256::from(found.owed))
        );
        Ok(U256::from(found.earned))
    }

    /// Passes the command's only call to the sender. A call that is not sent has no receipt.
    async fn send(self, call: Call) -> Result<(Done, Option<TransactionReceipt>)> {
        let receipt = self.sender.send(&self.url, call.chain_id(self.chain_id)).await?;
        Ok((Done { steps: self.sender.finish().await?, ..Done::default() }, receipt))
    }
}
