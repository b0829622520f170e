//! `ande cluster`: manages a validator set that is defined by `[[cluster]]`.

mod change;
mod fallback;
mod settle;

use ande_ops::cluster::Change;
use clap::Subcommand;
use eyre::Result;
use url::Url;

use self::{
    change::{ChangeArgs, lines},
    fallback::{Agree, Propose},
    settle::Settle,
};
use crate::output::Output;

#[derive(Debug, Subcommand)]
pub(crate) enum ClusterCommand {
    /// Add members, which vote and have the lowest leader priority
    ///
    /// First start each new node with its own keys and the `[[cluster]]` sections of an existing
    /// member. The node follows the chain, and becomes a member when the change takes effect.
    #[command(after_help = "Examples:\n  \
        ande cluster add --config node.toml http://10.0.0.4:8545\n  \
        ande cluster add --config node.toml --mode raft http://10.0.0.2:8545 http://10.0.0.3:8545")]
    Add {
        /// JSON-RPC endpoints of the new members, as the other members reach them
        #[arg(required = true, value_name = "URL")]
        nodes: Vec<Url>,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Remove members; their nodes continue as followers
    #[command(after_help = "Example:\n  \
        ande cluster remove --config node.toml http://10.0.0.1:8545")]
    Remove {
        /// JSON-RPC endpoints or signer addresses of the members
        #[arg(required = true, value_name = "MEMBER")]
        members: Vec<String>,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Give a member the highest leader priority; in mode single, make it the block producer
    #[command(after_help = "Example:\n  \
        ande cluster promote --config node.toml http://10.0.0.2:8545")]
    Promote {
        /// JSON-RPC endpoint or signer address of the member
        #[arg(value_name = "MEMBER")]
        member: String,
        #[command(flatten)]
        change: ChangeArgs,
    },
    /// Add L1 settlement to a running chain
    ///
    /// Deploys contracts that define the validator set from a future height, with the same nodes
    /// and the same mode. From that height on, blocks are posted to L1, and registration can be
    /// opened to anyone.
    Settle(Settle),
    /// Propose to continue the chain without its L1 contract, in an emergency
    ///
    /// Writes a proposal, signed by the contract owner, that names the nodes that produce blocks
    /// from a given height. The proposal is valid once a quorum of the validators has signed it
    /// with `ande cluster agree`. It works while L1 is down and while the chain is stalled.
    Fallback(Propose),
    /// Sign a fallback proposal with the local validator's key
    Agree(Agree),
}

impl ClusterCommand {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        let changed = match self {
            Self::Add { nodes, change } => Change::from(change).add(nodes).await?,
            Self::Remove { members, change } => Change::from(change).remove(&members).await?,
            Self::Promote { member, change } => Change::from(change).promote(&member).await?,
            Self::Settle(settle) => return settle.run(output).await,
            Self::Fallback(propose) => return propose.run(output).await,
            Self::Agree(agree) => return agree.run(output).await,
        };
        output.show(&changed, lines)
    }
}
