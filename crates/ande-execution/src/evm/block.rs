//! Runs the transactions of a block.

use alloy_consensus::{Header, Transaction as _};
use alloy_evm::{
    Database, EthEvm, EvmFactory as _,
    block::{BlockExecutionError, BlockExecutor as _, BlockValidationError},
    eth::{EthBlockExecutionCtx, EthBlockExecutor, EthEvmFactory},
    precompiles::PrecompilesMap,
};
use alloy_primitives::{
    Address, B256, Bytes,
    map::{AddressIndexSet, AddressSet},
};
use alloy_rlp::Encodable as _;
use ande_primitives::{ForcedOutcome, MAX_BLOCK_TRANSACTIONS};
use revm::{
    context_interface::result::{EVMError, InvalidTransaction},
    inspector::NoOpInspector,
};

use super::{
    BlockReceipts, ExecutedReceipt,
    block_state::BlockState,
    database::{DatabaseError, StateDatabase},
    plain_transfer::{self, TRANSFER_GAS},
    receipts::{WithoutBloom, log_bytes},
    senders::RecoveredTx,
    spec::{Spec, next_base_fee},
};
use crate::{
    Attributes, MAX_PAYLOAD_BYTES,
    header::{header_for, no_requests},
    state::{BlockChanges, StateView},
};

/// What to do with a transaction that cannot be executed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unfit {
    /// Leave it out: the block is being built.
    LeaveOut,
    /// Give up: the block was made by somebody else.
    Refuse,
}

/// Why a block did not run.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RunError {
    /// A transaction that cannot be in the block.
    #[error("transaction {index} {hash}: {reason}")]
    Transaction { index: usize, hash: B256, reason: String },
    /// A system contract that fails, or a deposit that cannot be read.
    #[error("requests: {0}")]
    Requests(String),
    /// The caller had enough: nothing is said about the block.
    #[error("block execution did not finish")]
    Stopped,
    /// The state did not answer or the EVM failed: nothing is said about the block.
    #[error("{0}")]
    Fault(String),
}

/// What came out of a block.
#[derive(Debug)]
pub(crate) struct Outcome {
    /// Positions of the transactions that are in the block.
    pub(crate) included: Vec<usize>,
    /// What became of the forced ones.
    pub(crate) forced: Vec<ForcedOutcome>,
    pub(crate) gas_used: u64,
    pub(crate) receipts: BlockReceipts,
    pub(crate) changes: BlockChanges,
}

/// The header of the block after `parent` with everything that is known before it runs.
pub(crate) fn next_header(
    spec: Spec,
    parent: &Header,
    message_root: B256,
    attributes: &Attributes,
) -> Header {
    Header {
        mix_hash: message_root,
        gas_limit: parent.gas_limit,
        base_fee_per_gas: Some(next_base_fee(parent)),
        requests_hash: no_requests(spec.fork),
        ..header_for(attributes)
    }
}

/// Runs `candidates` in order on `database`, which is the state after the parent, in the
/// environment of `header`. The first `forced` of them are forced: one that cannot be executed is
/// left out on every node, whatever `unfit` says of the others.
///
/// Once one of the others is in, `goes_on` is asked before each further one, with the [`log_bytes`] so far. If it says no,
/// the rest is unfit. For somebody else's block it is asked before too, with 0.
pub(crate) fn run(
    database: &StateDatabase<StateView>,
    spec: Spec,
    header: &Header,
    candidates: &[&RecoveredTx],
    forced: usize,
    unfit: Unfit,
    goes_on: &dyn Fn(usize) -> bool,
) -> Result<Outcome, RunError> {
    let fault = |error: BlockExecutionError| RunError::Fault(error.to_string());
    let mut state =
        BlockState::new(database, database.accounts(named_accounts(header, candidates)));
    let mut executor = block_executor(&mut state, spec, header, candidates.len());
    executor.apply_pre_execution_changes().map_err(fault)?;

    let mut included = Vec::with_capacity(candidates.len());
    let mut gas = Vec::with_capacity(candidates.len());
    let (mut gas_left, mut bytes_left) = (header.gas_limit, MAX_PAYLOAD_BYTES);
    let mut outcomes = Vec::with_capacity(forced);
    let mut logged = 0;
    // Who had one left out has no further one in the block: without the last ones of a sender, the order still holds.
    let mut passed = AddressSet::default();
    for (index, candidate) in candidates.iter().enumerate() {
        let has_other = included.last() >= Some(&forced);
        match unfit {
            Unfit::LeaveOut if has_other && !goes_on(logged) => break,
            Unfit::Refuse if !goes_on(if has_other { logged } else { 0 }) => {
                return Err(RunError::Stopped);
            }
            _ => {}
        }
        if unfit == Unfit::LeaveOut && index >= forced {
            if included.len() == MAX_BLOCK_TRANSACTIONS || gas_left < TRANSFER_GAS {
                break;
            }
            if candidate.raw.length() > bytes_left
                || candidate.tx.gas_limit() > gas_left
                || passed.contains(&candidate.tx.signer())
            {
                passed.insert(candidate.tx.signer());
                continue;
            }
        }
        let plain = plain_transfer::execute(executor.evm_mut(), spec.fork, &candidate.tx, gas_left);
        let executed = match plain {
            Some(transfer) => Ok(executor.commit_transaction(transfer)),
            None => executor.execute_transaction(&candidate.tx),
        };
        match executed {
            Ok(used) => {
                included.push(index);
                logged += executor.receipts().last().map_or(0, log_bytes);
                gas.push(used.tx_gas_used());
                gas_left = gas_left.saturating_sub(used.tx_gas_used());
                bytes_left = bytes_left.saturating_sub(candidate.raw.length());
                if index < forced {
                    outcomes.push(ForcedOutcome::Included);
                }
            }
            Err(BlockExecutionError::Validation(error)) if index < forced => {
                outcomes.push(outcome_of(&error));
            }
            Err(error) if index < forced && !is_of_the_state(&error) => {
                tracing::warn!(hash = %candidate.hash, %error, "the EVM failed to execute a transaction");
                outcomes.push(ForcedOutcome::Refused);
            }
            Err(BlockExecutionError::Validation(_)) if unfit == Unfit::LeaveOut => {
                passed.insert(candidate.tx.signer());
            }
            Err(BlockExecutionError::Validation(error)) => {
                let reason = error.to_string();
                return Err(RunError::Transaction { index, hash: candidate.hash, reason });
            }
            Err(error) if unfit == Unfit::LeaveOut && !is_of_the_state(&error) => {
                tracing::warn!(hash = %candidate.hash, %error, "the EVM failed to execute a transaction");
                passed.insert(candidate.tx.signer());
            }
            Err(error) => return Err(fault(error)),
        }
    }
    let result = executor.finish().map(|(_, result)| result);
    let result = result.map_err(|error| match error {
        // The library blames the block also when a system contract cannot be read.
        BlockExecutionError::Validation(error) if !state.has_failed => {
            RunError::Requests(error.to_string())
        }
        error => fault(error),
    })?;
    let executed = result.receipts.into_iter().zip(gas).zip(&included);
    let executed = executed.map(|((receipt, gas_used), index)| {
        let tx = &candidates[*index].tx;
        let sender = tx.signer();
        let contract_address = tx.is_create().then(|| sender.create(tx.nonce()));
        ExecutedReceipt { sender, receipt, gas_used, contract_address }
    });
    let receipts = BlockReceipts { receipts: executed.collect(), requests: result.requests.take() };
    let changes = state.changes();
    Ok(Outcome { included, forced: outcomes, gas_used: result.gas_used, receipts, changes })
}

/// Beneficiary, senders and recipients, each once and in their order. They are read ahead, which takes less than reading them
/// one by one.
fn named_accounts(header: &Header, candidates: &[&RecoveredTx]) -> Vec<Address> {
    let mut named =
        AddressIndexSet::with_capacity_and_hasher(1 + 2 * candidates.len(), <_>::default());
    named.insert(header.beneficiary);
    named.extend(candidates.iter().flat_map(|it| [Some(it.tx.signer()), it.tx.to()]).flatten());
    named.into_iter().collect()
}

/// Why a forced transaction cannot be executed.
fn outcome_of(error: &BlockValidationError) -> ForcedOutcome {
    let invalid = match error {
        BlockValidationError::InvalidTx { error, .. } => error.as_invalid_tx_err(),
        BlockValidationError::TransactionGasLimitMoreThanAvailableBlockGas { .. } => {
            return ForcedOutcome::GasLimit;
        }
        _ => None,
    };
    match invalid {
        Some(InvalidTransaction::NonceTooLow { .. }) => ForcedOutcome::NonceTooLow,
        Some(InvalidTransaction::NonceTooHigh { .. }) => ForcedOutcome::NonceTooHigh,
        Some(InvalidTransaction::LackOfFundForMaxFee { .. }) => ForcedOutcome::InsufficientFunds,
        Some(InvalidTransaction::GasPriceLessThanBasefee) => ForcedOutcome::FeeTooLow,
        _ => ForcedOutcome::Refused,
    }
}

/// Whether the state did not answer, so that no other transaction can run either.
fn is_of_the_state(error: &BlockExecutionError) -> bool {
    let evm = error.as_internal().and_then(|error| error.downcast_evm::<EVMError<DatabaseError>>());
    !matches!(evm, Some(EVMError::Custom(_) | EVMError::Transaction(_)))
}

/// The library's executor of a block with so many transactions.
pub(super) fn block_executor<D: Database>(
    state: D,
    spec: Spec,
    header: &Header,
    transactions: usize,
) -> EthBlockExecutor<'static, EthEvm<D, NoOpInspector, PrecompilesMap>, Spec, WithoutBloom> {
    let context = EthBlockExecutionCtx {
        parent_hash: header.parent_hash,
        parent_beacon_block_root: header.parent_beacon_block_root,
        ommers: &[],
        withdrawals: None,
        extra_data: Bytes::new(),
        tx_count_hint: Some(transactions),
        slot_number: None,
    };
    let evm = EthEvmFactory::default().create_evm(state, spec.env(header));
    EthBlockExecutor::new(evm, context, spec, WithoutBloom)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::StateError;

    #[test]
    fn only_what_the_evm_says_of_one_transaction_is_no_fault_of_the_state() {
        let of_evm = |error: EVMError<DatabaseError>| BlockExecutionError::evm(error, B256::ZERO);
        assert!(!is_of_the_state(&of_evm(EVMError::Custom("a precompile gave up".into()))));
        assert!(is_of_the_state(&of_evm(EVMError::Database(StateError::NoGenesis.into()))));
        assert!(is_of_the_state(&BlockExecutionError::msg("unknown")));
    }
}
