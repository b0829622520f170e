//! `ande attester`: the changes that the attesters make to their committee without a proposal.

use alloy::primitives::Address;
use ande_client::{
    address::parse_address,
    committee::{Member, Seat, SeatChange, parse_url, replace, rotate},
    text::plain,
};
use clap::Subcommand;
use eyre::Result;

use crate::{
    commands::parties::{Account, open_admin, show_steps},
    deployment::ChainArgs,
    output::Output,
};

/// The subcommands of `ande attester`.
#[derive(Debug, Subcommand)]
pub(crate) enum AttesterCommand {
    /// Give your seat to a new key, or change its URL. The present key sends the transaction
    #[command(after_help = "Example:\n  \
        ande attester rotate 0x7099... --config node.toml --key attester.key")]
    Rotate {
        /// Address of the new key, or of the present key to change only the URL
        #[arg(value_name = "ADDRESS", value_parser = parse_address)]
        new: Address,
        /// URL that serves `ande_getAttestation` [default: the seat's present URL]
        #[arg(long, value_name = "URL", value_parser = parse_url)]
        url: Option<String>,
        #[command(flatten)]
        account: Account,
    },
    /// Support giving the seat of a lost or stolen key to a new member
    ///
    /// The replacement takes effect as soon as the committee's threshold supports the same seat,
    /// address and URL. Each member supports one replacement at a time.
    #[command(after_help = "Example:\n  \
        ande attester replace 2 0x7099...=https://a.example --config node.toml --key attester.key")]
    Replace {
        /// The member to replace: its address, or its seat counted from 0
        #[arg(value_name = "MEMBER", value_parser = Seat::parse)]
        seat: Seat,
        /// The new member's address, and the URL that serves its `ande_getAttestation`
        #[arg(value_name = "ADDRESS=URL", value_parser = Member::parse)]
        member: Member,
        #[command(flatten)]
        account: Account,
    },
}

impl AttesterCommand {
    pub(crate) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let (deployment, contracts) = open_admin(chain).await?;
        let change = match self {
            Self::Rotate { new, url, account } => {
                rotate(&deployment.url, contracts.bridge()?, account.sender()?, new, url).await?
            }
            Self::Replace { seat, member, account } => {
                replace(&deployment.url, contracts.bridge()?, account.sender()?, seat, member)
                    .await?
            }
        };
        show_steps(&change, &change.steps, &summary(&change), output)
    }
}

fn summary(change: &SeatChange) -> String {
    let SeatChange { seat, key, threshold, .. } = *change;
    let holder = format!("{key} at {}", plain(&change.url));
    if change.steps.is_empty() {
        return format!("Nothing was sent, because seat {seat} already belongs to {holder}.");
    }
    let when = if change.dry_run { "Once the transaction is sent," } else { "Now" };
    let support =
        change.supporters.map(|count| format!("{count} of the {threshold} needed members"));
    match (change.in_effect, support) {
        (true, support) => format!(
            "{when} seat {seat} belongs to {holder}{}. Its node must run with that key.",
            support.map(|it| format!(", with the support of {it}")).unwrap_or_default()
        ),
        (false, support) => format!(
            "{when} giving seat {seat} to {holder} has the support of {}.\nAsk the other members \
             to run: ande attester replace {seat} {key}={}",
            support.unwrap_or_else(|| "this member".into()),
            change.url
        ),
    }
}
