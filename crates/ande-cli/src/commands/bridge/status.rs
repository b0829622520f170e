//! `ande bridge status`.

use alloy::{
    eips::BlockId,
    primitives::{Address, U256},
    providers::Provider as _,
};
use ande_forks::date;
use clap::Args;
use eyre::{ContextCompat as _, Result};
use serde::Serialize;

use super::client::{BridgeClient, Endpoints};
use crate::{
    amount::format_tokens,
    output::{Output, table},
};

#[derive(Debug, Args)]
pub(super) struct StatusArgs {
    /// Show only this deposit (a message from L1 to the rollup)
    #[arg(long, value_name = "NUMBER")]
    deposit: Option<u64>,
    /// Show only this withdrawal (a message from the rollup to L1)
    #[arg(long, value_name = "NUMBER", conflicts_with = "deposit")]
    withdrawal: Option<u64>,
    #[command(flatten)]
    endpoints: Endpoints,
}

#[derive(Debug, Serialize)]
struct Status {
    bridge: Address,
    gate: Address,
    held: U256,
    /// None while the chain is halted.
    cap: Option<U256>,
    left_today: U256,
    fee: U256,
    delay_seconds: u64,
    paused_until: Option<u64>,
    successor: Option<Address>,
    moves_at: Option<u64>,
    deposits: u64,
    arrived: u64,
    undelivered: u64,
    withdrawals: u64,
}

impl StatusArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let client = self.endpoints.open().await?;
        match (self.deposit, self.withdrawal) {
            (Some(number), _) => {
                output.show(&client.deposit(number).await?, |it| it.words() + "\n")
            }
            (_, Some(number)) => {
                output.show(&client.withdrawal(number).await?, |it| it.words() + "\n")
            }
            (None, None) => output.show(&Status::read(&client).await?, Status::lines),
        }
    }
}

impl Status {
    async fn read(BridgeClient { bridge, gate }: &BridgeClient) -> Result<Self> {
        let (l1, state) = (bridge.provider(), bridge.state().call().await?);
        let now = l1
            .get_block(BlockId::latest())
            .await?
            .wrap_err("the L1 endpoint returned no latest block")?
            .header
            .timestamp;
        Ok(Self {
            bridge: *bridge.address(),
            gate: *gate.address(),
            held: l1.get_balance(*bridge.address()).await?,
            cap: match bridge.cap().call().await {
                Err(error) if error.as_revert_data().is_some() => None,
                cap => Some(cap?),
            },
            left_today: bridge.leftToday().call().await?,
            fee: bridge.fee().call().await?,
            delay_seconds: state.delay,
            paused_until: Some(state.pauseEnd).filter(|end| *end > now),
            successor: Some(bridge.successor().call().await?).filter(|it| !it.is_zero()),
            moves_at: Some(bridge.movesAt().call().await?).filter(|time| *time != 0),
            deposits: bridge.sent().call().await?,
            arrived: gate.arrived().call().await?,
            undelivered: gate.undelivered().call().await?,
            withdrawals: gate.sent().call().await?,
        })
    }

    fn lines(&self) -> String {
        let Self { deposits, arrived, undelivered, withdrawals, delay_seconds, .. } = self;
        let [held, left, fee] = [self.held, self.left_today, self.fee].map(format_tokens);
        let cap = self.cap.map_or("closed to deposits: the chain is halted".into(), |cap| {
            format!("at most {}", format_tokens(cap))
        });
        let mut rows = vec![
            ("gate", self.gate.to_string()),
            ("holds", format!("{held} ether, {cap}")),
            (
                "deposits",
                format!(
                    "{deposits} sent, {arrived} arrived, {undelivered} undelivered; fee {fee} \
                     ether"
                ),
            ),
            (
                "withdrawals",
                format!(
                    "{withdrawals} sent; delay {delay_seconds} s; {left} ether left of the daily \
                     limit"
                ),
            ),
        ];
        rows.extend(self.paused_until.map(|end| ("PAUSED", format!("until {}", date(end)))));
        let successor = self.successor.zip(self.moves_at);
        rows.extend(
            successor.map(|(next, time)| ("SUCCESSOR", format!("{next} from {}", date(time)))),
        );
        let rows: Vec<_> =
            rows.into_iter().map(|(name, text)| vec![name.to_owned(), text]).collect();
        table(&["bridge", &self.bridge.to_string()], &rows)
    }
}
