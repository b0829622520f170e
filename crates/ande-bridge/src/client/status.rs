//! `ande bridge status`.

use alloy::{
    primitives::{Address, B256, U256},
    providers::Provider as _,
};
use ande_client::{amount::format_tokens, text::table};
use ande_contracts::AndeAttesters;
use clap::Args;
use eyre::{Result, eyre};
use serde::Serialize;

use super::{
    client::{BridgeClient, Endpoints, unless_failed, unless_reverted},
    deposit_status::SentDeposit,
    outlook::Outlook,
};
use crate::output::Output;

#[derive(Debug, Args)]
pub(super) struct StatusArgs {
    /// Show only this deposit (a message from L1 to the rollup), or all deposits of this L1
    /// transaction
    #[arg(long, value_name = "NUMBER|HASH", value_parser = parse_deposit)]
    deposit: Option<DepositId>,
    /// Show only this withdrawal (a message from the rollup to L1)
    #[arg(long, value_name = "NUMBER", conflicts_with = "deposit")]
    withdrawal: Option<u64>,
    #[command(flatten)]
    endpoints: Endpoints,
}

#[derive(Clone, Copy, Debug)]
enum DepositId {
    Number(u64),
    Transaction(B256),
}

fn parse_deposit(text: &str) -> Result<DepositId> {
    let hash = || text.parse().map(DepositId::Transaction);
    let id = text.parse().map(DepositId::Number).or_else(|_| hash());
    id.map_err(|_| eyre!("expected a deposit's number or an L1 transaction hash of 32 bytes"))
}

#[derive(Debug, Serialize)]
struct Transaction {
    transaction: B256,
    deposits: Vec<SentDeposit>,
}

#[derive(Debug, Serialize)]
struct Attesters {
    keys: Vec<Address>,
    threshold: u64,
}

/// The newest record whose delay has passed.
#[derive(Debug, Serialize)]
struct ReadyRecord {
    height: u64,
    state_root: B256,
}

/// A value is `None` if the bridge lacks the capability that it belongs to.
#[derive(Debug, Serialize)]
struct Status {
    bridge: Address,
    gate: Address,
    held: U256,
    /// None while the chain is halted.
    cap: Option<U256>,
    left_today: U256,
    fee: U256,
    #[serde(flatten)]
    outlook: Outlook,
    deposits: u64,
    arrived: u64,
    undelivered: u64,
    withdrawals: u64,
    total_owed: Option<U256>,
    /// The part of `total_owed` that no daily limit has released yet.
    backlog: Option<U256>,
    verifier: Option<Address>,
    /// Also `None` if the verifier is not a committee.
    attesters: Option<Attesters>,
    ready_record: Option<ReadyRecord>,
}

impl StatusArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let client = self.endpoints.open().await?;
        match (self.deposit, self.withdrawal) {
            (Some(DepositId::Transaction(transaction)), _) => {
                let deposits = client.deposits_of(transaction).await?;
                let line =
                    |it: &SentDeposit| format!("deposit {}: {}\n", it.number, it.status.words());
                output.show(&Transaction { transaction, deposits }, |it| {
                    it.deposits.iter().map(line).collect()
                })
            }
            (Some(DepositId::Number(number)), _) => {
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
    async fn read(client: &BridgeClient) -> Result<Self> {
        let BridgeClient { bridge, gate, capabilities } = client;
        let l1 = bridge.provider();
        let verifier =
            if capabilities.has_verifier() { Some(bridge.verifier().call().await?) } else { None };
        let committee = match verifier {
            Some(it) => unless_failed(AndeAttesters::new(it, l1).committee().call().await)?,
            None => None,
        };
        let ready = if capabilities.has_exit() {
            Some(bridge.exitState().call().await?).filter(|state| state.height != 0)
        } else {
            None
        };
        let (total_owed, backlog) = if capabilities.queues_debts() {
            (Some(bridge.totalOwed().call().await?), Some(bridge.backlog().call().await?))
        } else {
            (None, None)
        };
        Ok(Self {
            bridge: *bridge.address(),
            gate: *gate.address(),
            held: l1.get_balance(*bridge.address()).await?,
            cap: unless_reverted(bridge.cap().call().await)?,
            left_today: bridge.leftToday().call().await?,
            fee: bridge.fee().call().await?,
            outlook: Outlook::read(client).await?,
            deposits: bridge.sent().call().await?,
            arrived: gate.arrived().call().await?,
            undelivered: gate.undelivered().call().await?,
            withdrawals: gate.sent().call().await?,
            total_owed,
            backlog,
            verifier,
            attesters: committee
                .map(|it| Attesters { keys: it.keys, threshold: it.threshold.saturating_to() }),
            ready_record: ready
                .map(|it| ReadyRecord { height: it.height, state_root: it.stateRoot }),
        })
    }

    fn lines(&self) -> String {
        let Self { deposits, arrived, undelivered, withdrawals, .. } = self;
        let delay_seconds = self.outlook.delay_seconds;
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
        if let Some((owed, backlog)) = self.total_owed.zip(self.backlog) {
            let [owed, backlog] = [owed, backlog].map(format_tokens);
            rows.push((
                "debts",
                format!("{owed} ether, of which {backlog} wait for the daily limit"),
            ));
        }
        if let Some(verifier) = self.verifier {
            rows.push(("verifier", verifier.to_string()));
            if let Some(Attesters { keys, threshold }) = &self.attesters {
                rows.push((
                    "attesters",
                    format!("{threshold} of {} must sign each root", keys.len()),
                ));
                rows.extend(keys.iter().map(|key| ("", key.to_string())));
            }
            let ready = self.ready_record.as_ref().map(|it| format!("block {}", it.height));
            rows.push(("ready record", ready.unwrap_or("none".into())));
        }
        rows.extend(self.outlook.rows());
        let rows: Vec<_> =
            rows.into_iter().map(|(name, text)| vec![name.to_owned(), text]).collect();
        table(&["bridge", &self.bridge.to_string()], &rows)
    }
}
