//! `ande cluster fallback` and `ande cluster agree`: continue the chain without its L1 contract.

use std::{path::PathBuf, time::Duration};

use alloy::primitives::Address;
use ande_client::address::parse_address;
use ande_config::Mode;
use ande_ops::cluster::{Proposal, agree, propose};
use clap::Args;
use eyre::Result;
use humantime::parse_duration;
use url::Url;

use crate::{config_file::ConfigFile, output::Output};

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    ande cluster fallback --config node.toml --owner-key owner.key --in 30m fallback.toml http://10.0.0.1:8545 http://10.0.0.2:8545 http://10.0.0.3:8545\n  \
    ande cluster fallback --config node.toml --owner-key owner.key --in 0s fallback.toml http://10.0.0.1:8545    # stalled chain")]
pub(crate) struct Propose {
    #[command(flatten)]
    config: ConfigFile,
    /// Key file of the contract owner
    #[arg(long, value_name = "FILE")]
    owner_key: PathBuf,
    /// Time until the fallback takes effect; restart all nodes before then. Use 0s if the chain has
    /// stalled
    #[arg(long = "in", value_name = "TIME", default_value = "30m", value_parser = parse_duration)]
    time: Duration,
    /// Consensus mode after the fallback
    #[arg(long, value_enum, default_value_t = Mode::Raft)]
    mode: Mode,
    /// Propose even though a majority of the new voters is behind or not ready
    #[arg(long)]
    force: bool,
    /// Output file for the signed proposal, which must not exist
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// JSON-RPC endpoints of the new members, in order of leader priority
    #[arg(required = true, value_name = "URL")]
    nodes: Vec<Url>,
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    ande cluster agree --config node.toml --dry-run fallback.toml\n  \
    ande cluster agree --config node.toml fallback.toml")]
pub(crate) struct Agree {
    #[command(flatten)]
    config: ConfigFile,
    /// Address of the contract owner, for when L1 is unreachable
    #[arg(long, value_name = "ADDRESS", value_parser = parse_address)]
    owner: Option<Address>,
    /// Show the proposal and the weight that has signed it, without signing
    #[arg(long)]
    dry_run: bool,
    /// Sign even though the chain has passed the fallback height; blocks from that height on are
    /// reorged out, unless they are finalized
    #[arg(long)]
    void_blocks: bool,
    /// Proposal file written by `ande cluster fallback`
    #[arg(value_name = "FILE")]
    file: PathBuf,
}

impl Propose {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let Self { config, owner_key, time, mode, force, file, nodes } = self;
        let config = config.node().await?;
        output.show(&propose(&config, &owner_key, time, mode, nodes, force, file).await?, lines)
    }
}

impl Agree {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let Self { config, owner, dry_run, void_blocks, file } = self;
        output.show(&agree(&config.node().await?, file, owner, void_blocks, dry_run).await?, lines)
    }
}

fn lines(proposal: &Proposal) -> String {
    let Proposal { first_height, mode, members, signed, total, .. } = proposal;
    let file = proposal.file.display();
    let mut text = format!("mode {} from height {first_height}, with members\n", mode.name());
    for member in members {
        text.push_str(&format!("  {member}\n"));
    }
    text.push_str(&format!("agreed       {signed} of {total}\n"));
    text.push_str(&match proposal.is_enough {
        true => format!(
            "next         on every machine: cat {file} >> node.toml, and restart the node before that height\n"
        ),
        false => format!(
            "next         on the machine of another validator: ande cluster agree --config node.toml {file}\n"
        ),
    });
    text
}
