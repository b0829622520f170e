//! `ande schedule`: shows the proposer schedule from the contract.

use alloy::primitives::Address;
use ande_client::{send::refused, text::table};
use ande_contracts::AndeSequencerCoordinator;
use ande_l1::ConsensusCapabilities;
use ande_primitives::{ScheduleMode, Term};
use clap::Args;
use eyre::{Result, bail, ensure};
use serde::Serialize;

use crate::{deployment::ChainArgs, output::Output};

/// Maximum number of windows shown.
const MAX_WINDOWS: u64 = 1_000;

#[derive(Debug, Args)]
#[command(after_help = "Example:\n  ande schedule --config node.toml --windows 3")]
pub(crate) struct ScheduleArgs {
    /// First height to show [default: the height after the last accepted batch]
    #[arg(long, value_name = "HEIGHT")]
    from: Option<u64>,
    /// Number of proposer windows to show
    #[arg(long, default_value_t = 6, value_parser = clap::value_parser!(u64).range(1..=MAX_WINDOWS))]
    windows: u64,
}

/// One window.
#[derive(Debug, Serialize)]
struct Turn {
    epoch: u64,
    window: u64,
    from_height: u64,
    to_height: u64,
    /// `None` while the epoch's validator set is not frozen.
    proposer: Option<Address>,
}

impl ScheduleArgs {
    pub(crate) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let deployment = chain.open().await?;
        let consensus = &deployment.consensus;
        if !consensus.launched().call().await? {
            let era = consensus.era().call().await?;
            ensure!(
                era == 0,
                "the contract is halted: era {era} begins when someone runs `ande recover relaunch`"
            );
            bail!("the chain is not launched: too few validators are registered");
        }
        let config = consensus.config().call().await.map_err(refused)?;
        let rotation = u64::from(config.rotationInterval);
        let coordinator = consensus.coordinator().call().await.map_err(refused)?;
        let coordinator = AndeSequencerCoordinator::new(coordinator, consensus.provider());
        let next = coordinator.tip().call().await.map_err(refused)?.endHeight + 1;
        let term = Term(coordinator.lastTerm().call().await.map_err(refused)?);
        let from = self.from.unwrap_or(next).max(1);
        if from < next && consensus.era().call().await.map_err(refused)? > 0 {
            ande_client::text::note(
                "the contract knows only the validator sets of the current era; for earlier eras, \
                 call `ande_getSchedule` on a node",
            );
        }
        let first = consensus.windowOf(from).call().await.map_err(refused)?;
        let frozen = consensus.lastFrozenEpoch().call().await.map_err(refused)?;
        let version = consensus.version().call().await.map_err(refused)?;
        let has_modes = ConsensusCapabilities::from_version(&version)
            .is_none_or(ConsensusCapabilities::has_schedule_mode_per_set);
        let mut turns = Vec::new();
        for window in (first..).take(usize::try_from(self.windows)?) {
            // The first window begins with block 0, which nobody proposes.
            let begin = window.saturating_mul(rotation);
            let from_height = begin.max(1);
            let epoch = consensus.epochOf(from_height).call().await.map_err(refused)?;
            let to_height = begin.saturating_add(rotation - 1);
            let proposer = if epoch <= frozen {
                let stays = has_modes
                    && consensus.scheduleModeOf(epoch).call().await.map_err(refused)?
                        == ScheduleMode::Standing as u8;
                let goes_on = to_height >= next && (stays || window == term.window().0);
                let skip = if goes_on { term.skip().0 } else { 0 };
                Some(consensus.proposerAt_1(from_height, skip).call().await.map_err(refused)?)
            } else {
                None
            };
            turns.push(Turn { epoch, window, from_height, to_height, proposer });
        }
        output.show(&turns, |turns| {
            let row = |turn: &Turn| {
                let proposer = turn.proposer.map(|address| address.to_string());
                vec![
                    turn.epoch.to_string(),
                    turn.window.to_string(),
                    format!("{}-{}", turn.from_height, turn.to_height),
                    proposer.unwrap_or_else(|| "not frozen yet".to_owned()),
                ]
            };
            table(
                &["EPOCH", "WINDOW", "HEIGHTS", "PROPOSER"],
                &turns.iter().map(row).collect::<Vec<_>>(),
            )
        })
    }
}
