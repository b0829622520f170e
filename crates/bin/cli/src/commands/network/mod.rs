//! `ande network`: the arguments and the output of the commands that launch a network from
//! `network.toml` and upgrade its contracts. [`ande_deploy`] does the work.

mod apply;
mod import;
mod init;
mod plan;
mod upgrade;
mod verify;

use std::path::PathBuf;

use ande_deploy::network::SPEC_FILE;
use clap::{Args, Subcommand};
use eyre::Result;
use url::Url;

use self::{
    apply::ApplyArgs, import::ImportArgs, init::InitArgs, upgrade::UpgradeArgs, verify::VerifyArgs,
};
use crate::output::Output;

/// The subcommands of `ande network`.
#[derive(Debug, Subcommand)]
pub(crate) enum NetworkCommand {
    /// Write network.toml with production defaults, and generate the deployer's key
    #[command(after_help = "Examples:\n  \
        ande network init\n  \
        ande network init --dir my-network --deployer 0x7099...")]
    Init(InitArgs),
    /// Check network.toml against L1, and show the transactions, the cost and whom users trust
    ///
    /// The command sends nothing and needs no key. On a public L1 it also rejects unsafe values, such
    /// as a guardian that is a single key.
    #[command(after_help = "Examples:\n  ande network plan --l1-rpc https://l1.example")]
    Plan(Target),
    /// Deploy the contracts, and write genesis.json and network.json
    ///
    /// After an interruption, run the command again: it continues with the next transaction. The
    /// last transaction ends the deployer's power and lets the validators register.
    #[command(after_help = "Examples:\n  \
        ande network apply --l1-rpc https://l1.example\n  \
        ande network apply --l1-rpc https://l1.example --keystore deployer.json")]
    Apply(ApplyArgs),
    /// Check that the contracts on L1 and network.json are those of network.toml
    ///
    /// The command compares the deployment transactions, code, parameters, roles and genesis. It
    /// needs no key, names each difference, and exits with 3 if it finds one.
    #[command(after_help = "Examples:\n  \
        ande network verify --l1-rpc https://l1.example\n  \
        ande network verify --l1-rpc https://l1.example --explorer explorer")]
    Verify(VerifyArgs),
    /// Move the contracts on L1 and on the rollup to the code of this release
    ///
    /// The command deploys the missing code, and has the owner make one proposal that upgrades
    /// every contract whose code differs. The validators and the attesters then vote on it. See
    /// docs/chain-owners/repair.md.
    #[command(after_help = "Examples:\n  \
        ande network upgrade --config node.toml --node http://node:8545 --dry-run\n  \
        ande network upgrade --config node.toml --node http://node:8545 --deploy-only --key any.key\n  \
        ande network upgrade --config node.toml --l1-only --from 0x3C44... --safe-batch upgrade.json")]
    Upgrade(Box<UpgradeArgs>),
    /// Convert the state dump of an existing chain into the state file of a new one
    ///
    /// The command streams the dump, verifies its state root against the old chain's, and writes
    /// genesis.state. Blocks, receipts and logs do not come along, and the new chain cannot have a
    /// bridge. See docs/chain-owners/move-a-chain.md.
    #[command(after_help = "Examples:\n  \
        ande network import state.json --state-root 0xd571...\n  \
        zcat state.json.gz | ande network import - --old-rpc http://old-node:8545")]
    Import(ImportArgs),
}

/// A network's description and an endpoint of its L1.
#[derive(Debug, Args)]
pub(crate) struct Target {
    /// The network's description. The network's other files are in the same directory
    #[arg(long, value_name = "FILE", default_value = SPEC_FILE)]
    file: PathBuf,
    /// L1 JSON-RPC endpoint. It is not written to any file
    #[arg(long, value_name = "URL", env = "CONSENSUS_RPC_URL", hide_env_values = true)]
    l1_rpc: Url,
}

impl NetworkCommand {
    pub(crate) async fn run(self, output: Output) -> Result<()> {
        match self {
            Self::Init(args) => args.run(output),
            Self::Plan(target) => Box::pin(plan::run(&target, output)).await,
            Self::Apply(args) => Box::pin(args.run(output)).await,
            Self::Upgrade(args) => Box::pin(args.run(output)).await,
            Self::Import(args) => args.run(output).await,
            Self::Verify(args) => Box::pin(args.run(output)).await,
        }
    }
}
