//! `ande proposal`: reads, votes on and executes the owner's proposal.

mod screen;

use ande_client::proposal::{Ballot, Party, Proposal, Vote, execute, open_proposal, vote};
use clap::{Args, Subcommand};
use eyre::{ContextCompat as _, Result};
use serde::Serialize;

use crate::{
    commands::parties::{Account, open_admin, show_steps},
    deployment::ChainArgs,
    output::Output,
};

/// The subcommands of `ande proposal`.
#[derive(Debug, Subcommand)]
pub(crate) enum ProposalCommand {
    /// Show the open proposal's calls, votes and dates
    ///
    /// The command marks every call that it does not recognize, including an upgrade to code other
    /// than that of this release.
    #[command(after_help = "Example:\n  \
        ande proposal show --network network.json --l1-rpc https://l1.example")]
    Show,
    /// Approve the proposal as a validator's owner, a validator's voting key or an attester
    #[command(after_help = "Examples:\n  \
        ande proposal approve 3 --config node.toml --key attester.key\n  \
        ande proposal approve 3 --config node.toml --from 0x3C44... --safe-batch approve.json")]
    Approve {
        #[command(flatten)]
        voter: Voter,
        /// Approve although `ande proposal show` does not recognize every call
        #[arg(long)]
        accept_unrecognized: bool,
    },
    /// Vote against the proposal, in place of any earlier approval by the same account
    #[command(after_help = "Example:\n  ande proposal veto 3 --config node.toml --key owner.key")]
    Veto(Voter),
    /// Execute the proposal once it is due. Any funded account can do so
    #[command(after_help = "Example:\n  ande proposal execute 3 --config node.toml --key any.key")]
    Execute(Selected),
}

/// A proposal, and the account that acts on it.
#[derive(Debug, Args)]
pub(crate) struct Selected {
    /// Number of the proposal, as `ande proposal show` prints it
    #[arg(value_name = "PROPOSAL")]
    id: u64,
    #[command(flatten)]
    account: Account,
}

/// The arguments of `approve` and `veto`.
#[derive(Debug, Args)]
pub(crate) struct Voter {
    #[command(flatten)]
    selected: Selected,
    /// `validators` or `attesters`, for an account that belongs to both
    #[arg(long, value_name = "PARTY", value_parser = parse_party)]
    party: Option<Party>,
}

#[derive(Debug, Serialize)]
struct Shown {
    proposal: Option<Proposal>,
}

impl ProposalCommand {
    pub(crate) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let (deployment, contracts) = open_admin(chain).await?;
        let cast = async |Voter { selected, party }, choice, accepts_unrecognized| {
            let ballot = Ballot { id: selected.id, vote: choice, party, accepts_unrecognized };
            let voted = vote(&deployment, &contracts, selected.account.sender()?, ballot).await?;
            show_steps(&voted, &voted.steps, &screen::voted(&voted), output)
        };
        match self {
            Self::Show => {
                let shown = Shown { proposal: open_proposal(&deployment, &contracts).await? };
                output.show(&shown, |shown| {
                    let text = shown.proposal.as_ref().map(screen::proposal);
                    text.unwrap_or_else(|| "No proposal is open.".into()) + "\n"
                })
            }
            Self::Approve { voter, accept_unrecognized } => {
                cast(voter, Vote::Approve, accept_unrecognized).await
            }
            Self::Veto(voter) => cast(voter, Vote::Veto, false).await,
            Self::Execute(Selected { id, account }) => {
                let done = execute(&deployment, &contracts, account.sender()?, id).await?;
                show_steps(&done, &done.steps, &screen::executed(&done), output)
            }
        }
    }
}

fn parse_party(text: &str) -> Result<Party> {
    let party = Party::ALL.into_iter().find(|party| party.name() == text);
    party.wrap_err("write `validators` or `attesters`")
}
