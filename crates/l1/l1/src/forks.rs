//! Reads and calls the contract that schedules hard forks and changes of parameters.

use alloy::{
    eips::BlockId,
    primitives::{Address, U256},
    sol_types::SolCall,
};
use ande_contracts::AndeForks::{Setting, lockInCall, signalCall, stateCall};
use ande_primitives::{Signature, forks::ParameterChange};
use ande_signing::remote_signer::{ForkSignal, Statement};
use serde::{Deserialize, Serialize};

use crate::{
    L1Block, L1Client, L1Error, TxError, TxManager, TxRequest, TxStatus, compat::parameter_changes,
};

/// What `AndeForks` says at a final block.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContractForks {
    /// Number of that block.
    pub block: u64,
    /// Names and times of the forks that are locked in, in order.
    pub locked_in: Vec<(String, u64)>,
    /// The fork that waits for a quorum.
    pub announced: Option<AnnouncedFork>,
    /// The contract that was read.
    #[serde(default)]
    pub address: Address,
    /// The changes of parameters that are locked in, in order.
    #[serde(default)]
    pub changes: Vec<ParameterChange>,
    /// The settings of the announcement with their earliest time. A hard fork has none.
    #[serde(default)]
    pub announced_change: ParameterChange,
    /// The earliest time that a later L1 block can lock in. `None` if the contract schedules only
    /// hard forks.
    #[serde(default)]
    pub horizon: Option<u64>,
}

/// A fork that the owner has announced.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnnouncedFork {
    /// Counts the announcements.
    pub number: u64,
    /// Name of the fork.
    pub name: String,
    /// The time that the owner wants.
    pub time: u64,
    /// The earliest time that a later settlement block can give it.
    pub earliest: u64,
    /// Validators that are ready.
    pub signalled: Vec<Address>,
}

/// Converts settings of the contract.
#[must_use]
pub fn parameter_change(time: u64, settings: &[Setting]) -> ParameterChange {
    ParameterChange::from_keys(time, settings.iter().map(|it| (it.key, it.value)))
}

/// `AndeForks` of a chain.
#[derive(Clone, Copy, Debug)]
pub struct ForkContract {
    /// Where it is.
    pub address: Address,
    /// The consensus contract that it must belong to.
    pub consensus: Address,
}

impl ForkContract {
    /// Reads it at `block`, which must be final. Skips the changes of parameters that are `known`.
    ///
    /// # Errors
    /// When the chain cannot be asked, or has no such contract of this chain at that block.
    pub async fn read(
        self,
        client: &L1Client,
        block: &L1Block,
        known: &ContractForks,
    ) -> Result<ContractForks, L1Error> {
        let state = client.call(self.address, &stateCall {}, BlockId::hash(block.hash)).await?;
        if state.consensus != self.consensus {
            return Err(L1Error::WrongAnswer {
                address: self.address,
                call: stateCall::SIGNATURE,
                reason: format!("it belongs to the consensus contract {}", state.consensus),
            });
        }
        let horizon = block.timestamp.saturating_add(state.notice);
        let announced = AnnouncedFork {
            number: state.number,
            name: state.announced.name,
            time: state.announced.time,
            earliest: state.announced.time.max(horizon),
            signalled: state.signalled,
        };
        let mut changes =
            if known.address == self.address { known.changes.clone() } else { Vec::new() };
        let announced_change = loop {
            let read =
                parameter_changes(client, self.address, changes.len(), block.hash.into()).await?;
            let Some(read) = read else { break None };
            let is_last =
                read.page.is_empty() || read.count <= U256::from(changes.len() + read.page.len());
            changes.extend(read.page.iter().map(|it| parameter_change(it.time, &it.settings)));
            if is_last {
                break Some(parameter_change(announced.earliest, &read.announced));
            }
        };
        Ok(ContractForks {
            address: self.address,
            changes,
            horizon: announced_change.is_some().then_some(horizon),
            announced_change: announced_change.unwrap_or_default(),
            block: block.number,
            locked_in: state.lockedIn.into_iter().map(|fork| (fork.name, fork.time)).collect(),
            announced: Some(announced).filter(|announced| !announced.name.is_empty()),
        })
    }

    /// Returns the statement that a validator signs when it is ready.
    #[must_use]
    pub fn readiness(self, fork: &AnnouncedFork) -> Statement {
        let AnnouncedFork { number, name, time, .. } = fork.clone();
        Statement::ForkSignal(ForkSignal { forks: self.address, number, name, time })
    }

    /// Brings a signal to the contract; whether it took it. `block` is what the caller has read.
    ///
    /// # Errors
    /// The transaction could not be sent.
    pub async fn signal(
        self,
        sender: &TxManager,
        block: u64,
        signature: &Signature,
    ) -> Result<bool, TxError> {
        let call = signalCall { signature: signature.as_bytes().to_vec().into() };
        self.send(sender, &format!("fork-signal:{block}"), call.abi_encode()).await
    }

    /// Locks the announced fork in; whether a quorum was ready and nobody had done it.
    ///
    /// # Errors
    /// The transaction could not be sent.
    pub async fn lock_in(self, sender: &TxManager, block: u64) -> Result<bool, TxError> {
        self.send(sender, &format!("fork-lock-in:{block}"), lockInCall {}.abi_encode()).await
    }

    async fn send(
        self,
        sender: &TxManager,
        purpose: &str,
        input: Vec<u8>,
    ) -> Result<bool, TxError> {
        match sender.send(purpose, &TxRequest::call(self.address, input.into())).await {
            Ok(outcome) => Ok(outcome.status == TxStatus::Succeeded),
            Err(TxError::WouldRevert(_)) => Ok(false),
            Err(error) => Err(error),
        }
    }
}
