//! Re-executes transactions and calls under a tracer.
//!
//! The tracers of `debug_*` produce geth's JSON, field by field. They are written here because
//! those of `revm-inspectors` differ from geth's in log indices, error texts, code hashes and most
//! ERC-7562 fields. The example `geth_traces` compares them with geth's test data. The traces of
//! `trace_*` are in Parity's format and come from `revm-inspectors` ([`parity`]).

mod budget;
mod calls;
mod erc7562;
mod flat;
mod parity;
mod peek;
mod prestate;
mod struct_logs;
mod tracer;
mod transaction;

use alloy_consensus::Header;
use alloy_evm::{Evm as _, IntoTxEnv as _};
use alloy_primitives::{B256, Bytes, keccak256};
use alloy_rpc_types_trace::{geth::GethDebugTracingOptions, parity::TraceResults};
use revm::context_interface::result::{EVMError, ResultAndState};
use serde::Serialize;

pub(super) use self::budget::MAX_TRACE_BYTES;
use self::{parity::ParityTracer, transaction::Transaction};
pub use self::{
    parity::TraceTypes,
    tracer::{Trace, Tracer},
    transaction::{Position, Transaction as TracedTransaction},
};
use super::{
    CallError, CallRequest, EvmReader, ReadError,
    call::Message,
    database::DatabaseError,
    geth_errors,
    overlay::{Overlay, commit, prepare_block},
    precompiles::PrecompileOverrides,
    senders::recover,
};

/// The trace of one transaction of a block.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TransactionTrace<T> {
    /// Hash of the transaction.
    pub tx_hash: B256,
    /// What the tracer recorded.
    pub result: T,
}

/// A trace with the result of the execution.
type Traced<T, E = DatabaseError> = Result<(T, ResultAndState), EVMError<E>>;

impl EvmReader {
    /// Runs a call under one of geth's tracers.
    ///
    /// # Errors
    /// The tracer is unknown, the call cannot run, the trace is too large or the state cannot be
    /// read. A call that fails is no error: the trace says so.
    pub fn trace_call(
        &self,
        request: CallRequest,
        options: &GethDebugTracingOptions,
    ) -> Result<Trace, CallError> {
        let mut tracer = Tracer::new(options).map_err(CallError::Invalid)?;
        self.run_call(request, |state, tx| tracer.trace(state, tx))
    }

    /// Runs a call and returns Parity's traces of the given types.
    ///
    /// # Errors
    /// As [`trace_call`](Self::trace_call).
    pub fn replay_call(
        &self,
        request: CallRequest,
        types: TraceTypes,
    ) -> Result<TraceResults, CallError> {
        let mut tracer = ParityTracer::new(types);
        self.run_call(request, |state, tx| tracer.trace(state, tx))
    }

    /// Runs the transactions of a block under one of geth's tracers: all of them, or `only` one.
    ///
    /// # Errors
    /// The tracer is unknown, `only` is not in the block, a trace is too large, or the state before
    /// the block cannot be read.
    pub fn trace_block(
        &self,
        header: &Header,
        transactions: &[Bytes],
        only: Option<usize>,
        options: &GethDebugTracingOptions,
    ) -> Result<Vec<TransactionTrace<Trace>>, CallError> {
        let mut tracer = Tracer::new(options).map_err(CallError::Invalid)?;
        self.run_block(header, transactions, only, |state, tx| tracer.trace(state, tx))
    }

    /// Returns Parity's traces of a block's transactions: all of them, or `only` one.
    ///
    /// # Errors
    /// As [`trace_block`](Self::trace_block).
    pub fn replay_block(
        &self,
        header: &Header,
        transactions: &[Bytes],
        only: Option<usize>,
        types: TraceTypes,
    ) -> Result<Vec<TransactionTrace<TraceResults>>, CallError> {
        let mut tracer = ParityTracer::new(types);
        self.run_block(header, transactions, only, |state, tx| tracer.trace(state, tx))
    }

    fn run_call<T>(
        &self,
        request: CallRequest,
        trace: impl FnOnce(&Overlay, &Transaction) -> Traced<T>,
    ) -> Result<T, CallError> {
        let mut message = Message::new(self, request)?;
        message.limit_to_allowance()?;
        let Message { database, env, tx, precompiles, .. } = message;
        let call = Transaction { env, tx, precompiles, position: None };
        trace(&database, &call).map(|(trace, _)| trace).map_err(
            |error| match geth_errors::evm_error(error, &call.tx, &call.env.block_env) {
                CallError::Invalid(text) => CallError::Invalid(format!("tracing failed: {text}")),
                error => error,
            },
        )
    }

    fn run_block<T>(
        &self,
        header: &Header,
        transactions: &[Bytes],
        only: Option<usize>,
        mut trace: impl FnMut(&Overlay, &Transaction) -> Traced<T>,
    ) -> Result<Vec<TransactionTrace<T>>, CallError> {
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
        let (mut traces, mut first_log) = (Vec::new(), 0);
        // Recovery stays on this thread, because new blocks need the thread pool.
        for (index, raw) in transactions[..last].iter().enumerate() {
            self.cancellation.check(ReadError::Cancelled)?;
            let tx_hash = keccak256(raw);
            let tx =
                recover(raw).map_err(|reason| geth_errors::not_repeatable(&tx_hash, &reason))?;
            let one = Transaction {
                env: env.clone(),
                tx: (&tx).into_tx_env(),
                precompiles: PrecompileOverrides::default(),
                position: Some(Position { block_hash, tx_hash, index, first_log }),
            };
            let done = if only.is_some_and(|only| only != index) {
                let done = one.precompiles.evm(&mut database, one.env).transact(one.tx);
                done.map_err(|error| geth_errors::not_repeatable(&tx_hash, &error))?
            } else {
                let (result, done) = trace(&database, &one)
                    .map_err(|error| geth_errors::evm_error(error, &one.tx, &env.block_env))?;
                traces.push(TransactionTrace { tx_hash, result });
                done
            };
            if done.result.is_success() {
                first_log += done.result.logs().len();
            }
            commit(&mut database, done.state);
        }
        Ok(traces)
    }
}
