//! Ends a traced execution before its trace takes too much memory.

use std::io;

use alloy_primitives::{
    Address, U256,
    map::{HashMap, HashSet},
};
use alloy_rpc_types_trace::geth::GethDefaultTracingOptions;
use revm::{
    Inspector,
    bytecode::opcode::{
        EXTCODECOPY, EXTCODEHASH, EXTCODESIZE, KECCAK256, SLOAD, SSTORE, TLOAD, TSTORE,
    },
    context_interface::{ContextTr, JournalTr as _, context::ContextError},
    interpreter::{
        CallInputs, CallOutcome, CreateInputs, CreateOutcome, Interpreter, InterpreterResult,
        interpreter_types::{Jumps as _, LoopControl as _},
    },
};
use serde::Serialize;

use super::erc7562::MAX_PADDING;

/// Maximum memory of the traces of one response, in bytes.
pub(crate) const MAX_TRACE_BYTES: usize = 256 << 20;

/// Memory of a recorded step without its stack and memory, and of a call without its data.
const RECORD_BYTES: usize = 320;
/// Memory of a slot with its value in a map.
const SLOT_BYTES: usize = 128;
/// Memory of a frame's ERC-7562 counters.
const COUNTER_BYTES: usize = 2_048;
/// Copies of a step's memory that exist in the end: the bytes, and their hexadecimal text.
const MEMORY_COPIES: usize = 3;
/// Copies of the output of a failed call, whose reason becomes a text.
const FAILURE_COPIES: usize = 4;

/// What a tracer records besides calls.
#[derive(Clone, Copy, Debug, Default)]
#[allow(clippy::struct_excessive_bools, reason = "the options are independent")]
pub(super) struct Recorded {
    /// Maximum number of recorded steps.
    steps: u64,
    stack: bool,
    memory: bool,
    /// Whether each `SLOAD` and `SSTORE` step shows all slots of its contract that were used so far.
    storage: bool,
    /// Whether accessed slots and addresses and hashed data are kept, for ERC-7562.
    accesses: bool,
}

impl Recorded {
    pub(super) fn struct_logs(config: &GethDefaultTracingOptions) -> Self {
        Self {
            steps: config.limit.filter(|limit| *limit > 0).unwrap_or(u64::MAX),
            stack: config.is_stack_enabled(),
            memory: config.is_memory_enabled(),
            storage: config.is_storage_enabled(),
            accesses: false,
        }
    }

    pub(super) fn vm_trace() -> Self {
        Self { steps: u64::MAX, stack: true, memory: true, ..Self::default() }
    }

    pub(super) fn accesses() -> Self {
        Self { accesses: true, ..Self::default() }
    }
}

/// Estimates the memory of a trace while it grows.
#[derive(Debug)]
pub(super) struct Budget {
    recorded: Recorded,
    slots: HashMap<Address, HashSet<U256>>,
    /// `None` once the trace is too large.
    left: Option<usize>,
}

impl Budget {
    pub(super) fn new(recorded: Recorded, left: usize) -> Self {
        Self { recorded, slots: HashMap::default(), left: Some(left) }
    }

    /// Returns the bytes that are left for further traces.
    pub(super) fn left(&self) -> Result<usize, String> {
        self.left.ok_or_else(exceeded)
    }

    /// Takes the size of something that was read after the execution from the bytes `left`.
    pub(super) fn charge(left: &mut usize, trace: &impl Serialize) -> Result<(), String> {
        let mut budget = Self::new(Recorded::default(), *left);
        // Writing fails only when nothing is left.
        let _ = serde_json::to_writer(&mut budget, trace);
        *left = budget.left()?;
        Ok(())
    }

    /// A call keeps its input, output and trace address, 8 bytes a level.
    fn take_call(&mut self, depth: usize, input: usize, result: &InterpreterResult) {
        let copies = if result.is_ok() { 1 } else { FAILURE_COPIES };
        let counters = if self.recorded.accesses { COUNTER_BYTES } else { 0 };
        self.take(RECORD_BYTES + counters + 8 * depth + input + copies * result.output.len());
    }

    fn take(&mut self, bytes: usize) {
        self.left = self.left.and_then(|left| left.checked_sub(bytes));
    }

    fn cost_of_step(&mut self, interp: &Interpreter) -> usize {
        let mut cost = RECORD_BYTES;
        if self.recorded.stack {
            cost += 32 * interp.stack.len();
        }
        if self.recorded.memory {
            cost += MEMORY_COPIES * interp.memory.len();
        }
        if self.recorded.storage && matches!(interp.bytecode.opcode(), SLOAD | SSTORE) {
            let used = self.slots.entry(interp.input.target_address).or_default();
            used.extend(interp.stack.peek(0));
            cost += SLOT_BYTES * used.len();
        }
        cost
    }
}

fn cost_of_access(interp: &Interpreter) -> usize {
    match interp.bytecode.opcode() {
        SLOAD | SSTORE | TLOAD | TSTORE | EXTCODESIZE | EXTCODECOPY | EXTCODEHASH => SLOT_BYTES,
        KECCAK256 => {
            let len: usize = interp.stack.peek(1).map_or(0, |len| len.saturating_to());
            SLOT_BYTES + len.min(interp.memory.len() + MAX_PADDING)
        }
        _ => 0,
    }
}

/// Charges half of the JSON's length: two hexadecimal digits are one byte in memory.
impl io::Write for Budget {
    fn write(&mut self, json: &[u8]) -> io::Result<usize> {
        self.take(json.len() / 2);
        self.left.map(|_| json.len()).ok_or_else(|| io::ErrorKind::OutOfMemory.into())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn exceeded() -> String {
    format!("the trace exceeds {} MiB", MAX_TRACE_BYTES >> 20)
}

impl<CTX: ContextTr> Inspector<CTX> for Budget {
    fn step(&mut self, interp: &mut Interpreter, context: &mut CTX) {
        if self.recorded.accesses {
            self.take(cost_of_access(interp));
        }
        if self.recorded.steps > 0 {
            self.recorded.steps -= 1;
            let cost = self.cost_of_step(interp);
            self.take(cost);
        }
        if self.left.is_none() {
            if context.error().is_ok() {
                *context.error() = Err(ContextError::Custom(exceeded()));
            }
            interp.bytecode.action().take();
            interp.bytecode.reset_action();
            interp.halt_fatal();
        }
    }

    fn call_end(&mut self, context: &mut CTX, inputs: &CallInputs, outcome: &mut CallOutcome) {
        self.take_call(context.journal().depth(), inputs.input.len(), &outcome.result);
    }

    fn create_end(
        &mut self,
        context: &mut CTX,
        inputs: &CreateInputs,
        outcome: &mut CreateOutcome,
    ) {
        self.take_call(context.journal().depth(), inputs.init_code().len(), &outcome.result);
    }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::Bytes;

    use super::*;

    #[test]
    fn code_that_is_read_after_the_execution_counts() {
        let code = Bytes::from(vec![0; 10_000]);
        let mut left = 11_000;
        assert_eq!(Budget::charge(&mut left, &code), Ok(()));
        assert!(left < 1_000);
        assert_eq!(Budget::charge(&mut left, &code), Err(exceeded()));
    }
}
