//! geth's default tracer, the opcode logger: one entry for each instruction.

use std::collections::BTreeMap;

use alloy_primitives::{Address, B256, Bytes, U256, map::HashMap};
use alloy_rpc_types_trace::geth::GethDefaultTracingOptions;
use revm::{
    Inspector,
    bytecode::opcode::{SLOAD, SSTORE},
    context_interface::{ContextTr, JournalTr as _, result::ExecutionResult},
    inspector::JournalExt,
    interpreter::{
        CreateInputs, CreateOutcome, InstructionResult, Interpreter,
        interpreter_types::{Jumps as _, LoopControl as _, ReturnData as _},
    },
};
use serde::Serialize;

use super::peek::{self, Step};

#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct StructLogs {
    gas: u64,
    failed: bool,
    return_value: Bytes,
    #[serde(rename = "structLogs")]
    logs: Vec<StructLog>,
}

/// The machine before an instruction.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct StructLog {
    pc: usize,
    op: String,
    gas: u64,
    gas_cost: u64,
    depth: usize,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    stack: Option<Vec<U256>>,
    #[serde(skip_serializing_if = "<[u8]>::is_empty")]
    return_data: Bytes,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    memory: Vec<B256>,
    /// On `SLOAD` and `SSTORE`: the slots of the contract that were used so far, this one included.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    storage: BTreeMap<B256, B256>,
    /// The refund counter, including this instruction's change.
    #[serde(skip_serializing_if = "Option::is_none")]
    refund: Option<u64>,
}

#[derive(Debug)]
pub(super) struct StructLogger {
    config: GethDefaultTracingOptions,
    logs: Vec<StructLog>,
    /// The instruction of the last entry, until the next one begins. `None` beyond the limit.
    step: Option<Step>,
    storage: HashMap<Address, BTreeMap<B256, B256>>,
    /// The refund of each open frame. revm adds it to the parent's when a frame succeeds.
    refunds: Vec<i64>,
}

impl StructLogger {
    pub(super) fn new(config: &GethDefaultTracingOptions) -> Self {
        let (logs, storage, refunds) = Default::default();
        Self { config: *config, logs, step: None, storage, refunds }
    }

    pub(super) fn finish(self, result: &ExecutionResult) -> StructLogs {
        StructLogs {
            gas: result.tx_gas_used(),
            failed: !result.is_success(),
            return_value: result.output().cloned().unwrap_or_default(),
            logs: self.logs,
        }
    }

    fn slots(
        &mut self,
        interp: &Interpreter,
        context: &mut impl ContextTr<Journal: JournalExt>,
    ) -> Option<BTreeMap<B256, B256>> {
        let (contract, slot) = (interp.input.target_address, interp.stack.peek(0).ok()?);
        let value = match interp.bytecode.opcode() {
            SLOAD => peek::storage(context, contract, slot),
            SSTORE => interp.stack.peek(1).ok()?,
            _ => return None,
        };
        let slots = self.storage.entry(contract).or_default();
        slots.insert(slot.into(), value.into());
        Some(slots.clone())
    }
}

impl<CTX: ContextTr<Journal: JournalExt>> Inspector<CTX> for StructLogger {
    fn step(&mut self, interp: &mut Interpreter, context: &mut CTX) {
        let config = self.config;
        let is_full =
            config.limit.is_some_and(|limit| (1..=self.logs.len() as u64).contains(&limit));
        self.step = (!is_full).then(|| Step::capture(interp));
        let Some(step) = self.step else { return };
        let storage = config.is_storage_enabled().then(|| self.slots(interp, context));
        let words = || interp.memory.context_memory().chunks(32).map(B256::from_slice).collect();
        let return_data =
            config.is_return_data_enabled().then(|| interp.return_data.buffer().clone());
        self.logs.push(StructLog {
            pc: interp.bytecode.pc(),
            op: step.name(),
            gas: interp.gas.remaining(),
            gas_cost: 0,
            depth: context.journal().depth(),
            error: None,
            stack: config.is_stack_enabled().then(|| interp.stack.data().to_vec()),
            return_data: return_data.unwrap_or_default(),
            memory: config.is_memory_enabled().then(words).unwrap_or_default(),
            storage: storage.flatten().unwrap_or_default(),
            refund: None,
        });
    }

    fn step_end(&mut self, interp: &mut Interpreter, _: &mut CTX) {
        let (Some(step), Some(log)) = (self.step, self.logs.last_mut()) else { return };
        log.gas_cost = log.gas.saturating_sub(interp.gas.remaining());
        self.refunds.resize(log.depth.saturating_sub(1), 0);
        self.refunds.push(interp.gas.refunded());
        log.refund = u64::try_from(self.refunds.iter().sum::<i64>()).ok().filter(|sum| *sum > 0);
        let result = interp.bytecode.action().as_ref().and_then(|it| it.instruction_result());
        log.error = result.filter(|it| fails_before_running(*it)).map(|it| step.error(it));
    }

    fn create(&mut self, _: &mut CTX, inputs: &mut CreateInputs) -> Option<CreateOutcome> {
        // In geth the cost of a call includes the gas that it passes on, but that of a creation does not.
        if let (Some(_), Some(log)) = (self.step, self.logs.last_mut()) {
            log.gas_cost = log.gas_cost.saturating_sub(inputs.gas_limit());
        }
        None
    }
}

/// geth logs an instruction before it runs, so an entry has only the errors of stack and gas checks.
const fn fails_before_running(result: InstructionResult) -> bool {
    use InstructionResult as R;
    matches!(
        result,
        R::StackUnderflow
            | R::StackOverflow
            | R::OutOfGas
            | R::MemoryOOG
            | R::InvalidOperandOOG
            | R::ReentrancySentryOOG
    )
}
