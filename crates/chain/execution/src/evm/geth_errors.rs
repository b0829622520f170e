//! Translates revm's failures into geth's error texts. Client libraries match on these texts, so
//! they must not change.

use alloy_primitives::{Address, B256};
use alloy_sol_types::{Panic, Revert, SolError as _};
use revm::{
    context::{BlockEnv, TxEnv},
    context_interface::result::{EVMError, ExecutionResult, HaltReason, InvalidTransaction},
};

use super::{CallError, ReadError, database::DatabaseError};

/// Maximum size of revert data that is decoded into a reason.
const MAX_REASON_BYTES: usize = 4096;

/// Returns the output of a successful execution, or its revert or halt as an error.
pub(crate) fn output(result: ExecutionResult) -> Result<alloy_primitives::Bytes, CallError> {
    match result {
        ExecutionResult::Success { output, .. } => Ok(output.into_data()),
        ExecutionResult::Revert { output, .. } => {
            let reason = revert_reason(&output);
            Err(CallError::Reverted { output, reason })
        }
        ExecutionResult::Halt { reason, gas, .. } => {
            Err(CallError::Halted { reason: halt(&reason).into(), gas_used: gas.tx_gas_used() })
        }
    }
}

/// Decodes revert data: the text of `Error(string)`, or the meaning of a `Panic(uint256)` code.
pub(crate) fn revert_reason(output: &[u8]) -> Option<String> {
    if output.len() > MAX_REASON_BYTES {
        return None;
    }
    if let Ok(revert) = Revert::abi_decode(output) {
        return Some(revert.reason);
    }
    let panic = Panic::abi_decode(output).ok()?;
    let text = match u64::try_from(panic.code).unwrap_or(u64::MAX) {
        0x00 => "generic panic",
        0x01 => "assert(false)",
        0x11 => "arithmetic underflow or overflow",
        0x12 => "division or modulo by zero",
        0x21 => "enum overflow",
        0x22 => "invalid encoded storage byte array accessed",
        0x31 => "out-of-bounds array access; popping on an empty array",
        0x32 => "out-of-bounds access of an array or bytesN",
        0x41 => "out of memory",
        0x51 => "uninitialized function",
        _ => return Some(format!("unknown panic code: {:#x}", panic.code)),
    };
    Some(text.into())
}

/// Returns geth's text for an exceptional halt.
pub(crate) const fn halt(reason: &HaltReason) -> &'static str {
    match reason {
        HaltReason::OutOfGas(_) => "out of gas",
        HaltReason::OpcodeNotFound | HaltReason::NotActivated => "invalid opcode",
        HaltReason::InvalidFEOpcode => "invalid opcode: INVALID",
        HaltReason::InvalidJump => "invalid jump destination",
        HaltReason::StackUnderflow => "stack underflow",
        HaltReason::StackOverflow => "stack limit reached 1024 (1023)",
        HaltReason::OutOfOffset => "return data out of bounds",
        HaltReason::CreateCollision => "contract address collision",
        HaltReason::PrecompileError | HaltReason::PrecompileErrorWithContext(_) => {
            "precompiled contract failed"
        }
        HaltReason::NonceOverflow => "nonce uint64 overflow",
        HaltReason::CreateContractSizeLimit => "max code size exceeded",
        HaltReason::CreateContractStartingWithEF => "invalid code: must not begin with 0xef",
        HaltReason::CreateInitCodeSizeLimit => "max initcode size exceeded",
        HaltReason::StateChangeDuringStaticCall | HaltReason::CallNotAllowedInsideStatic => {
            "write protection"
        }
        HaltReason::OutOfFunds | HaltReason::OverflowPayment => "insufficient balance for transfer",
        HaltReason::CallTooDeep => "max call depth exceeded",
    }
}

/// Returns geth's text for a transaction that fails validation before it runs.
pub(crate) fn invalid(error: &InvalidTransaction, tx: &TxEnv, block: &BlockEnv) -> String {
    let from: Address = tx.caller;
    match error {
        InvalidTransaction::LackOfFundForMaxFee { fee, balance } => format!(
            "insufficient funds for gas * price + value: address {from} have {balance} want {fee}"
        ),
        InvalidTransaction::NonceTooLow { tx, state } => {
            format!("nonce too low: address {from}, tx: {tx} state: {state}")
        }
        InvalidTransaction::NonceTooHigh { tx, state } => {
            format!("nonce too high: address {from}, tx: {tx} state: {state}")
        }
        InvalidTransaction::OverflowPaymentInTransaction => {
            format!(
                "insufficient funds for gas * price + value: address {from} required balance exceeds 256 bits"
            )
        }
        InvalidTransaction::CallGasCostMoreThanGasLimit { initial_gas, gas_limit } => {
            format!("intrinsic gas too low: have {gas_limit}, want {initial_gas}")
        }
        InvalidTransaction::GasFloorMoreThanGasLimit { gas_floor, gas_limit } => {
            format!("insufficient gas for floor data gas cost: have {gas_limit}, want {gas_floor}")
        }
        InvalidTransaction::EmptyAuthorizationList => {
            format!("EIP-7702 transaction with empty auth list (sender {from})")
        }
        InvalidTransaction::GasPriceLessThanBasefee => format!(
            "max fee per gas less than block base fee: address {from}, maxFeePerGas: {}, baseFee: {}",
            tx.gas_price, block.basefee
        ),
        InvalidTransaction::PriorityFeeGreaterThanMaxFee => format!(
            "max priority fee per gas higher than max fee per gas: address {from}, \
             maxPriorityFeePerGas: {}, maxFeePerGas: {}",
            tx.gas_priority_fee.unwrap_or_default(),
            tx.gas_price
        ),
        InvalidTransaction::CreateInitCodeSizeLimit => {
            format!("max initcode size exceeded: code size {} limit 49152", tx.data.len())
        }
        InvalidTransaction::NonceOverflowInTransaction => {
            format!("nonce has max value: address {from}, nonce: {}", tx.nonce)
        }
        InvalidTransaction::Eip7702NotSupported | InvalidTransaction::Eip4844NotSupported => {
            "transaction type not supported".into()
        }
        other => other.to_string(),
    }
}

/// Converts the error of a call that the EVM did not run.
pub(crate) fn evm_error(error: EVMError<DatabaseError>, tx: &TxEnv, block: &BlockEnv) -> CallError {
    match error {
        EVMError::Transaction(error) => CallError::Invalid(invalid(&error, tx, block)),
        EVMError::Database(error) => ReadError::State(error.to_string()).into(),
        error => CallError::Invalid(error.to_string()),
    }
}

/// Returns the error for a transaction of a committed block that fails when it is replayed.
pub(crate) fn not_repeatable(hash: &B256, error: &dyn std::fmt::Display) -> CallError {
    ReadError::State(format!("transaction {hash} cannot be executed again: {error}")).into()
}
