//! `ande owner remove-validator` and `cancel-removal`.

use alloy::primitives::Address;
use ande_client::owner::{Outcome, Session, apply, cancel_removal, request_removal};
use clap::Subcommand;
use eyre::Result;

use super::parse_account;
use crate::{commands::parties::Account, deployment::ChainArgs};

#[derive(Debug, Subcommand)]
pub(crate) enum RemovalCommand {
    /// Request the removal or replacement of a validator, which keeps its stake
    ///
    /// Registration must be permissioned. The removal is ready once a quorum of validators has run
    /// `ande validator approve-removal`, or if the validator does not confirm its presence within a
    /// day. A running node confirms by itself. A new request replaces the open one.
    #[command(after_help = "Example:\n  \
        ande owner remove-validator 4 --successor 0x7099... --config node.toml --key owner.key")]
    RemoveValidator {
        /// Validator ID, or the address of its signer or owner
        who: String,
        /// Owner account of a new validator, whose registration completes the removal, so that both
        /// changes take effect in the same epoch
        #[arg(long, value_name = "ADDRESS", value_parser = parse_account)]
        successor: Option<Address>,
        #[command(flatten)]
        account: Account,
    },
    /// Withdraw the request to remove a validator
    #[command(after_help = "Example:\n  \
        ande owner cancel-removal --config node.toml --key owner.key")]
    CancelRemoval(Account),
}

impl RemovalCommand {
    pub(super) async fn run(self, chain: &ChainArgs) -> Result<Outcome> {
        let (Self::RemoveValidator { account, .. } | Self::CancelRemoval(account)) = &self;
        let sender = account.sender()?;
        let session = Session::open(chain.open().await?, sender).await?;
        let changes = match self {
            Self::RemoveValidator { who, successor, .. } => {
                request_removal(&session, &who, successor).await?
            }
            Self::CancelRemoval(_) => cancel_removal(&session).await?,
        };
        apply(changes, session).await
    }
}
