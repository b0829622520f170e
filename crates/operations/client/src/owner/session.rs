//! The owner and the sending account of one command, and the command's result.

use alloy::primitives::Address;
use eyre::{ContextCompat as _, Result, ensure};
use serde::Serialize;

use super::{action, operation::State, timelock::Timelock};
use crate::{
    deployment::Deployment,
    send::Call,
    sender::{Sender, Step},
};

/// A connection to the contracts, with the account that sends.
#[derive(Debug)]
pub struct Session {
    pub(super) deployment: Deployment,
    /// The owner of the consensus contract.
    pub owner: Address,
    /// The owner again, if it is a timelock.
    pub(super) timelock: Option<Timelock>,
    pub(super) sender: Sender,
}

/// The result of a subcommand that sends transactions.
#[derive(Debug, Serialize)]
pub struct Outcome {
    /// Whether the transactions were only planned.
    pub dry_run: bool,
    /// The state after the transactions.
    #[serde(flatten)]
    pub state: State,
    /// The owner's calls, in words.
    pub changes: Vec<String>,
    /// Empty if the command had nothing to do.
    pub steps: Vec<Step>,
}

impl Session {
    /// Reads the owner of the contract, and its timelock.
    pub async fn open(deployment: Deployment, sender: Sender) -> Result<Self> {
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
