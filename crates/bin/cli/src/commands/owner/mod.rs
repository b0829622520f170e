//! `ande owner`: the tasks of the account that owns the consensus contract.

mod fork;
mod removal;
mod screen;

use alloy::primitives::{Address, B256};
use ande_client::{
    address::parse_address,
    committee::Member,
    events::EventSearch,
    owner::{
        Assignment, Session, announce_fork, apply, cancel, cancel_fork, execute, open_registration,
        overview, set, set_allowed, set_cap, set_guardian,
    },
    proposal::{refund, replace_attesters, withdraw},
};
use clap::{Args, Subcommand};
use eyre::{Result, ensure};

use self::fork::{Announcement, ForksContract};
pub(crate) use self::screen::show;
use crate::{
    commands::parties::{Account, find_admin, open_admin},
    deployment::ChainArgs,
    output::Output,
};

/// The subcommands of `ande owner`.
#[derive(Debug, Subcommand)]
pub(crate) enum OwnerCommand {
    /// Show the owner, the parameters, the allowed accounts and the pending operations
    #[command(after_help = "Example:\n  \
        ande owner show --network network.json --l1-rpc https://l1.example")]
    Show(Search),
    /// Change parameters of the validator set, fees, blocks or batches
    ///
    /// `ande owner show` lists the parameters. Those of the validator set apply from the next frozen
    /// set. All others apply on every node after the notice period, once a quorum of validators is ready.
    #[command(after_help = "Examples:\n  \
        ande owner set minStake=2000 unbondingDelay=28d --config node.toml --key owner.key\n  \
        ande owner set minFee=0.02gwei gasLimit=100000000 --config node.toml --key owner.key\n  \
        ande owner set haltTimeout=5d --network network.json --l1-rpc https://l1.example \
        --from 0x3C44... --safe-batch halt-timeout.json")]
    Set {
        /// A parameter and its value. Stake is in tokens. Fees and durations have a unit, as in 0.02gwei or 36h
        #[arg(value_name = "NAME=VALUE", required = true, value_parser = Assignment::parse)]
        assignments: Vec<Assignment>,
        /// Earliest activation of fees, blocks and batches: a time in UTC such as
        /// 2027-03-01T12:00:00Z, or a Unix time [default: the end of the notice period]
        #[arg(long, value_name = "TIME", value_parser = fork::parse_time)]
        at: Option<u64>,
        #[command(flatten)]
        account: Account,
    },
    /// Allow accounts to register a validator
    #[command(after_help = "Example:\n  \
        ande owner allow 0x7099... --config node.toml --key owner.key")]
    Allow(Listed),
    /// Withdraw the permission to register. Validators that have registered stay
    #[command(after_help = "Example:\n  \
        ande owner disallow 0x7099... --config node.toml --key owner.key")]
    Disallow(Listed),
    #[command(flatten)]
    Removal(removal::RemovalCommand),
    /// Let anybody with enough stake register. After the launch this cannot be undone
    #[command(after_help = "Example:\n  \
        ande owner open-registration --config node.toml --key owner.key")]
    OpenRegistration(Account),
    /// Name the account that can pause the chain and strike the bridge's records
    #[command(after_help = "Example:\n  \
        ande owner set-guardian 0x90F7... --config node.toml --key owner.key")]
    SetGuardian {
        /// The new guardian, or `none`
        #[arg(value_name = "ADDRESS", value_parser = parse_guardian)]
        guardian: Address,
        #[command(flatten)]
        account: Account,
    },
    /// Announce a hard fork, which is locked in once a quorum of validators is ready
    #[command(after_help = "Example:\n  \
        ande owner schedule-fork osaka --at 2027-03-01T12:00:00Z --config node.toml --key owner.key")]
    ScheduleFork {
        #[command(flatten)]
        fork: Announcement,
        #[command(flatten)]
        contract: ForksContract,
        #[command(flatten)]
        account: Account,
    },
    /// Withdraw the announcement of a hard fork or of parameters that is not locked in yet
    #[command(after_help = "Example:\n  ande owner cancel-fork --config node.toml --key owner.key")]
    CancelFork {
        #[command(flatten)]
        contract: ForksContract,
        #[command(flatten)]
        account: Account,
    },
    /// Set the bridge's deposit cap for ether or a token. No cap limits withdrawals
    #[command(after_help = "Examples:\n  \
        ande owner cap 5000 --config node.toml --key owner.key\n  \
        ande owner cap 250000 --token 0xA0b8... --config node.toml --key owner.key")]
    Cap {
        /// The most that the bridge may hold, in ether or whole tokens. 0 stops deposits
        amount: String,
        /// Address of the token on L1 [default: ether]
        #[arg(long, value_name = "ADDRESS", value_parser = parse_account)]
        token: Option<Address>,
        #[command(flatten)]
        account: Account,
    },
    /// Propose a new attester committee
    ///
    /// On a public L1 the committee needs two members more than its threshold.
    #[command(after_help = "Example:\n  \
        ande owner replace-attesters $MEMBERS --threshold 3 --config node.toml --key owner.key")]
    ReplaceAttesters {
        /// A member's address, and the URL that serves its `ande_getAttestation`
        #[arg(value_name = "ADDRESS=URL", required = true, value_parser = Member::parse)]
        members: Vec<Member>,
        /// Number of members that must sign, which must be a majority
        #[arg(long, value_name = "COUNT")]
        threshold: usize,
        #[command(flatten)]
        account: Account,
    },
    /// Propose to pay out funds of an ended bridge that no proof assigns
    #[command(after_help = "Example:\n  \
        ande owner refund 12.5 --to 0x7099... --config node.toml --key owner.key")]
    Refund {
        /// The amount, in ether or whole tokens
        amount: String,
        /// The recipient on L1
        #[arg(long, value_name = "ADDRESS", value_parser = parse_account)]
        to: Address,
        /// Address of the token on L1 [default: ether]
        #[arg(long, value_name = "ADDRESS", value_parser = parse_account)]
        token: Option<Address>,
        #[command(flatten)]
        account: Account,
    },
    /// Withdraw the open proposal
    #[command(after_help = "Example:\n  \
        ande owner withdraw-proposal 3 --config node.toml --key owner.key")]
    WithdrawProposal {
        /// Number of the proposal, as `ande proposal show` prints it
        #[arg(value_name = "PROPOSAL")]
        id: u64,
        #[command(flatten)]
        account: Account,
    },
    /// Execute an operation of the timelock whose delay has passed
    #[command(after_help = "Example:\n  \
        ande owner execute 0x8f3a... --config node.toml --key any.key")]
    Execute(Selected),
    /// Cancel a pending operation of the timelock
    #[command(after_help = "Example:\n  \
        ande owner cancel 0x8f3a... --config node.toml --from 0x3C44... --safe-batch cancel.json")]
    Cancel(Selected),
}

/// Limits the search for the events of the timelock and the consensus contract.
#[derive(Debug, Args)]
pub(crate) struct Search {
    /// Oldest L1 block to search for events
    #[arg(long, value_name = "BLOCK", default_value_t = 0)]
    from_block: u64,
}

/// The arguments of `allow` and `disallow`.
#[derive(Debug, Args)]
pub(crate) struct Listed {
    /// Accounts that own a validator and pay its stake
    #[arg(value_name = "ADDRESS", required = true, value_parser = parse_account)]
    owners: Vec<Address>,
    #[command(flatten)]
    account: Account,
}

/// The arguments of `execute` and `cancel`.
#[derive(Debug, Args)]
pub(crate) struct Selected {
    /// ID of the operation, as `ande owner show` lists it
    #[arg(value_name = "OPERATION")]
    id: B256,
    #[command(flatten)]
    search: Search,
    #[command(flatten)]
    account: Account,
}

impl OwnerCommand {
    pub(crate) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let open = async |account: &Account| {
            let sender = account.sender()?;
            Session::open(chain.open().await?, sender).await
        };
        let open_to_decode = async |account: &Account| {
            let (sender, deployment) = (account.sender()?, chain.open().await?);
            let contracts = find_admin(chain, &deployment).await;
            let session = Session::open(deployment, sender).await?;
            eyre::Ok(contracts.into_iter().fold(session, Session::with_admin))
        };
        let outcome = match self {
            Self::Show(search) => {
                let deployment = chain.open().await?;
                let contracts = find_admin(chain, &deployment).await;
                let launched = chain.launched()?;
                let found =
                    overview(&deployment, contracts.as_ref(), launched.as_ref(), search.events())
                        .await?;
                return output.show(&found, screen::overview);
            }
            Self::Set { assignments, at, account } => {
                let session = open(&account).await?;
                apply(set(&session, &assignments, chain.launched()?.as_ref(), at).await?, session)
                    .await
            }
            Self::Allow(Listed { owners, account }) => {
                let session = open(&account).await?;
                apply(set_allowed(&session, &owners, true).await?, session).await
            }
            Self::Disallow(Listed { owners, account }) => {
                let session = open(&account).await?;
                apply(set_allowed(&session, &owners, false).await?, session).await
            }
            Self::Removal(command) => command.run(chain).await,
            Self::OpenRegistration(account) => {
                let session = open(&account).await?;
                apply(vec![open_registration(&session).await?], session).await
            }
            Self::SetGuardian { guardian, account } => {
                let session = open(&account).await?;
                apply(vec![set_guardian(&session, guardian).await?], session).await
            }
            Self::ScheduleFork { fork, contract, account } => {
                let session = open(&account).await?;
                apply(
                    vec![
                        announce_fork(
                            &session,
                            contract.forks,
                            chain.genesis()?,
                            fork.fork,
                            fork.at,
                        )
                        .await?,
                    ],
                    session,
                )
                .await
            }
            Self::CancelFork { contract, account } => {
                let session = open(&account).await?;
                apply(vec![cancel_fork(&session, contract.forks, chain.genesis()?).await?], session)
                    .await
            }
            Self::Cap { amount, token, account } => {
                let session = admin_session(chain, &account).await?;
                apply(vec![set_cap(&session, token, &amount).await?], session).await
            }
            Self::ReplaceAttesters { members, threshold, account } => {
                let session = admin_session(chain, &account).await?;
                apply(vec![replace_attesters(&session, members, threshold).await?], session).await
            }
            Self::Refund { amount, to, token, account } => {
                let session = admin_session(chain, &account).await?;
                apply(vec![refund(&session, token, to, &amount).await?], session).await
            }
            Self::WithdrawProposal { id, account } => {
                let session = admin_session(chain, &account).await?;
                apply(vec![withdraw(&session, id).await?], session).await
            }
            Self::Execute(Selected { id, search, account }) => {
                execute(open_to_decode(&account).await?, id, search.events()).await
            }
            Self::Cancel(Selected { id, search, account }) => {
                cancel(open(&account).await?, id, search.events()).await
            }
        }?;
        show(&outcome, output)
    }
}

/// Opens the owner's session for a proposal or a task on the bridge.
async fn admin_session(chain: &ChainArgs, account: &Account) -> Result<Session> {
    let (deployment, contracts) = open_admin(chain).await?;
    Ok(Session::open(deployment, account.sender()?).await?.with_admin(contracts))
}

impl Search {
    const fn events(&self) -> EventSearch {
        EventSearch::since(self.from_block)
    }
}

fn parse_account(text: &str) -> Result<Address> {
    let address = parse_address(text)?;
    ensure!(!address.is_zero(), "the zero address is not an account");
    Ok(address)
}

fn parse_guardian(text: &str) -> Result<Address> {
    if text == "none" { Ok(Address::ZERO) } else { parse_account(text) }
}
