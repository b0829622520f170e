//! Blocks of messages on top of the chain that nobody keeps: `eth_simulateV1`, as geth answers it.

use std::{iter::once, time::Duration};

use alloy_consensus::{
    EthereumReceipt, Header, Transaction as _, proofs::calculate_withdrawals_root,
};
use alloy_eips::{eip2718::Encodable2718 as _, eip4895::Withdrawal};
use alloy_evm::{
    Evm as _, EvmEnv,
    overrides::{apply_block_overrides, apply_state_overrides},
    rpc::{CallFeesError, EthTxEnvError, TryIntoTxEnv as _},
};
use alloy_primitives::{Address, B256, Bytes, Log, TxKind, U256};
use alloy_rpc_types_eth::{
    TransactionInput, TransactionRequest,
    simulate::{MAX_SIMULATE_BLOCKS, SimCallResult, SimulateError},
};
use ande_primitives::Transactions;
use revm::{
    Database as _,
    context::TxEnv,
    context_interface::result::{EVMError, ExecutionResult, InvalidTransaction},
};

use super::{
    BlockOverrides, BlockRequest, CallError, EvmReader, ReadError, SimulationError,
    SimulationRequest,
    block::next_header,
    call::{offer_max_fee, waive_blob_fee},
    ether_transfer_logs::LogsWithTransfers,
    geth_errors,
    overlay::{Overlay, commit, prepare_block},
    precompiles::PrecompileOverrides,
    receipts::root_and_bloom,
    spec::Spec,
    system_contracts,
};
use crate::{Attributes, Cancellation};

/// Most messages of one simulation, as in geth.
const MAX_CALLS: usize = 10_000;

/// Codes that the specification of `eth_simulateV1` gives the reasons of a refusal.
pub mod code {
    /// The nonce was used before.
    pub const NONCE_TOO_LOW: i32 = -38010;
    /// Nonces before this one are missing.
    pub const NONCE_TOO_HIGH: i32 = -38011;
    /// The message pays less than the base fee.
    pub const FEE_BELOW_BASE_FEE: i32 = -38012;
    /// The gas limit does not pay for the message itself.
    pub const INTRINSIC_GAS: i32 = -38013;
    /// The sender cannot pay.
    pub const INSUFFICIENT_FUNDS: i32 = -38014;
    /// The block has less gas left.
    pub const BLOCK_GAS_LIMIT: i32 = -38015;
    /// Block numbers do not ascend.
    pub const BLOCK_NUMBER: i32 = -38020;
    /// A block has an earlier timestamp than its parent.
    pub const BLOCK_TIMESTAMP: i32 = -38021;
    /// The code that creates a contract is too long.
    pub const INITCODE_TOO_LARGE: i32 = -38025;
    /// Too many blocks or messages.
    pub const TOO_MUCH: i32 = -38026;
}

/// For what has no code of its own.
const INVALID: i32 = SimulateError::INVALID_PARAMS_ERROR_CODE;
/// geth's code for a precompile that cannot be moved.
const OVERRIDE: i32 = -32000;

/// A block that was only simulated. Nobody computed its state root and its requests: its header has zero
/// and none.
#[derive(Clone, Debug)]
pub struct SimulatedBlock {
    /// Its header.
    pub header: Header,
    /// The messages as transactions without signatures.
    pub transactions: Transactions,
    /// Who sent each of them.
    pub senders: Vec<Address>,
    /// What came of each of them.
    pub calls: Vec<SimCallResult>,
    /// The withdrawals that the request gave the block.
    pub withdrawals: Vec<Withdrawal>,
}

impl EvmReader {
    /// Runs blocks of messages on the state after block `at`, one on the other.
    ///
    /// All messages together may use `gas_cap`; 0 stands for the gas limit of a block. A block
    /// without a timestamp follows its parent after `block_time`, rounded up to whole seconds.
    ///
    /// # Errors
    /// A block or a message cannot be in a chain, the data of the results takes more than
    /// `max_bytes` in JSON, or the state cannot be read. A message that fails is no error: its
    /// result says so.
    pub fn simulate(
        &self,
        at: u64,
        payload: SimulationRequest,
        block_time: Duration,
        gas_cap: u64,
        max_bytes: u32,
    ) -> Result<Vec<SimulatedBlock>, SimulationError> {
        let mut parent = (*self.chain.header(at)?).clone();
        let step = block_time.as_secs() + u64::from(block_time.subsec_nanos() > 0);
        let blocks = in_order(&parent, payload.block_state_calls, step)?;
        let mut simulation = Simulation {
            database: Overlay::new(self.chain.database(self.chain.state(at)?)),
            chain_id: self.chain_id(),
            gas_left: if gas_cap == 0 { parent.gas_limit } else { gas_cap },
            bytes: 0,
            max_bytes,
            validation: payload.validation,
            transfers: payload.trace_transfers,
            precompiles: PrecompileOverrides::default(),
            cancellation: self.cancellation.clone(),
        };
        let system = system_code(&mut simulation.database)?;
        let mut simulated = Vec::with_capacity(blocks.len());
        for (number, timestamp, block) in blocks {
            let spec = self.chain.spec(timestamp);
            let mut header = next_header(
                spec,
                &parent,
                self.chain.message_root(&simulation.database)?,
                &Attributes {
                    number,
                    timestamp_ms: 0,
                    fee_recipient: parent.beneficiary,
                    parent_execution_hash: parent.hash_slow(),
                    parent_consensus_hash: B256::ZERO,
                },
            );
            header.timestamp = timestamp;
            let block = simulation.run(spec, header, block, |header, database| {
                // Nobody pays for the calls before a block, so they run no code of the client.
                match system_code(database)? == system {
                    true => prepare_block(&self.chain, header, database),
                    false => Ok(()),
                }
            })?;
            parent = block.header.clone();
            let hash = parent.hash_slow();
            simulation.database.cache.block_hashes.insert(U256::from(number), hash);
            simulated.push(block);
        }
        Ok(simulated)
    }
}

/// The hashes of the code that blocks call.
fn system_code(database: &mut Overlay) -> Result<Vec<B256>, ReadError> {
    let code = |(address, _)| {
        let account = database.basic(address);
        let account = account.map_err(|error| ReadError::State(error.to_string()))?;
        // A call leaves an empty account where none was.
        Ok(account.unwrap_or_default().code_hash)
    };
    system_contracts().into_iter().map(code).collect()
}

/// Returns the blocks with their numbers and timestamps, and fills gaps between numbers with empty
/// blocks. Timestamps advance by `step` seconds, but not beyond the next one that the request sets.
/// Unlike in geth, a block may have its parent's timestamp, as the chain's own blocks may.
fn in_order(
    base: &Header,
    blocks: Vec<BlockRequest>,
    step: u64,
) -> Result<Vec<(u64, u64, BlockRequest)>, SimulationError> {
    if blocks.is_empty() {
        return Err(refused(INVALID, "empty input"));
    }
    if blocks.iter().map(|block| block.calls.len()).sum::<usize>() > MAX_CALLS {
        return Err(refused(code::TOO_MUCH, format!("too many calls, at most {MAX_CALLS}")));
    }
    let mut ordered: Vec<(u64, u64, BlockRequest)> = Vec::with_capacity(blocks.len());
    let (mut last, mut time) = (base.number, base.timestamp);
    let mut blocks = blocks.into_iter();
    let time_of = |block: &BlockRequest| block.block_overrides.as_ref()?.header.time;
    while let Some(block) = blocks.next() {
        let number = block.block_overrides.as_ref().and_then(|overrides| overrides.header.number);
        let number = number.map_or(last + 1, |number| number.saturating_to());
        if number <= last {
            let text = format!("block numbers must be in order: {number} <= {last}");
            return Err(refused(code::BLOCK_NUMBER, text));
        }
        if number - base.number > MAX_SIMULATE_BLOCKS {
            return Err(refused(code::TOO_MUCH, "too many blocks"));
        }
        let latest = once(&block).chain(blocks.as_slice()).find_map(time_of).unwrap_or(u64::MAX);
        if latest < time {
            let text = format!("block timestamps must be in order: {latest} < {time}");
            return Err(refused(code::BLOCK_TIMESTAMP, text));
        }
        let after = |time: u64| time.saturating_add(step).min(latest);
        for between in last + 1..number {
            time = after(time);
            ordered.push((between, time, BlockRequest::default()));
        }
        (last, time) = (number, time_of(&block).unwrap_or_else(|| after(time)));
        ordered.push((number, time, block));
    }
    Ok(ordered)
}

/// The state with what the blocks so far changed, and what all blocks have in common.
struct Simulation {
    database: Overlay,
    chain_id: u64,
    /// For all messages of all blocks.
    gas_left: u64,
    /// The sum of [`data_bytes`] of the results so far, and its limit.
    bytes: usize,
    max_bytes: u32,
    /// Whether nonces and fees count as in a real block.
    validation: bool,
    /// Whether transfers of ether appear as logs.
    transfers: bool,
    /// Precompile overrides of the present block. They do not carry over to the next one.
    precompiles: PrecompileOverrides,
    cancellation: Cancellation,
}

/// What the messages of one block made of it so far.
#[derive(Default)]
struct Progress {
    transactions: Vec<Bytes>,
    senders: Vec<Address>,
    calls: Vec<SimCallResult>,
    receipts: Vec<EthereumReceipt>,
    gas_used: u64,
    blob_gas_used: u64,
}

impl Simulation {
    fn run(
        &mut self,
        spec: Spec,
        mut header: Header,
        block: BlockRequest,
        prepare: impl FnOnce(&Header, &mut Overlay) -> Result<(), CallError>,
    ) -> Result<SimulatedBlock, SimulationError> {
        let BlockOverrides { header: overrides, withdrawals } =
            block.block_overrides.unwrap_or_default();
        header.difficulty = overrides.difficulty.unwrap_or(header.difficulty);
        header.withdrawals_root = Some(calculate_withdrawals_root(&withdrawals));
        header.beneficiary = overrides.coinbase.unwrap_or(header.beneficiary);
        header.gas_limit = overrides.gas_limit.unwrap_or(header.gas_limit);
        header.mix_hash = overrides.random.unwrap_or(header.mix_hash);
        header.parent_beacon_block_root = overrides.beacon_root.or(header.parent_beacon_block_root);
        match overrides.base_fee {
            Some(fee) => header.base_fee_per_gas = Some(fee.saturating_to()),
            // Who offers no price must not fail for want of one.
            None if !self.validation => header.base_fee_per_gas = Some(0),
            None => {}
        }
        let mut env = spec.env(&header);
        apply_block_overrides(overrides, &mut self.database, &mut env.block_env);
        env.cfg_env.disable_nonce_check = !self.validation;
        env.cfg_env.disable_base_fee = !self.validation;
        env.cfg_env.disable_eip3607 = true;
        env.cfg_env.disable_block_gas_limit = true;
        env.cfg_env.tx_gas_limit_cap = Some(u64::MAX);
        let overrides = block.state_overrides.unwrap_or_default().0;
        self.precompiles =
            PrecompileOverrides::new(&overrides, &env).map_err(|text| refused(OVERRIDE, text))?;
        apply_state_overrides(overrides, &mut self.database)
            .map_err(|error| refused(INVALID, error.to_string()))?;
        prepare(&header, &mut self.database).map_err(unread)?;

        let mut progress = Progress::default();
        for call in block.calls {
            self.cancellation.check(ReadError::Cancelled)?;
            self.message(&env, header.gas_limit, call.0, &mut progress)?;
        }
        for withdrawal in &withdrawals {
            self.credit(withdrawal)?;
        }
        let Progress { transactions, senders, mut calls, receipts, gas_used, blob_gas_used } =
            progress;
        header.blob_gas_used = Some(blob_gas_used);
        let transactions = Transactions::from(transactions);
        header.gas_used = gas_used;
        header.transactions_root = transactions.root();
        (header.receipts_root, header.logs_bloom) = root_and_bloom(receipts.iter());
        let hash = header.hash_slow();
        for log in calls.iter_mut().flat_map(|call| &mut call.logs) {
            log.block_hash = Some(hash);
            log.block_number = Some(header.number);
            log.block_timestamp = Some(header.timestamp);
        }
        Ok(SimulatedBlock { header, transactions, senders, calls, withdrawals })
    }

    fn credit(&mut self, withdrawal: &Withdrawal) -> Result<(), ReadError> {
        let account = self.database.basic(withdrawal.address);
        let mut info =
            account.map_err(|error| ReadError::State(error.to_string()))?.unwrap_or_default();
        info.balance = info.balance.saturating_add(withdrawal.amount_wei());
        self.database.insert_account_info(withdrawal.address, info);
        Ok(())
    }

    /// Runs one message and keeps what it changed.
    fn message(
        &mut self,
        env: &EvmEnv,
        gas_limit: u64,
        call: TransactionRequest,
        progress: &mut Progress,
    ) -> Result<(), SimulationError> {
        let sender = call.from.unwrap_or_default();
        let (call, capped) = self.complete(call, gas_limit - progress.gas_used)?;
        let mut tx = call.clone().try_into_tx_env(env).map_err(|error| match error {
            EthTxEnvError::CallFees(CallFeesError::FeeCapTooLow) => {
                refused(code::FEE_BELOW_BASE_FEE, error.to_string())
            }
            error => refused(INVALID, error.to_string()),
        })?;
        if self.validation {
            offer_max_fee(&mut tx, call.max_fee_per_gas);
        } else {
            // revm rejects the largest nonce even when it does not check nonces.
            tx.nonce = 0;
        }
        let mut env = env.clone();
        if !self.validation && call.max_fee_per_blob_gas.is_none() {
            waive_blob_fee(&mut tx, &mut env);
        }
        let transaction = call
            .build_typed_simulate_transaction()
            .map_err(|error| refused(INVALID, error.to_string()))?;

        let inspector = LogsWithTransfers::default();
        let mut evm = self.precompiles.inspected(&mut self.database, env.clone(), inspector);
        // An inspector slows every instruction.
        evm.set_inspector_enabled(self.transfers);
        let done = evm.transact(tx.clone());
        let traced = evm.into_inner().inspector.into_logs();
        let done = done.map_err(|error| invalid(error, &tx, &env))?;
        let logs = if self.transfers { traced } else { done.result.logs().to_vec() };
        commit(&mut self.database, done.state);

        let gas_used = done.result.tx_gas_used();
        self.gas_left = self.gas_left.saturating_sub(gas_used);
        progress.gas_used += gas_used;
        progress.blob_gas_used += transaction.blob_gas_used().unwrap_or_default();
        progress.receipts.push(EthereumReceipt {
            tx_type: transaction.tx_type(),
            success: done.result.is_success(),
            cumulative_gas_used: progress.gas_used,
            logs: done.result.logs().to_vec(),
        });
        let first = progress.calls.iter().map(|call| call.logs.len()).sum::<usize>();
        let mut result = outcome(done.result, capped);
        if result.status {
            let place = progress.transactions.len() as u64;
            let of = |(index, inner): (usize, Log)| alloy_rpc_types_eth::Log {
                inner,
                transaction_hash: Some(*transaction.tx_hash()),
                transaction_index: Some(place),
                log_index: Some((first + index) as u64),
                ..Default::default()
            };
            result.logs = logs.into_iter().enumerate().map(of).collect();
        }
        self.bytes += data_bytes(&result);
        if self.bytes > self.max_bytes as usize {
            return Err(SimulationError::TooLarge(self.max_bytes));
        }
        progress.calls.push(result);
        progress.transactions.push(transaction.encoded_2718().into());
        progress.senders.push(sender);
        Ok(())
    }

    /// Fills in what a message leaves open, and says whether its gas limit had to be lowered.
    fn complete(
        &mut self,
        mut call: TransactionRequest,
        block_gas_left: u64,
    ) -> Result<(TransactionRequest, bool), SimulationError> {
        if call.gas_price.is_some()
            && (call.max_fee_per_gas.is_some() || call.max_priority_fee_per_gas.is_some())
        {
            let text = "both gasPrice and (maxFeePerGas or maxPriorityFeePerGas) specified";
            return Err(refused(INVALID, text));
        }
        if let Some(have) = call.chain_id
            && have != self.chain_id
        {
            let want = self.chain_id;
            let text = format!("chainId does not match node's (have={have}, want={want})");
            return Err(refused(INVALID, text));
        }
        let gas = call.gas.unwrap_or(block_gas_left);
        if gas > block_gas_left {
            let text =
                format!("block gas limit reached: remaining: {block_gas_left}, required: {gas}");
            return Err(refused(code::BLOCK_GAS_LIMIT, text));
        }
        let capped = gas > self.gas_left;
        call.gas = Some(gas.min(self.gas_left));
        if call.nonce.is_none() {
            let account = self.database.basic(call.from.unwrap_or_default());
            let account = account.map_err(|error| ReadError::State(error.to_string()))?;
            call.nonce = Some(account.map_or(0, |account| account.nonce));
        }
        if call.gas_price.is_none() {
            call.max_fee_per_gas.get_or_insert(call.max_priority_fee_per_gas.unwrap_or_default());
            call.max_priority_fee_per_gas.get_or_insert(0);
        }
        call.chain_id = Some(self.chain_id);
        call.to.get_or_insert(TxKind::Create);
        call.value.get_or_insert(U256::ZERO);
        let input = call.input.try_into_unique_input();
        let input = input.map_err(|error| refused(INVALID, error.to_string()))?;
        call.input = TransactionInput::new(input.unwrap_or_default());
        Ok((call, capped))
    }
}

/// What became of a message, without its logs.
fn outcome(result: ExecutionResult, capped: bool) -> SimCallResult {
    let gas = *result.gas();
    let (return_data, error) = match result {
        ExecutionResult::Success { output, .. } => (output.into_data(), None),
        ExecutionResult::Revert { output, .. } => {
            let reason = geth_errors::revert_reason(&output);
            let message = CallError::Reverted { output: output.clone(), reason }.to_string();
            let code = SimulateError::EXECUTION_REVERTED_CODE;
            (Bytes::new(), Some(SimulateError { code, message, data: Some(output) }))
        }
        ExecutionResult::Halt { reason, .. } => {
            let mut message = geth_errors::halt(&reason).to_owned();
            if capped {
                message.push_str(" (gas limit was capped by the RPC server's global gas cap)");
            }
            let code = SimulateError::VM_EXECUTION_ERROR_CODE;
            (Bytes::new(), Some(SimulateError { code, message, data: None }))
        }
    };
    SimCallResult {
        return_data,
        logs: Vec::new(),
        gas_used: gas.tx_gas_used(),
        max_used_gas: Some(gas.total_gas_spent().max(gas.tx_gas_used())),
        status: error.is_none(),
        error,
    }
}

/// Returns the size in JSON of a result's output, error and log data.
fn data_bytes(result: &SimCallResult) -> usize {
    let logs: usize = result.logs.iter().map(|log| log.data().data.len()).sum();
    let error = result.error.as_ref().map_or(0, |error| {
        error.message.len() + error.data.as_ref().map_or(0, |data| 2 * data.len())
    });
    2 * (result.return_data.len() + logs) + error
}

/// Why a message cannot be in its block.
fn invalid(
    error: EVMError<super::database::DatabaseError>,
    tx: &TxEnv,
    env: &EvmEnv,
) -> SimulationError {
    use InvalidTransaction as Invalid;
    let EVMError::Transaction(reason) = &error else {
        return unread(geth_errors::evm_error(error, tx, &env.block_env));
    };
    let code = match reason {
        Invalid::NonceTooLow { .. } => code::NONCE_TOO_LOW,
        Invalid::NonceTooHigh { .. } => code::NONCE_TOO_HIGH,
        Invalid::GasPriceLessThanBasefee => code::FEE_BELOW_BASE_FEE,
        Invalid::CallGasCostMoreThanGasLimit { .. } | Invalid::GasFloorMoreThanGasLimit { .. } => {
            code::INTRINSIC_GAS
        }
        Invalid::LackOfFundForMaxFee { .. } | Invalid::OverflowPaymentInTransaction => {
            code::INSUFFICIENT_FUNDS
        }
        Invalid::CreateInitCodeSizeLimit => code::INITCODE_TOO_LARGE,
        _ => INVALID,
    };
    refused(code, geth_errors::invalid(reason, tx, &env.block_env))
}

fn refused(code: i32, message: impl Into<String>) -> SimulationError {
    SimulationError::Refused { code, message: message.into() }
}

/// The state did not answer, or the EVM gave up for a reason that is not the message's.
fn unread(error: CallError) -> SimulationError {
    match error {
        CallError::Read(error) => error.into(),
        error => ReadError::State(error.to_string()).into(),
    }
}
