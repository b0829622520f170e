//! Reads an OpenZeppelin `TimelockController` through its standard interface.

use alloy::{
    contract::Error as CallError,
    primitives::{Address, B256, U256, keccak256},
    providers::DynProvider,
    rpc::types::Filter,
    sol_types::SolEvent as _,
};
use eyre::{Result, bail};

use super::operation::{
    ITimelock::{self, CallSalt, CallScheduled, ITimelockInstance},
    Operation, State,
};
use crate::{deployment::Deployment, events::EventSearch, provider::l1_time, send::Call};

/// Maximum number of times that the same calls can be executed through these commands.
const MAX_REPEATS: u16 = 1_000;

/// A timelock that owns the consensus contract.
#[derive(Debug)]
pub(super) struct Timelock {
    contract: ITimelockInstance<DynProvider>,
    /// Minimum seconds between scheduling and execution.
    pub(super) delay: u64,
}

/// The roles of a timelock.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Proposer,
    Executor,
    Canceller,
}

impl Timelock {
    /// Returns the timelock at `address`, or `None` for a key or a contract of another kind.
    pub(super) async fn at(address: Address, l1: &DynProvider) -> Result<Option<Self>> {
        let contract = ITimelock::new(address, l1.clone());
        match contract.getMinDelay().call().await {
            Ok(delay) => Ok(Some(Self { contract, delay: delay.saturating_to() })),
            // A failing endpoint says nothing about the owner.
            Err(CallError::TransportError(error))
                if error.as_error_resp().is_none_or(|it| {
                    it.code != 3 && !it.message.to_lowercase().contains("revert")
                }) =>
            {
                Err(error.into())
            }
            Err(_) => Ok(None),
        }
    }

    pub(super) const fn address(&self) -> Address {
        *self.contract.address()
    }

    /// Returns the state of an operation, or `None` if it was never scheduled or was cancelled.
    pub(super) async fn state(&self, operation: B256) -> Result<Option<State>> {
        Ok(match self.contract.getTimestamp(operation).call().await?.saturating_to::<u64>() {
            0 => None,
            1 => Some(State::Done),
            time if time <= l1_time(self.contract.provider()).await? => {
                Some(State::Ready { operation })
            }
            time => Some(State::Waiting { operation, ready_at: Some(time) }),
        })
    }

    /// Returns the operation for these calls, with its state if it is pending.
    ///
    /// The salt counts the earlier executions of the same calls. Two proposers therefore arrive at
    /// the same ID, and the timelock rejects the second of them.
    pub(super) async fn next_operation(
        &self,
        calls: &[Call],
    ) -> Result<(Operation, Option<State>)> {
        for salt in 0..MAX_REPEATS {
            let operation = Operation::new(calls, U256::from(salt).into());
            match self.state(operation.id()).await? {
                Some(State::Done) => {}
                state => return Ok((operation, state)),
            }
        }
        bail!("the timelock has already executed these calls {MAX_REPEATS} times")
    }

    /// Returns every operation that was scheduled since the deployment, oldest first.
    pub(super) async fn scheduled(
        &self,
        deployment: &Deployment,
        search: EventSearch,
    ) -> Result<Vec<Operation>> {
        let events = vec![CallScheduled::SIGNATURE_HASH, CallSalt::SIGNATURE_HASH];
        let filter = Filter::new().address(self.address()).event_signature(events);
        let events = search.find(deployment, filter, |log| Ok(Some(log.data().clone()))).await?;
        Ok(Operation::from_events(events.iter().rev()))
    }

    /// Checks that `account` has a role. A dry run without an account is not checked.
    pub(super) async fn require(&self, role: Role, account: Option<Address>) -> Result<()> {
        let Some(account) = account else { return Ok(()) };
        let name = match role {
            Role::Proposer => "proposer",
            Role::Executor => "executor",
            Role::Canceller => "canceller",
        };
        let id = keccak256(format!("{}_ROLE", name.to_uppercase()));
        let has = async |account| self.contract.hasRole(id, account).call().await;
        // The executor role of the zero address lets anybody execute.
        if has(account).await? || (role == Role::Executor && has(Address::ZERO).await?) {
            return Ok(());
        }
        bail!(
            "{account} lacks the {name} role in the timelock {}; pass the key of an account that \
             has it, or such a Safe with --from and --safe-batch",
            self.address()
        )
    }
}
