//! `ande bridge status`.

use alloy::primitives::{B256, U256};
use ande_bridge::client::{Attesters, SentDeposit, Status};
use ande_client::{amount::format_tokens, text::table};
use clap::Args;
use eyre::{Result, eyre};
use serde::Serialize;

use super::endpoints::Endpoints;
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
            (None, None) => output.show(&Status::read(&client).await?, lines),
        }
    }
}

fn lines(status: &Status) -> String {
    let Status { deposits, arrived, undelivered, withdrawals, .. } = status;
    let delay_seconds = status.outlook.delay_seconds;
    let [held, fee] = [status.held, status.fee].map(format_tokens);
    let cap = match status.cap {
        None => "closed to deposits: the chain is halted".to_owned(),
        Some(U256::MAX) => "without a deposit cap".to_owned(),
        Some(cap) => format!("with a deposit cap of {}", format_tokens(cap)),
    };
    let token_caps =
        if status.caps_tokens { "one for each token; see `ande bridge tokens`" } else { "none" };
    let limit = status.left_today.map(format_tokens);
    let limit = limit.map(|left| format!("; {left} ether left of the daily limit"));
    let mut rows = vec![
        ("gate", status.gate.to_string()),
        ("holds", format!("{held} ether, {cap}")),
        ("token caps", token_caps.to_owned()),
        (
            "deposits",
            format!(
                "{deposits} sent, {arrived} arrived, {undelivered} undelivered; fee {fee} \
                 ether"
            ),
        ),
        (
            "withdrawals",
            format!("{withdrawals} sent; delay {delay_seconds} s{}", limit.unwrap_or_default()),
        ),
    ];
    if let Some((owed, backlog)) = status.total_owed.zip(status.backlog) {
        let [owed, backlog] = [owed, backlog].map(format_tokens);
        rows.push(("debts", format!("{owed} ether, of which {backlog} wait for the daily limit")));
    }
    if let Some(verifier) = status.verifier {
        rows.push(("verifier", verifier.to_string()));
        if let Some(Attesters { keys, threshold }) = &status.attesters {
            rows.push(("attesters", format!("{threshold} of {} must sign each root", keys.len())));
            rows.extend(keys.iter().map(|key| ("", key.to_string())));
        }
        let ready = status.ready_record.as_ref().map(|it| it.height.to_string());
        rows.push(("exit block", ready.unwrap_or("none: no record is ready".into())));
    }
    rows.extend(status.outlook.rows());
    let rows: Vec<_> = rows.into_iter().map(|(name, text)| vec![name.to_owned(), text]).collect();
    table(&["bridge", &status.bridge.to_string()], &rows)
}
