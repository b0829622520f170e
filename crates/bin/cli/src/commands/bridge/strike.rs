//! `ande bridge strike` and `lift`.

use ande_bridge::client::{Guardian, UnreadyRecord};
use ande_client::sender::Step;
use ande_primitives::forks::date;
use clap::Args;
use eyre::Result;
use serde::Serialize;

use super::{endpoints::Target, payer::Payer};
use crate::{
    output::Output,
    sender::{SendMode, describe},
};

/// The guardian's account and the bridge.
#[derive(Debug, Args)]
pub(super) struct GuardianArgs {
    #[command(flatten)]
    payer: Payer,
    #[command(flatten)]
    mode: SendMode,
    #[command(flatten)]
    target: Target,
}

#[derive(Debug, Args)]
#[command(after_help = "The strike holds until `ande bridge lift`. Records that are ready go on \
    paying. With --network, --bridge or --config, the command needs no running rollup node.\n\n\
    Examples:\n  \
    ande bridge strike --config node.toml --key guardian.key\n  \
    ande bridge strike --from-batch 1200 --network network.json --l1-rpc https://ethereum.example --from 0x5aFE... --safe-batch strike.json")]
pub(super) struct StrikeArgs {
    /// Remove only the records of this batch and later ones [default: all that are not ready]
    #[arg(long, value_name = "INDEX")]
    from_batch: Option<u64>,
    #[command(flatten)]
    guardian: GuardianArgs,
}

#[derive(Debug, Serialize)]
struct Struck {
    /// The time of the strike that holds now.
    struck_at: Option<u64>,
    /// The records that the strike removes, oldest first.
    records: Vec<UnreadyRecord>,
    steps: Vec<Step>,
}

impl StrikeArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let GuardianArgs { payer, mode, target } = self.guardian;
        let (sender, bridge) = (mode.sender(|| payer.key())?, target.open().await?);
        let guardian = Guardian::new(&bridge, &sender).await?;
        let records = guardian.strike(self.from_batch.unwrap_or(0)).await?;
        let struck_at = guardian.struck_at().await?;
        output.show(&Struck { struck_at, records, steps: sender.finish().await? }, |it| {
            let line = |UnreadyRecord { batch, block, ready_at }: &UnreadyRecord| {
                let record = format!("the record of batch {batch} (block {block})");
                match mode.sends() {
                    true => format!("removed {record}\n"),
                    false => format!("removes {record} if sent before {}\n", date(*ready_at)),
                }
            };
            let records: String = it.records.iter().map(line).collect();
            describe(&it.steps) + &records + &state_line(it.struck_at)
        })
    }
}

#[derive(Debug, Serialize)]
struct Lifted {
    /// The time of the strike that still holds, because nothing was sent.
    struck_at: Option<u64>,
    steps: Vec<Step>,
}

impl GuardianArgs {
    pub(super) async fn lift(self, output: Output) -> Result<()> {
        let (sender, bridge) = (self.mode.sender(|| self.payer.key())?, self.target.open().await?);
        let guardian = Guardian::new(&bridge, &sender).await?;
        guardian.lift().await?;
        let struck_at = guardian.struck_at().await?;
        let lifted = Lifted { struck_at, steps: sender.finish().await? };
        output.show(&lifted, |it| describe(&it.steps) + &state_line(it.struck_at))
    }
}

fn state_line(struck_at: Option<u64>) -> String {
    match struck_at {
        Some(time) => format!("the strike of {} holds until `ande bridge lift`\n", date(time)),
        None => "no strike holds now\n".to_owned(),
    }
}
