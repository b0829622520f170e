//! The owner and the sending account of one command, and the command's result.

use alloy::{primitives::Address, sol_types::SolCall as _};
use ande_contracts::AndeAdmin::proposeCall;
use eyre::{ContextCompat as _, Result, ensure};
use serde::Serialize;

use super::{action, operation::State, timelock::Timelock};
use crate::provider::call_bounded;
use crate::{
    deployment::Deployment,
    proposal::{Administered, BridgeContracts},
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
    pub(crate) sender: Sender,
    administered: Option<Administered>,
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
    /// The number of the open proposal, if the calls have made it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proposal: Option<u64>,
    /// Empty if the command had nothing to do.
    pub steps: Vec<Step>,
}

impl Session {
    /// Reads the owner of the contract, and its timelock.
    pub async fn open(deployment: Deployment, sender: Sender) -> Result<Self> {
        let owner = deployment.consensus.owner().call().await?;
        ensure!(!owner.is_zero(), "the ownership was renounced, so nobody can make this change");
        let timelock = Timelock::at(owner, deployment.consensus.provider()).await?;
        Ok(Self { deployment, owner, timelock, sender, administered: None })
    }

    /// Adds the chain's admin, without which the session neither makes nor decodes calls to it and to
    /// the bridge.
    #[must_use]
    pub fn with_admin(self, contracts: Administered) -> Self {
        Self { administered: Some(contracts), ..self }
    }

    /// Returns the admin's contracts, for a command that needs them.
    pub fn administered(&self) -> Result<&Administered> {
        self.administered.as_ref().wrap_err("no admin: pass --network or --config")
    }

    /// Returns the bridge, for a command that needs one.
    pub fn bridge(&self) -> Result<&BridgeContracts> {
        self.administered()?.bridge()
    }

    /// Describes a call of the owner in words.
    pub(super) async fn describe(&self, call: &Call) -> String {
        action::describe(call, *self.deployment.consensus.address(), self.administered.as_ref())
            .await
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
        let mut changes = Vec::new();
        for call in calls {
            changes.push(self.describe(call).await);
        }
        let proposal = match state {
            State::Done => self.proposal_of(calls).await,
            _ => None,
        };
        Ok(Outcome {
            dry_run: !self.sender.sends(),
            state,
            changes,
            proposal,
            steps: self.sender.finish().await?,
        })
    }

    /// Returns the number of the open proposal if one of `calls` makes it. A failed read is no error,
    /// because the sent transactions must still be shown.
    async fn proposal_of(&self, calls: &[Call]) -> Option<u64> {
        let admin = &self.administered.as_ref()?.admin;
        let call = calls.iter().rfind(|call| call.to == *admin.address())?;
        let open = call_bounded(admin.openProposal()).await.ok()?.proposal;
        (call.input == proposeCall { calls: open.calls }.abi_encode()).then_some(open.id)
    }
}
