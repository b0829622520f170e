//! `ande bridge end`.

use alloy::primitives::B256;
use ande_client::{send::Call, text::note};
use ande_contracts::{AndeBridge, AndeConsensus, AndeSequencerCoordinator};
use ande_forks::date;
use clap::Args;
use eyre::{Result, ensure};
use serde::Serialize;

use super::{
    l1_bridge::{Ending, L1Bridge, Target},
    payer::Payer,
};
use crate::{
    output::Output,
    sender::{SendMode, Step, describe},
};

#[derive(Debug, Args)]
#[command(after_help = "Anyone can end the bridge once the block of its last ready record is 30 \
    days old. Deposits and records then stop permanently, and holders leave with `ande bridge \
    exit`. Everything that happened on the rollup after the exit block is disregarded.\n\n\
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
        let state = bridge.ask(&AndeBridge::stateCall {}).await?;
        let coordinator = bridge.read(state.consensus, &AndeConsensus::coordinatorCall {}).await?;
        // The owner can replace the coordinator, which must not be able to prevent the end.
        let tip = bridge.read(coordinator, &AndeSequencerCoordinator::tipCall {}).await;
        let posted_block = tip.map_or(ending.height, |tip| tip.endHeight);
        if !ending.has_ended {
            note(&format!("exit state: {}", ending.state_words()));
            warn_of_newer_blocks(&bridge, &ending, state.lastRecorded, posted_block).await?;
            let now = bridge.client.latest_block().await?.timestamp;
            ensure!(
                ending.ends_at != 0 && now >= ending.ends_at,
                "the bridge cannot be ended yet: {}",
                ending.time_words()
            );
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

/// Names the blocks that the end would disregard although they could still become the exit state.
async fn warn_of_newer_blocks(
    bridge: &L1Bridge,
    ending: &Ending,
    last_recorded: u64,
    posted: u64,
) -> Result<()> {
    let records = bridge.ask(&AndeBridge::recordsCall { batchIndex: last_recorded }).await?;
    let waiting = records.first().filter(|newest| newest.height > ending.height);
    if let Some(newest) = waiting {
        note(&format!(
            "the record of block {} becomes ready at {}. The end would discard it: wait until then \
             for a newer exit state",
            newest.height,
            date(newest.readyAt)
        ));
    }
    if posted > waiting.map_or(ending.height, |newest| newest.height) {
        note(&format!(
            "L1 has accepted blocks up to {posted}, which no record covers and the end would \
             disregard. If the attesters still respond, `ande bridge record` records those blocks"
        ));
    }
    Ok(())
}
