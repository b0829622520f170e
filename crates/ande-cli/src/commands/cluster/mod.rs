//! `ande cluster`: who makes the chain, where no contract says it.

mod change;
mod fallback;
mod members;
mod settle;

use std::time::Duration;

use clap::Subcommand;
use eyre::{Result, ensure};
use url::Url;

use self::{
    change::{Change, Changed},
    fallback::{Agree, Propose},
    members::{newcomer, position},
    settle::Settle,
};
use crate::output::Output;

/// Time in which a node starts again and finds the others.
const JOINING: Duration = Duration::from_secs(5);

#[derive(Debug, Subcommand)]
pub(crate) enum ClusterCommand {
    /// Let nodes vote, and lead when those before them do not
    ///
    /// Start each with the `[[cluster]]` sections of a member and keys of its own: it follows the chain, and
    /// is a member from the change on.
    #[command(after_help = "Examples:\n  \
        ande cluster add --config node.toml http://10.0.0.4:8545\n  \
        ande cluster add --config node.toml --mode raft http://10.0.0.2:8545 http://10.0.0.3:8545")]
    Add {
        /// JSON-RPC of the new members, where the others reach it
        #[arg(required = true, value_name = "URL")]
        nodes: Vec<Url>,
        #[command(flatten)]
        change: Change,
    },
    /// Take members out; their nodes follow the chain from then on
    #[command(after_help = "Example:\n  \
        ande cluster remove --config node.toml http://10.0.0.1:8545")]
    Remove {
        /// JSON-RPC or signer of the members
        #[arg(required = true, value_name = "MEMBER")]
        members: Vec<String>,
        #[command(flatten)]
        change: Change,
    },
    /// Make a member the most wanted leader, in mode single the one that makes the blocks
    #[command(after_help = "Example:\n  \
        ande cluster promote --config node.toml http://10.0.0.2:8545")]
    Promote {
        /// JSON-RPC or signer of the member
        #[arg(value_name = "MEMBER")]
        member: String,
        #[command(flatten)]
        change: Change,
    },
    /// Give the chain contracts on a settlement chain while it runs
    ///
    /// They name the validators from a later height on: the same nodes, in the same mode. Blocks from there
    /// on are posted, and the chain can be opened to everybody.
    Settle(Settle),
    /// Take the chain back from its contract, in an emergency
    ///
    /// Says which nodes make the blocks from a height on, and signs that for the owner of the contract. It counts when
    /// a quorum of the validators has signed it too, with `ande cluster agree`. Neither the settlement chain nor a
    /// chain that runs is needed.
    Fallback(Propose),
    /// Sign, for the validator on this machine, that other nodes make the chain without the contract
    Agree(Agree),
}

impl ClusterCommand {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        // Nodes that join start again before they are needed.
        let delay = if matches!(self, Self::Add { .. }) { JOINING } else { Duration::ZERO };
        let (members, change) = match self {
            Self::Add { nodes, change } => {
                let (config, last) = change.read().await?;
                let mut members = last.members;
                for url in nodes {
                    members.push(newcomer(&config, url).await?);
                }
                (members, change)
            }
            Self::Remove { members: gone, change } => {
                let mut members = change.read().await?.1.members;
                for member in gone {
                    members.remove(position(&members, &member)?);
                }
                ensure!(!members.is_empty(), "a chain without members makes no blocks");
                (members, change)
            }
            Self::Promote { member, change } => {
                let mut members = change.read().await?.1.members;
                let position = position(&members, &member)?;
                members[..=position].rotate_right(1);
                (members, change)
            }
            Self::Settle(settle) => return settle.run(output).await,
            Self::Fallback(propose) => return propose.run(output).await,
            Self::Agree(agree) => return agree.run(output).await,
        };
        output.show(&change.make(members, delay).await?, Changed::lines)
    }
}
