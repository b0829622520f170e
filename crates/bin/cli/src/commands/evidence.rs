//! `ande evidence`: lists the penalties that the contract has imposed.

use alloy::{
    primitives::{Address, B256},
    rpc::types::{Filter, Log},
    sol_types::SolEvent as _,
};
use ande_client::{amount::format_tokens, text::table};
use ande_contracts::AndeConsensus::{ValidatorJailed, ValidatorSlashed, ValidatorTombstoned};
use clap::Args;
use eyre::Result;
use serde::Serialize;

use crate::{deployment::ChainArgs, events::Newest, output::Output};

#[derive(Debug, Args)]
#[command(after_help = "Nodes submit evidence to the contract automatically; you do not need to \
    send any.\n\n\
    Examples:\n  \
    ande evidence --config node.toml\n  \
    ande evidence --config node.toml --validator 3 --json")]
pub(crate) struct EvidenceArgs {
    /// Show only this validator
    #[arg(long, value_name = "ID")]
    validator: Option<u32>,
    #[command(flatten)]
    newest: Newest,
}

/// One punishment.
#[derive(Debug, Serialize)]
struct Punishment {
    validator: u32,
    #[serde(flatten)]
    what: What,
    l1_block: u64,
    transaction: B256,
}

/// The kind of penalty.
#[derive(Debug, Serialize)]
#[serde(tag = "what", rename_all = "snake_case")]
enum What {
    /// Lost stake.
    Slashed {
        /// `votes` or `checkpoints` (equivocation), or `downtime`.
        reason: &'static str,
        epoch: u64,
        /// Whole tokens.
        tokens: String,
        /// The reporter's part of the slashed amount, in whole tokens.
        reward: String,
        reporter: Address,
    },
    /// Removed permanently.
    Tombstoned { evidence: B256 },
    /// Excluded from validator sets until it is unjailed.
    Jailed {
        epoch: u64,
        missed_windows: u32,
        assigned_windows: u32,
        /// First epoch in which it may be unjailed.
        until: u64,
    },
}

impl EvidenceArgs {
    pub(crate) async fn run(self, chain: &ChainArgs, output: Output) -> Result<()> {
        let deployment = chain.open().await?;
        let filter = Filter::new().address(*deployment.consensus.address()).event_signature(vec![
            ValidatorSlashed::SIGNATURE_HASH,
            ValidatorTombstoned::SIGNATURE_HASH,
            ValidatorJailed::SIGNATURE_HASH,
        ]);
        let wanted = |log: &Log| {
            let one = Punishment::from_log(log)?;
            Ok(self.validator.is_none_or(|id| id == one.validator).then_some(one))
        };
        let found = self.newest.search().find(&deployment, filter, wanted).await?;
        output.show(&found, |found| {
            if found.is_empty() {
                return "no validator was slashed or jailed\n".to_owned();
            }
            let row = |one: &Punishment| {
                let (what, details) = one.what.words();
                vec![
                    one.validator.to_string(),
                    what.to_owned(),
                    one.l1_block.to_string(),
                    one.transaction.to_string(),
                    details,
                ]
            };
            let head = ["VALIDATOR", "WHAT", "L1 BLOCK", "TRANSACTION", "DETAILS"];
            table(&head, &found.iter().map(row).collect::<Vec<_>>())
        })
    }
}

impl Punishment {
    fn from_log(log: &Log) -> Result<Self> {
        let (validator, what) = match log.topic0() {
            Some(topic) if *topic == ValidatorSlashed::SIGNATURE_HASH => {
                let event = log.log_decode::<ValidatorSlashed>()?.inner.data;
                let what = What::Slashed {
                    reason: reason(event.reason),
                    epoch: event.epoch,
                    tokens: format_tokens(event.amount),
                    reward: format_tokens(event.reward),
                    reporter: event.reporter,
                };
                (event.id, what)
            }
            Some(topic) if *topic == ValidatorTombstoned::SIGNATURE_HASH => {
                let event = log.log_decode::<ValidatorTombstoned>()?.inner.data;
                (event.id, What::Tombstoned { evidence: event.evidenceId })
            }
            _ => {
                let event = log.log_decode::<ValidatorJailed>()?.inner.data;
                let what = What::Jailed {
                    epoch: event.epoch,
                    missed_windows: event.missed,
                    assigned_windows: event.assigned,
                    until: event.until,
                };
                (event.id, what)
            }
        };
        Ok(Self {
            validator,
            what,
            l1_block: log.block_number.unwrap_or_default(),
            transaction: log.transaction_hash.unwrap_or_default(),
        })
    }
}

impl What {
    fn words(&self) -> (&'static str, String) {
        match self {
            Self::Slashed { reason, epoch, tokens, reward, reporter } => (
                "slashed",
                format!(
                    "{tokens} tokens for {reason} in epoch {epoch}, {reward} of them to {reporter}"
                ),
            ),
            Self::Tombstoned { evidence } => ("tombstoned", format!("evidence {evidence}")),
            Self::Jailed { epoch, missed_windows, assigned_windows, until } => (
                "jailed",
                format!(
                    "missed {missed_windows} of {assigned_windows} windows of epoch {epoch}, until epoch {until}"
                ),
            ),
        }
    }
}

/// `REASON_*` of the contract.
const fn reason(reason: u8) -> &'static str {
    match reason {
        1 => "votes",
        2 => "checkpoints",
        3 => "downtime",
        _ => "unknown",
    }
}
