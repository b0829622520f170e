//! The owner and the sending account of one command, and the command's result.

use alloy::primitives::{Address, B256};
use ande_client::send::Call;
use clap::Args;
use eyre::{ContextCompat as _, Result, ensure};
use serde::Serialize;

use super::{action, timelock::Timelock};
use crate::{
    commands::bridge::payer::Payer,
    deployment::{ChainArgs, Deployment},
    output::Output,
    sender::{SendMode, Sender, Step, describe},
};

/// The account that sends: the owner, or an account with a role in the owner's timelock.
#[derive(Debug, Args)]
pub(crate) struct Account {
    #[command(flatten)]
    payer: Payer,
    #[command(flatten)]
    mode: SendMode,
}

/// A connection to the contracts, with the account that sends.
pub(super) struct Session {
    pub(super) deployment: Deployment,
    /// The owner of the consensus contract.
    pub(super) owner: Address,
    /// The owner again, if it is a timelock.
    pub(super) timelock: Option<Timelock>,
    pub(super) sender: Sender,
}

/// The state of a task. If the transactions were not sent, it is the state after they are.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(tag = "state", rename_all = "snake_case")]
pub(super) enum State {
    /// The timelock holds the operation until its delay has passed.
    Waiting {
        operation: B256,
        /// Unix time. Unknown until the operation is scheduled.
        ready_at: Option<u64>,
    },
    /// The operation can be executed.
    Ready {
        operation: B256,
    },
    Done,
    Cancelled,
}

/// The result of a subcommand that sends transactions.
#[derive(Debug, Serialize)]
pub(super) struct Outcome {
    dry_run: bool,
    #[serde(flatten)]
    state: State,
    /// The owner's calls, in words.
    changes: Vec<String>,
    /// Empty if the command had nothing to do.
    steps: Vec<Step>,
}

impl Session {
    pub(super) async fn open(chain: &ChainArgs, account: &Account) -> Result<Self> {
        let sender = account.mode.sender(|| account.payer.key())?;
        let deployment = chain.open().await?;
        let owner = deployment.consensus.owner().call().await?;
        ensure!(!owner.is_zero(), "the ownership was renounced, so nobody can make this change");
        let timelock = Timelock::at(owner, deployment.consensus.provider()).await?;
        Ok(Self { deployment, owner, timelock, sender })
    }

    /// Returns the timelock, for a command that needs one.
    pub(super) fn timelock(&self) -> Result<&Timelock> {
        self.timelock.as_ref().wrap_err_with(|| {
            format!("the owner {} is not a timelock, so it has no pending operations", self.owner)
        })
    }

    /// Passes a call to the sender.
    pub(super) async fn send(&self, call: Call) -> Result<()> {
        self.sender.send(&self.deployment.url, call).await.map(drop)
    }

    /// Ends the command. `calls` are the calls of the owner that the command is about.
    pub(super) async fn finish(self, calls: &[Call], state: State) -> Result<Outcome> {
        let consensus = *self.deployment.consensus.address();
        Ok(Outcome {
            dry_run: !self.sender.sends(),
            state,
            changes: calls.iter().map(|call| action::describe(call, consensus)).collect(),
            steps: self.sender.finish().await?,
        })
    }
}

impl Outcome {
    pub(super) fn show(&self, output: Output) -> Result<()> {
        if self.dry_run && !self.steps.is_empty() && !output.json {
            // Standard output holds only the `cast` commands, so that a shell can run it.
            ande_client::text::note(&self.summary());
            return output.text(&describe(&self.steps));
        }
        output.show(self, |_| format!("{}{}\n", describe(&self.steps), self.summary()))
    }

    fn summary(&self) -> String {
        let state = match self.state {
            State::Waiting { operation, ready_at } => {
                let when = ready_at.map_or("After the timelock's delay".into(), |time| {
                    format!("From {}", action::date(time))
                });
                format!("scheduled.\n{when}, run: ande owner execute {operation}")
            }
            State::Ready { operation } => format!("ready.\nRun: ande owner execute {operation}"),
            State::Done => "done.".into(),
            State::Cancelled => "cancelled.".into(),
        };
        let start = match (self.steps.is_empty(), self.dry_run) {
            (true, _) => "Nothing was sent, because this is already",
            (false, true) => "Once the transactions are sent, this is",
            (false, false) => "This is now",
        };
        let changes: String = self.changes.iter().map(|change| format!("{change}\n")).collect();
        format!("{changes}{start} {state}")
    }
}
