//! An operation of OpenZeppelin's `TimelockController`: its ID, its calls and its events.

use alloy::{
    primitives::{Address, B256, Bytes, LogData, U256, keccak256},
    sol_types::{SolEvent as _, SolValue as _},
};
use serde::Serialize;

use crate::send::Call;

pub(super) use self::abi::ITimelock;

use self::abi::ITimelock::CallSalt;
use self::abi::ITimelock::CallScheduled;

#[allow(unreachable_pub, clippy::too_many_arguments)]
mod abi {
    alloy::sol! {
        #[sol(rpc)]
        interface ITimelock {
            event CallScheduled(
                bytes32 indexed id, uint256 indexed index, address target, uint256 value,
                bytes data, bytes32 predecessor, uint256 delay
            );
            event CallSalt(bytes32 indexed id, bytes32 salt);

            function getMinDelay() returns (uint256);
            function getTimestamp(bytes32 id) returns (uint256);
            function hasRole(bytes32 role, address account) returns (bool);
            function schedule(
                address target, uint256 value, bytes data, bytes32 predecessor, bytes32 salt,
                uint256 delay
            );
            function scheduleBatch(
                address[] targets, uint256[] values, bytes[] payloads, bytes32 predecessor,
                bytes32 salt, uint256 delay
            );
            function execute(
                address target, uint256 value, bytes data, bytes32 predecessor, bytes32 salt
            );
            function executeBatch(
                address[] targets, uint256[] values, bytes[] payloads, bytes32 predecessor,
                bytes32 salt
            );
            function cancel(bytes32 id);
        }
    }
}

/// Calls that the timelock makes in one transaction.
#[derive(Debug)]
pub(super) struct Operation {
    pub(super) calls: Vec<Call>,
    /// The operation that must be executed first, or zero.
    pub(super) predecessor: B256,
    salt: B256,
    /// A batch of one call has another ID than the call alone.
    is_batch: bool,
}

impl Operation {
    pub(super) fn new(calls: &[Call], salt: B256) -> Self {
        Self { calls: calls.to_vec(), predecessor: B256::ZERO, salt, is_batch: calls.len() != 1 }
    }

    /// Rebuilds operations from the timelock's events, which must be in the order of the chain.
    /// An operation that was cancelled and scheduled again appears once.
    pub(super) fn from_events<'a>(events: impl Iterator<Item = &'a LogData>) -> Vec<Self> {
        let mut found: Vec<(B256, Self)> = Vec::new();
        for event in events {
            if let Ok(event) = CallScheduled::decode_log_data(event) {
                if event.index.is_zero() {
                    found.retain(|(id, _)| *id != event.id);
                    let predecessor = event.predecessor;
                    found.push((event.id, Self { predecessor, ..Self::new(&[], B256::ZERO) }));
                }
                if let Some((_, operation)) = found.last_mut() {
                    operation.calls.push(Call::raw(event.target, event.data).value(event.value));
                }
            } else if let Ok(event) = CallSalt::decode_log_data(event)
                && let Some((_, operation)) = found.last_mut()
            {
                operation.salt = event.salt;
            }
        }
        let with_form = |(id, operation): (B256, Self)| Self {
            is_batch: operation.id() == id || operation.calls.len() != 1,
            ..operation
        };
        found.into_iter().map(with_form).collect()
    }

    pub(super) fn id(&self) -> B256 {
        let Self { predecessor, salt, .. } = *self;
        keccak256(match self.single() {
            Some((to, value, data)) => (to, value, data, predecessor, salt).abi_encode_params(),
            None => {
                let (targets, values, payloads) = self.columns();
                (targets, values, payloads, predecessor, salt).abi_encode_params()
            }
        })
    }

    /// Returns the call that schedules the operation. `delay` is in seconds.
    pub(super) fn schedule(&self, timelock: Address, delay: u64) -> Call {
        let Self { predecessor, salt, .. } = *self;
        let delay = U256::from(delay);
        if let Some((target, value, data)) = self.single() {
            let call = ITimelock::scheduleCall { target, value, data, predecessor, salt, delay };
            return Call::new(timelock, &call);
        }
        let (targets, values, payloads) = self.columns();
        let call =
            ITimelock::scheduleBatchCall { targets, values, payloads, predecessor, salt, delay };
        Call::new(timelock, &call)
    }

    /// Returns the call that executes the operation. The timelock pays any ether itself.
    pub(super) fn execute(&self, timelock: Address) -> Call {
        let Self { predecessor, salt, .. } = *self;
        if let Some((target, value, data)) = self.single() {
            let call = ITimelock::executeCall { target, value, data, predecessor, salt };
            return Call::new(timelock, &call);
        }
        let (targets, values, payloads) = self.columns();
        let call = ITimelock::executeBatchCall { targets, values, payloads, predecessor, salt };
        Call::new(timelock, &call)
    }

    fn single(&self) -> Option<(Address, U256, Bytes)> {
        self.calls.first().filter(|_| !self.is_batch).map(parts)
    }

    fn columns(&self) -> (Vec<Address>, Vec<U256>, Vec<Bytes>) {
        self.calls.iter().map(parts).collect()
    }
}

fn parts(call: &Call) -> (Address, U256, Bytes) {
    (call.to, call.value, call.input.clone())
}

/// The state of a task. If the transactions were not sent, it is the state after they are.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(tag = "state", rename_all = "snake_case")]
pub enum State {
    /// The timelock holds the operation until its delay has passed.
    Waiting {
        /// The operation's ID.
        operation: B256,
        /// Unix time. Unknown until the operation is scheduled.
        ready_at: Option<u64>,
    },
    /// The operation can be executed.
    Ready {
        /// The operation's ID.
        operation: B256,
    },
    /// The calls have taken effect.
    Done,
    /// The timelock no longer holds the operation.
    Cancelled,
}
