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
use ande_primitives::{ForcedOutcome, MAX_BLOCK_TRANSACTIONS, fees::Tally};
use revm::{
    context_interface::result::{EVMError, InvalidTransaction},
    inspector::NoOpInspector,
};

use super::{
    BlockReceipts, ExecutedReceipt,
    block_state::BlockState,
    bridge_deposits::COURIER,
    database::{DatabaseError, StateDatabase},
    fees::BlockFees,
    receipts::{WithoutBloom, log_bytes},
    senders::RecoveredTx,
    spec::{Spec, TRANSFER_GAS, next_base_fee},
};
use crate::{
    Attributes, MAX_PAYLOAD_BYTES, forced_included,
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

/// The caller's decision before a transaction runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Execute the transaction.
    Run,
    /// Leave out the transaction and the later ones of its sender.
    Skip,
    /// Execute no further transaction.
    Stop,
}

/// The transactions of a block so far, in sums.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Progress {
    pub(crate) gas: u64,
    /// The size of the RLP-encoded transactions.
    pub(crate) bytes: usize,
    /// The [`log_bytes`].
    pub(crate) logged: usize,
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
    /// The block leaves no gas for its closing call, or has used that call's nonce.
    #[error("closing call: {0}")]
    Closing(String),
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
    /// The closing call, which follows the included transactions.
    pub(crate) closing: Option<RecoveredTx>,
    pub(crate) gas_used: u64,
    pub(crate) receipts: BlockReceipts,
    pub(crate) changes: BlockChanges,
}

/// The state and the rules with which a block runs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Environment<'a> {
    /// The state after the parent.
    pub(crate) database: &'a StateDatabase<StateView>,
    pub(crate) spec: Spec,
    /// The header, with the fields that are known before execution.
    pub(crate) header: &'a Header,
    /// `None` while fees are off.
    pub(crate) fees: Option<&'a BlockFees>,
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
        gas_limit: spec.gas_limit(parent),
        base_fee_per_gas: Some(next_base_fee(parent)),
        requests_hash: no_requests(spec.fork),
        ..header_for(attributes)
    }
}

/// Runs `candidates` in order, and then the closing call if fees are on. The first `forced` of them
/// are forced: one that cannot be executed is left out on every node, whatever `unfit` says of the
/// others.
///
/// Once one of the others is in the block, `step` decides on each further one, given the
/// progress so far. In somebody else's block `step` also decides on the earlier ones, with
/// no progress, and anything but [`Step::Run`] ends in [`RunError::Stopped`].
pub(crate) fn run(
    Environment { database, spec, header, fees }: Environment<'_>,
    candidates: &[&RecoveredTx],
    forced: usize,
    unfit: Unfit,
    step: &mut dyn FnMut(&RecoveredTx, Progress) -> Step,
) -> Result<Outcome, RunError> {
    let fault = |error: BlockExecutionError| RunError::Fault(error.to_string());
    let mut state =
        BlockState::new(database, database.accounts(named_accounts(header, candidates)));
    let mut executor = block_executor(&mut state, spec, header, candidates.len());
    executor.apply_pre_execution_changes().map_err(fault)?;

    let mut included = Vec::with_capacity(candidates.len());
    let mut gas = Vec::with_capacity(candidates.len());
    let (closing_gas, closing_bytes) = fees.map_or((0, 0), |it| (it.space().gas, it.space().bytes));
    let (max_gas, max_bytes) =
        (header.gas_limit.saturating_sub(closing_gas), MAX_PAYLOAD_BYTES - closing_bytes);
    let max_included = MAX_BLOCK_TRANSACTIONS - usize::from(fees.is_some());
    let mut outcomes = Vec::with_capacity(forced);
    let mut progress = Progress::default();
    // Who had one left out has no further one in the block: without the last ones of a sender, the order still holds.
    let mut passed = AddressSet::default();
    for (index, candidate) in candidates.iter().enumerate() {
        let has_other = included.last() >= Some(&forced);
        match unfit {
            Unfit::LeaveOut if has_other => match step(candidate, progress) {
                Step::Run => {}
                Step::Skip => _ = passed.insert(candidate.tx.signer()),
                Step::Stop => break,
            },
            Unfit::LeaveOut => {}
            Unfit::Refuse => {
                if step(candidate, if has_other { progress } else { Progress::default() })
                    != Step::Run
                {
                    return Err(RunError::Stopped);
                }
            }
        }
        if unfit == Unfit::LeaveOut && index >= forced {
            let gas_left = max_gas.saturating_sub(progress.gas);
            if included.len() == max_included || gas_left < TRANSFER_GAS {
                break;
            }
            if progress.bytes + candidate.raw.length() > max_bytes
                || candidate.tx.gas_limit() > gas_left
                || fees.is_some_and(|fees| tip_of(candidate, header) < fees.pricing.floor)
                || passed.contains(&candidate.tx.signer())
            {
                passed.insert(candidate.tx.signer());
                continue;
            }
        }
        match executor.execute_transaction(&candidate.tx) {
            Ok(used) => {
                included.push(index);
                progress.logged += executor.receipts().last().map_or(0, log_bytes);
                gas.push(used.tx_gas_used());
                progress.gas += used.tx_gas_used();
                progress.bytes += candidate.raw.length();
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
    // A certified block is run without the forced queue, so its header counts the forced ones.
    let exempt = forced_included(&header.extra_data);
    let paid = included.iter().zip(&gas).zip(executor.receipts());
    let paid =
        paid.map(|((index, gas), receipt)| (*index, candidates[*index], *gas, log_bytes(receipt)));
    let closing = match fees.filter(|fees| fees.has_report() || !included.is_empty()) {
        Some(fees) => Some(closing_call(fees, header, paid, exempt.max(forced))?),
        None => None,
    };
    if let Some(closing) = &closing {
        let used = executor.execute_transaction(&closing.tx).map_err(|error| match error {
            BlockExecutionError::Validation(error) => RunError::Closing(error.to_string()),
            error => fault(error),
        })?;
        gas.push(used.tx_gas_used());
    }
    let result = executor.finish().map(|(_, result)| result);
    let result = result.map_err(|error| match error {
        // The library blames the block also when a system contract cannot be read.
        BlockExecutionError::Validation(error) if !state.has_failed => {
            RunError::Requests(error.to_string())
        }
        error => fault(error),
    })?;
    let transactions = included.iter().map(|index| candidates[*index]).chain(&closing);
    let executed = result.receipts.into_iter().zip(gas).zip(transactions);
    let executed = executed.map(|((receipt, gas_used), RecoveredTx { tx, .. })| {
        let sender = tx.signer();
        let contract_address = tx.is_create().then(|| sender.create(tx.nonce()));
        ExecutedReceipt { sender, receipt, gas_used, contract_address }
    });
    let receipts = BlockReceipts { receipts: executed.collect(), requests: result.requests.take() };
    let changes = state.changes();
    Ok(Outcome {
        included,
        forced: outcomes,
        closing,
        gas_used: result.gas_used,
        receipts,
        changes,
    })
}

/// Checks the floor and returns the closing call. `paid` has the index, the transaction, the gas
/// and the log bytes of each included candidate. Those with an index below `forced` are exempt from
/// the floor.
fn closing_call<'a>(
    fees: &BlockFees,
    header: &Header,
    paid: impl Iterator<Item = (usize, &'a RecoveredTx, u64, usize)>,
    forced: usize,
) -> Result<RecoveredTx, RunError> {
    let (mut tally, mut deposits) = (Tally::new(fees.pricing), 0);
    for (index, transaction, gas, logs) in paid {
        let (tip, floor) = (tip_of(transaction, header), fees.pricing.floor);
        if index < forced {
            tally.add_forced(tip, gas);
            deposits += u64::from(transaction.tx.signer() == COURIER);
        } else if tip >= floor {
            tally.add(&transaction.raw, tip, gas);
            tally.add_logs(logs);
        } else {
            let reason = format!("its tip of {tip} wei is below the floor of {floor} wei");
            return Err(RunError::Transaction { index, hash: transaction.hash, reason });
        }
    }
    fees.close(&tally, deposits).map_err(|error| RunError::Fault(error.to_string()))
}

fn tip_of(transaction: &RecoveredTx, header: &Header) -> u128 {
    let base_fee = header.base_fee_per_gas.unwrap_or_default();
    transaction.tx.effective_tip_per_gas(base_fee).unwrap_or_default()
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
