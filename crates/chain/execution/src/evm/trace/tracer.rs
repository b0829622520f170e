//! Selects one of geth's tracers by name, and runs a transaction under it.

use std::{collections::BTreeMap, fmt::Debug};

use alloy_evm::{Evm as _, eth::EthEvmContext};
use alloy_rpc_types_trace::geth::{
    FourByteFrame, GethDebugTracingOptions, GethDefaultTracingOptions, NoopFrame, StateGasTrace,
};
use revm::{
    DatabaseRef, Inspector,
    context_interface::{DBErrorMarker, result::EVMError},
    database_interface::WrapDatabaseRef,
    inspector::NoOpInspector,
};
use revm_inspectors::tracing::FourByteInspector;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;

use super::{
    Traced,
    budget::{Budget, MAX_TRACE_BYTES, Recorded},
    calls::{CallConfig, CallFrame, CallRecorder},
    erc7562::Erc7562Config,
    flat::{FlatCall, FlatConfig, flatten},
    prestate::{Prestate, PrestateConfig, prestate},
    struct_logs::{StructLogger, StructLogs},
    transaction::Transaction,
};

/// The names of all tracers, for the error about an unknown one.
const NAMES: &str = "callTracer, flatCallTracer, prestateTracer, erc7562Tracer, 4byteTracer, \
                     stateGasTracer, noopTracer and muxTracer";

/// The result of a tracer. It serializes to geth's JSON.
#[derive(Clone, Debug, Serialize)]
#[serde(transparent)]
pub struct Trace(Output);

#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
enum Output {
    StructLogs(StructLogs),
    Calls(Box<CallFrame>),
    Flat(Vec<FlatCall>),
    Prestate(Prestate),
    FourByte(FourByteFrame),
    StateGas(StateGasTrace),
    Noop(NoopFrame),
    Mux(BTreeMap<String, Self>),
}

#[derive(Clone, Debug)]
enum Kind {
    StructLogs(GethDefaultTracingOptions),
    Calls(CallConfig),
    Erc7562(Erc7562Config),
    Flat(FlatConfig),
    Prestate(PrestateConfig),
    FourByte,
    StateGas,
    Noop,
    Mux(BTreeMap<String, Self>),
}

impl Kind {
    fn named(name: &str, config: Value) -> Result<Self, String> {
        Ok(match name {
            "callTracer" => Self::Calls(parse(config)?),
            "erc7562Tracer" => Self::Erc7562(parse(config)?),
            "flatCallTracer" => Self::Flat(parse(config)?),
            "prestateTracer" => Self::Prestate(parse::<PrestateConfig>(config)?.checked()?),
            "4byteTracer" => Self::FourByte,
            "stateGasTracer" => Self::StateGas,
            "noopTracer" => Self::Noop,
            "muxTracer" => {
                let configs: BTreeMap<String, Value> = parse(config)?;
                // Each tracer costs one execution, so their number must be bounded.
                if configs.contains_key(name) {
                    return Err("muxTracer cannot contain itself".into());
                }
                let named = |(name, config): (String, Value)| {
                    Self::named(&name, config).map(|kind| (name, kind))
                };
                Self::Mux(configs.into_iter().map(named).collect::<Result<_, _>>()?)
            }
            _ => {
                return Err(format!(
                    "unsupported tracer; this node has {NAMES}, and no JavaScript"
                ));
            }
        })
    }
}

fn parse<T: DeserializeOwned + Default>(config: Value) -> Result<T, String> {
    serde_json::from_value::<Option<T>>(config)
        .map(Option::unwrap_or_default)
        .map_err(|error| format!("invalid tracer config: {error}"))
}

/// One of geth's tracers. All traces that it makes share one memory limit.
#[derive(Debug)]
pub struct Tracer {
    kind: Kind,
    bytes_left: usize,
}

impl Tracer {
    /// Creates the tracer that the options name; without a name, the opcode logger.
    ///
    /// # Errors
    /// The tracer is unknown or its configuration is invalid.
    pub fn new(options: &GethDebugTracingOptions) -> Result<Self, String> {
        let kind = match options.tracer.as_ref().map(|it| it.as_str()).filter(|it| !it.is_empty()) {
            Some(name) => Kind::named(name, options.tracer_config.0.clone())?,
            None => Kind::StructLogs(options.config),
        };
        Ok(Self { kind, bytes_left: MAX_TRACE_BYTES })
    }

    /// Runs a transaction on `state`, and returns its trace and its changes.
    ///
    /// # Errors
    /// The transaction is invalid, the trace is too large or the state cannot be read.
    pub fn trace<D>(&mut self, state: &D, transaction: &Transaction) -> Traced<Trace, D::Error>
    where
        D: DatabaseRef<Error: DBErrorMarker> + Debug,
    {
        let (output, done) = trace(&self.kind, state, transaction, &mut self.bytes_left)?;
        Ok((Trace(output), done))
    }
}

fn trace<D>(kind: &Kind, state: &D, one: &Transaction, left: &mut usize) -> Traced<Output, D::Error>
where
    D: DatabaseRef<Error: DBErrorMarker> + Debug,
{
    let first_log = one.position.map_or(0, |position| position.first_log);
    let calls = |recorder, recorded, left| {
        let (recorder, done): (CallRecorder, _) = inspect(state, one, recorder, recorded, left)?;
        let root = recorder.finish(&one.tx, &done.result);
        Ok::<_, EVMError<D::Error>>((root, done))
    };
    let plain = |left| inspect(state, one, NoOpInspector, Recorded::default(), left).map(|it| it.1);
    Ok(match kind {
        Kind::StructLogs(config) => {
            let recorded = Recorded::struct_logs(config);
            let (logger, done) = inspect(state, one, StructLogger::new(config), recorded, left)?;
            (Output::StructLogs(logger.finish(&done.result)), done)
        }
        Kind::Calls(config) => {
            let recorder = CallRecorder::new(*config, first_log, None);
            let (root, done) = calls(recorder, Recorded::default(), left)?;
            (Output::Calls(Box::new(root)), done)
        }
        Kind::Erc7562(config) => {
            let frames = CallConfig { only_top_call: false, with_log: config.with_log };
            let recorder = CallRecorder::new(frames, first_log, Some(config.into()));
            let (root, done) = calls(recorder, Recorded::accesses(), left)?;
            (Output::Calls(Box::new(root)), done)
        }
        Kind::Flat(config) => {
            let recorder = CallRecorder::new(CallConfig::default(), first_log, None);
            let (root, done) = calls(recorder, Recorded::default(), left)?;
            (Output::Flat(flatten(root, *config, one)), done)
        }
        Kind::Prestate(config) => {
            let done = plain(left)?;
            let accounts =
                prestate(*config, state, one, &done.state).map_err(EVMError::Database)?;
            Budget::charge(left, &accounts).map_err(EVMError::Custom)?;
            (Output::Prestate(accounts), done)
        }
        Kind::FourByte => {
            let (selectors, done) =
                inspect(state, one, FourByteInspector::default(), Recorded::default(), left)?;
            (Output::FourByte(selectors.into()), done)
        }
        Kind::StateGas => {
            let done = plain(left)?;
            let gas = done.result.gas();
            let trace = StateGasTrace {
                gas_used: gas.tx_gas_used(),
                execution_gas_used: gas.block_regular_gas_used(),
                state_gas_used: gas.block_state_gas_used(),
                gas_refund: gas.final_refunded(),
            };
            (Output::StateGas(trace), done)
        }
        Kind::Noop => (Output::Noop(NoopFrame::default()), plain(left)?),
        Kind::Mux(kinds) => {
            let (mut outputs, mut last) = (BTreeMap::new(), None);
            for (name, kind) in kinds {
                let (output, done) = trace(kind, state, one, left)?;
                outputs.insert(name.clone(), output);
                last = Some(done);
            }
            let done = match last {
                Some(done) => done,
                None => inspect(state, one, NoOpInspector, Recorded::default(), left)?.1,
            };
            (Output::Mux(outputs), done)
        }
    })
}

/// Runs a transaction under an inspector, and takes what it `recorded` from the bytes `left`.
pub(super) fn inspect<'a, D, I>(
    state: &'a D,
    one: &Transaction,
    inspector: I,
    recorded: Recorded,
    left: &mut usize,
) -> Traced<I, D::Error>
where
    D: DatabaseRef<Error: DBErrorMarker> + Debug,
    I: Inspector<EthEvmContext<WrapDatabaseRef<&'a D>>>,
{
    let inspectors = (inspector, Budget::new(recorded, *left));
    let mut evm = one.precompiles.inspected(WrapDatabaseRef(state), one.env.clone(), inspectors);
    let done = evm.transact(one.tx.clone())?;
    let (inspector, budget) = evm.into_inner().inspector;
    *left = budget.left().map_err(EVMError::Custom)?;
    Ok((inspector, done))
}
