//! `ande bridge end`.

use alloy::primitives::B256;
use ande_bridge::client::Ending;
use ande_client::{send::Call, sender::Step};
use ande_contracts::AndeBridge;
use clap::Args;
use eyre::{Result, ensure};
use serde::Serialize;

use super::{endpoints::Target, payer::Payer};
use crate::{
    output::Output,
    sender::{SendMode, describe},
};

#[derive(Debug, Args)]
#[command(after_help = "Anyone can end the bridge about 90 days after L1 accepted the batch of \
    its last ready record; `ande bridge status` shows the date. Deposits and records then stop \
    permanently, and holders leave with `ande bridge exit`. Everything that happened on the rollup \
    after the exit block is disregarded.\n\n\
    Examples:\n  \
    ande bridge end --config node.toml --dry-run\n  \
    ande bridge end --bridge 0xDc64... --l1-rpc https://ethereum.example --key my.key --yes")]
pub(super) struct EndArgs {
    /// Confirm the end, which cannot be undone
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    payer: Payer,
    #[command(flatten)]
    mode: SendMode,
    #[command(flatten)]
    target: Target,
}

#[derive(Debug, Serialize)]
struct Ended {
    ended: bool,
    ends_at: u64,
    exit_block: u64,
    state_root: B256,
    /// The last block that L1 has accepted. Exits disregard the blocks after `exit_block`.
    posted_block: u64,
    steps: Vec<Step>,
}

impl EndArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let bridge = self.target.open().await?;
        let (mut ending, mut steps) = (bridge.ending().await?, Vec::new());
        let posted_block = bridge.check_end(&ending).await?;
        if !ending.has_ended {
            ensure!(
                self.yes || !self.mode.sends(),
                "the end cannot be undone: pass --yes to confirm"
            );
            let sender = self.mode.sender(|| self.payer.key())?;
            sender.send(&bridge.url, Call::new(bridge.address, &AndeBridge::endCall {})).await?;
            steps = sender.finish().await?;
            ending = bridge.ending().await?;
        }
        let Ending { has_ended: ended, ends_at, height: exit_block, state_root } = ending;
        output.show(&Ended { ended, ends_at, exit_block, state_root, posted_block, steps }, |it| {
            let result = match it.ended {
                true => format!(
                    "the bridge has ended; withdraw your funds with `ande bridge exit`\nexit state: {}\n",
                    ending.state_words()
                ),
                false => String::new(),
            };
            describe(&it.steps) + &result
        })
    }
}
