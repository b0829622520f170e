//! `ande tx force`: queues a transaction on L1, at the sponsor's or the user's expense.

use std::{
    path::{Path, PathBuf},
    time::Instant,
};

use alloy::primitives::{B256, Bytes, U64, U256, keccak256};
use ande_client::{
    amount::parse_tokens,
    send::Call,
    sender::Step,
    text::{note, plain},
    tx::{L1, Named, files},
    wait::poll_again,
};
use ande_contracts::AndeSequencerCoordinator::ForcedEnqueued;
use ande_ops::delay::Source;
use clap::Args;
use eyre::{Context as _, ContextCompat as _, Result, ensure};
use serde::{Deserialize, Serialize};
use serde_json::json;
use url::Url;

use super::args::{L1Args, TRANSACTION_HELP};
use crate::{
    commands::bridge::payer::Payer,
    output::{BadNews, Output},
    sender::{SendMode, describe},
};

#[derive(Debug, Args)]
#[command(group(clap::ArgGroup::new("subject").required(true)))]
pub(super) struct ForceArgs {
    #[arg(help = TRANSACTION_HELP, group = "subject")]
    transaction: Option<Named>,
    /// The file of `ande tx prove`, for which the sponsor pays the queue's fee if that is cheaper for you
    #[arg(long, value_name = "FILE", group = "subject")]
    proof: Option<PathBuf>,
    /// Amount to pay the queue without a proof. The queue refunds nothing [default: its current fee
    /// plus 10 %]
    #[arg(long, value_name = "ETHER", value_parser = parse_tokens, conflicts_with = "proof")]
    fee: Option<U256>,
    /// Wait until a block has the transaction; exit with code 3 if the block skips it
    #[arg(long, conflicts_with = "unsent")]
    wait: bool,
    /// JSON-RPC endpoint of a node, for --wait and to look up a hash
    #[arg(long, value_name = "URL", default_value = "http://127.0.0.1:8545")]
    node: Url,
    #[command(flatten)]
    payer: Payer,
    #[command(flatten)]
    mode: SendMode,
    #[command(flatten)]
    l1: L1Args,
}

/// The result of the command.
#[derive(Serialize)]
struct Forced {
    steps: Vec<Step>,
    transaction: B256,
    sponsored: bool,
    /// The index in the forced queue.
    index: Option<u64>,
    outcome: Option<Outcome>,
}

/// The used members of the result of `ande_forcedTransaction`.
#[derive(Deserialize, Serialize)]
#[serde(rename_all(deserialize = "camelCase"))]
struct Outcome {
    tx_hash: B256,
    block_number: Option<u64>,
    /// The reason for which the block skipped the transaction.
    reason: Option<String>,
}

/// The used member of a receipt.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Receipt {
    block_number: U64,
}

impl ForceArgs {
    pub(super) async fn run(self, output: Output) -> Result<()> {
        let sender = self.mode.sender(|| self.payer.key())?;
        let (l1, raw, of_sponsor) = match (&self.proof, &self.transaction) {
            (Some(file), _) => self.proven(file).await?,
            (None, named) => {
                let l1 = self.l1.open().await?;
                (l1, self.find(named.clone().wrap_err("pass a transaction")?).await?, None)
            }
        };
        let sponsored = of_sponsor.is_some();
        let call = match of_sponsor {
            Some(call) => call,
            None => l1.force_call(raw.clone(), self.fee).await?,
        };
        if sender.sends() {
            note("sending the transaction to the forced queue on L1");
        }
        let receipt = sender.send(&l1.deployment.url, call).await?;
        let index = receipt.and_then(|it| it.decoded_log::<ForcedEnqueued>()).map(|it| it.index);
        let transaction = keccak256(&raw);
        let outcome = match index.filter(|_| self.wait) {
            Some(index) => Some(self.wait_for_block(index, transaction).await?),
            None => None,
        };
        let is_skipped = outcome.as_ref().is_some_and(|it| it.reason.is_some());
        let forced =
            Forced { steps: sender.finish().await?, transaction, sponsored, index, outcome };
        output.show(&forced, text)?;
        if is_skipped { Err(BadNews.into()) } else { Ok(()) }
    }

    /// Checks a proof, and returns the call of the sponsor if that is the cheaper way.
    async fn proven(&self, file: &Path) -> Result<(L1, Bytes, Option<Call>)> {
        let proof = files::read_proof(file)?;
        let sponsor = self.l1.open_sponsor().await?;
        let (raw, call) = (proof.transaction.clone(), sponsor.force_call(proof).await?);
        Ok((sponsor.l1, raw, call))
    }

    async fn find(&self, named: Named) -> Result<Bytes> {
        match named {
            Named::Raw(raw) => Ok(raw),
            Named::Hash(hash) => {
                Source::new(&self.node)?.transaction(hash).await?.wrap_err_with(|| {
                    format!(
                        "{} does not have {hash}; pass the signed transaction instead",
                        self.node
                    )
                })
            }
        }
    }

    async fn wait_for_block(&self, index: u64, hash: B256) -> Result<Outcome> {
        note(&format!("queued as forced transaction {index}; waiting for L1 finality and a block"));
        let (node, since) = (Source::new(&self.node)?, Instant::now());
        loop {
            let poll = async || node.call("ande_forcedTransaction", json!([index])).await;
            let outcome: Option<Outcome> = poll_again(since, poll).await.wrap_err_with(|| {
                format!("the transaction is queued, so do not force it again; run `ande tx {hash}`")
            })?;
            if let Some(outcome) = outcome.filter(|it| it.block_number.is_some()) {
                ensure!(
                    outcome.tx_hash == hash,
                    "forced transaction {index} is another one on this node, so --node serves \
                     another chain or L1 had a reorg; run `ande tx {hash}`"
                );
                // The queue skips a transaction that has already executed, which is no bad news.
                let poll = async || node.call("eth_getTransactionReceipt", json!([hash])).await;
                let receipt: Option<Receipt> = match outcome.reason {
                    Some(_) => poll_again(since, poll).await?,
                    None => None,
                };
                return Ok(receipt.map_or(outcome, |it| Outcome {
                    tx_hash: hash,
                    block_number: Some(it.block_number.to()),
                    reason: None,
                }));
            }
        }
    }
}

fn text(forced: &Forced) -> String {
    let Forced { steps, transaction, sponsored, index, outcome } = forced;
    let Some(index) = index else { return describe(steps) };
    let state = match outcome {
        Some(Outcome { block_number: Some(block), reason: Some(reason), .. }) => {
            format!("skipped by block {block}: {}", plain(reason))
        }
        Some(Outcome { block_number: Some(block), .. }) => format!("included in block {block}"),
        _ => format!("queued; track it with: ande tx {transaction}"),
    };
    let payer = if *sponsored { "the sponsor" } else { "you" };
    format!("{}forced transaction {index}, whose fee {payer} paid: {state}\n", describe(steps))
}
