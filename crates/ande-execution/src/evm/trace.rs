//! What transactions and messages do, step by step, with geth's tracers.

use alloy_consensus::Header;
use alloy_evm::{Evm as _, EvmFactory as _, IntoTxEnv as _, eth::EthEvmFactory};
use alloy_primitives::{Bytes, keccak256};
use alloy_rpc_types_trace::geth::{GethDebugTracingOptions, GethTrace, TraceResult};
use revm::context::TxEnv;
use revm_inspectors::tracing::{DebugInspector, TraceLimits, TransactionContext};

use super::{
    CallError, CallRequest, EvmReader,
    call::Message,
    geth_errors,
    overlay::{Overlay, commit, prepare_block},
    senders::recover,
    trace_budget::{Budget, MAX_TRACE_BYTES},
};

impl EvmReader {
    /// Runs a message under a tracer.
    ///
    /// # Errors
    /// The tracer is unknown, the message cannot run, the trace is too large or the state cannot be
    /// read. A message that fails is no error: the trace says so.
    pub fn trace_call(
        &self,
        request: CallRequest,
        options: GethDebugTracingOptions,
    ) -> Result<GethTrace, CallError> {
        let mut message = Message::new(&self.chain, request)?;
        message.limit_to_allowance()?;
        let mut tracer = Tracer::new(options)?;
        let (tx, env) = (message.tx, message.env);
        tracer.run(&mut message.database, env, tx, None, false).map_err(|error| match error {
            CallError::Invalid(text) => CallError::Invalid(format!("tracing failed: {text}")),
            error => error,
        })
    }

    /// Runs the transactions of a block again under a tracer: all of them, or `only` one.
    ///
    /// # Errors
    /// The tracer is unknown, `only` is not in the block, a trace is too large, or the state before
    /// the block cannot be read.
    pub fn trace_block(
        &self,
        header: &Header,
        transactions: &[Bytes],
        only: Option<usize>,
        options: GethDebugTracingOptions,
    ) -> Result<Vec<TraceResult>, CallError> {
        let Some(before) = header.number.checked_sub(1) else {
            return Err(CallError::Invalid("genesis is not traceable".into()));
        };
        if only.is_some_and(|index| index >= transactions.len()) {
            return Err(CallError::Invalid("transaction not found".into()));
        }
        let last = only.map_or(transactions.len(), |index| index + 1);
        let block_hash = header.hash_slow();
        let env = self.chain.spec(header.timestamp).env(header);
        let mut database = Overlay::new(self.chain.database(self.chain.state(before)?));
        prepare_block(&self.chain, header, &mut database)?;
        let mut tracer = Tracer::new(options)?;
        let mut traces = Vec::new();
        // On this thread: blocks wait for the pool of all cores.
        let recovered = recover(transactions[..last].iter());
        for (index, (raw, tx)) in transactions.iter().zip(recovered).enumerate() {
            let hash = keccak256(raw);
            let tx = tx.map_err(|reason| geth_errors::not_repeatable(&hash, &reason))?;
            let tx: TxEnv = (&tx).into_tx_env();
            if only.is_some_and(|only| only != index) {
                let mut evm = EthEvmFactory::default().create_evm(&mut database, env.clone());
                let done = evm.transact(tx);
                let done = done.map_err(|error| geth_errors::not_repeatable(&hash, &error))?;
                commit(evm.db_mut(), done.state);
                continue;
            }
            let context = TransactionContext {
                block_hash: Some(block_hash),
                tx_index: Some(index),
                tx_hash: Some(hash),
            };
            let result = tracer.run(&mut database, env.clone(), tx, Some(context), true)?;
            traces.push(TraceResult::Success { result, tx_hash: Some(hash) });
        }
        Ok(traces)
    }
}

/// A tracer with the memory that it may still take.
struct Tracer {
    options: GethDebugTracingOptions,
    left: usize,
}

impl Tracer {
    fn new(options: GethDebugTracingOptions) -> Result<Self, CallError> {
        inspector(&options, 0)?;
        Ok(Self { options, left: MAX_TRACE_BYTES })
    }

    fn run(
        &mut self,
        database: &mut Overlay,
        env: alloy_evm::EvmEnv,
        tx: TxEnv,
        context: Option<TransactionContext>,
        keeps: bool,
    ) -> Result<GethTrace, CallError> {
        let block = env.block_env.clone();
        let inspector =
            (inspector(&self.options, self.left)?, Budget::new(&self.options, self.left));
        let mut evm =
            EthEvmFactory::default().create_evm_with_inspector(&mut *database, env, inspector);
        let done = evm.transact(tx.clone());
        let (mut inspector, budget) = evm.into_inner().inspector;
        let done = done.map_err(|error| geth_errors::evm_error(error, &tx, &block))?;
        // The library gives the first call the whole limit of gas, and would leave the rest out of what it used.
        if let DebugInspector::FlatCallTracer(calls) = &mut inspector {
            calls.set_transaction_gas_used(done.result.tx_gas_used());
        }
        let trace = inspector
            .get_result(context, &tx, &block, &done, database)
            .map_err(|error| CallError::Invalid(error.to_string()))?;
        self.left = budget.left_after(&trace).map_err(CallError::Invalid)?;
        if keeps {
            commit(database, done.state);
        }
        Ok(trace)
    }
}

/// The inspector of a tracer, with a limit on the inputs, outputs and memory that it copies.
fn inspector(options: &GethDebugTracingOptions, limit: usize) -> Result<DebugInspector, CallError> {
    let limits = TraceLimits::default()
        .set_max_recorded_bytes(Some(limit))
        .set_behavior(revm_inspectors::tracing::TraceLimitBehavior::Halt);
    let inspector = DebugInspector::new(options.clone())
        .map_err(|error| CallError::Invalid(error.to_string()))?;
    Ok(match inspector {
        DebugInspector::CallTracer(inner, config) => {
            DebugInspector::CallTracer(inner.with_limits(limits), config)
        }
        DebugInspector::PreStateTracer(inner, config) => {
            DebugInspector::PreStateTracer(inner.with_limits(limits), config)
        }
        DebugInspector::FlatCallTracer(inner) => {
            DebugInspector::FlatCallTracer(inner.with_limits(limits))
        }
        DebugInspector::Erc7562Tracer(inner, config) => {
            DebugInspector::Erc7562Tracer(inner.with_limits(limits), config)
        }
        DebugInspector::Default(inner, config) => {
            DebugInspector::Default(inner.with_limits(limits), config)
        }
        other => other,
    })
}
