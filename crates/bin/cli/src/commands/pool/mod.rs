//! `ande pool`: creates, runs and leaves fixed-term delegation pools.

mod create;
mod rewards;
mod session;
mod show;

use std::path::PathBuf;

use alloy::{primitives::U256, sol_types::SolCall};
use ande_client::{amount::parse_tokens, pool::Session, voting_key};
use ande_contracts::AndePool;
use clap::Subcommand;
use eyre::{ContextCompat as _, Result};

use self::{
    create::CreateArgs,
    rewards::{CollectArgs, RedeemArgs},
    session::{Target, finish},
    show::ShowArgs,
};
use crate::{
    commands::validator::args::{CheckArgs, NewKeyArgs, Node},
    deployment::ChainArgs,
    output::Output,
};

#[derive(Debug, Subcommand)]
pub(crate) enum PoolCommand {
    /// Create a pool with your bond, and become its operator
    ///
    /// The pool takes deposits of up to nine times the bond. Launch it within 14 days, or the bond
    /// and all deposits go back.
    #[command(after_help = "Example:\n  \
        ande pool create --config node.toml --key operator.key --bond 100 --term-days 180 \
        --commission 10")]
    Create(CreateArgs),
    /// Check that a pool is genuine, and show its terms and its stage
    #[command(after_help = "Example:\n  \
        ande pool show 0x8A79... --l1-rpc https://l1.example --consensus 0x5FbD... \
        --account 0x7099...")]
    Show(ShowArgs),
    /// Deposit stake tokens into an open pool, for as many shares
    ///
    /// A deposit cannot be withdrawn before the pool ends, and a slash can take all of it.
    #[command(after_help = "Example:\n  \
        ande pool deposit 0x8A79... --l1-rpc https://l1.example --consensus 0x5FbD... \
        --key my.key --amount 500")]
    Deposit {
        #[command(flatten)]
        target: Target,
        /// Deposit in tokens (not wei), for example 500 or 0.5
        #[arg(long, value_name = "TOKENS", value_parser = parse_tokens)]
        amount: U256,
    },
    /// Register the pool's validator and start the term (operator only)
    #[command(after_help = "Example:\n  \
        ande pool launch 0x8A79... --config node.toml --key operator.key \
        --endpoint http://node.example:8545")]
    Launch {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        checks: CheckArgs,
        #[command(flatten)]
        node: Node,
        /// Key file of the signer (voting key) [default: the configuration's validator key]
        #[arg(long, value_name = "FILE")]
        signer_key: Option<PathBuf>,
    },
    /// Claim the validator's rewards into the pool; anyone can do this
    ///
    /// Collect regularly: a slash forfeits unclaimed rewards, and so does the funder's refund 180
    /// days after a program.
    #[command(after_help = "Example:\n  \
        ande pool collect 0x8A79... --config node.toml --key my.key --rewards 0x2279...")]
    Collect(CollectArgs),
    /// End a pool, or record its slash
    ///
    /// The operator can end a pool at any time. Anyone can end it after the term, or seven days
    /// after its jailed validator could have left jail. The validators' nodes record a slash by
    /// themselves, and this command does so if none has.
    #[command(after_help = "Example:\n  \
        ande pool exit 0x8A79... --l1-rpc https://l1.example --consensus 0x5FbD... --key my.key")]
    Exit {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        checks: CheckArgs,
    },
    /// Redeem your shares, or the operator's bond and commission, from a pool that has ended
    ///
    /// Run it again for other reward tokens, or for rewards that reach the pool later.
    #[command(after_help = "Example:\n  \
        ande pool redeem 0x8A79... --l1-rpc https://l1.example --consensus 0x5FbD... --key my.key")]
    Redeem(RedeemArgs),
    /// Rotate the validator's signer, like `ande validator rotate-signer` (operator only)
    #[command(after_help = "Example:\n  \
        ande pool rotate-signer 0x8A79... --config node.toml --key operator.key \
        --new-key keys/next.key")]
    RotateSigner {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        new_key: NewKeyArgs,
    },
    /// Update the validator's node ID and endpoint; allowed once per hour (operator only)
    #[command(after_help = "Example:\n  \
        ande pool update 0x8A79... --config node.toml --key operator.key \
        --endpoint http://node.example:8545")]
    Update {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        checks: CheckArgs,
        #[command(flatten)]
        node: Node,
    },
    /// Unjail the validator; a running node does this automatically (operator only)
    #[command(after_help = "Example:\n  \
        ande pool unjail 0x8A79... --config node.toml --key operator.key")]
    Unjail {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        checks: CheckArgs,
    },
    /// After a halt, confirm that the validator is online (operator only)
    #[command(after_help = "Example:\n  \
        ande pool confirm-presence 0x8A79... --config node.toml --key operator.key")]
    ConfirmPresence {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        checks: CheckArgs,
    },
}

impl PoolCommand {
    pub(crate) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let session = match self {
            Self::Create(args) => return args.run(chain, output).await,
            Self::Show(args) => return args.run(chain, output).await,
            Self::Collect(args) => return args.run(chain, output).await,
            Self::Redeem(args) => return args.run(chain, output).await,
            Self::Deposit { target, amount } => target.open(chain).await?.deposit(amount).await?,
            Self::Exit { target, checks } => {
                let checks = checks.read(chain)?;
                target.open(chain).await?.exit(async |owner| checks.exiting(owner).await).await?
            }
            Self::Launch { target, checks, node, signer_key } => {
                let session = target.open(chain).await?;
                session.check_launch().await?;
                let voting = match signer_key {
                    Some(file) => Box::new(ande_signing::keys::read_validator_key(&file)?),
                    None => voting_key::open(
                        &chain.node()?.wrap_err("no voting key: pass --config or --signer-key")?,
                    )?,
                };
                let node_id = node.id(chain)?;
                checks.read(chain)?.registering(&session.owner, (node_id, &node.endpoint)).await?;
                session.launch(&*voting, node_id, node.endpoint).await?
            }
            Self::RotateSigner { target, new_key } => {
                target.open(chain).await?.rotate(&new_key.read().await?).await?
            }
            Self::Update { target, checks, node } => {
                let session = target.open(chain).await?;
                session.operated_validator()?;
                let node_id = node.id(chain)?;
                checks.read(chain)?.publishing(&session.owner, (node_id, &node.endpoint)).await?;
                session.update(node_id, node.endpoint).await?
            }
            Self::Unjail { target, checks } => {
                resume(&target, chain, &checks, &AndePool::unjailCall).await?
            }
            Self::ConfirmPresence { target, checks } => {
                resume(&target, chain, &checks, &AndePool::confirmPresenceCall).await?
            }
        };
        finish(chain, session, Vec::new(), output).await
    }
}

/// Sends a call that gives the validator its duties back.
async fn resume(
    target: &Target,
    chain: &ChainArgs,
    checks: &CheckArgs,
    call: &impl SolCall,
) -> Result<Session> {
    let session = target.open(chain).await?;
    session.operated_validator()?;
    checks.read(chain)?.returning().await?;
    session.send(call).await?;
    Ok(session)
}
