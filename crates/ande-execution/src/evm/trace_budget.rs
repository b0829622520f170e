//! Ends a traced execution before its trace takes too much memory.

use std::io;

use alloy_primitives::{
    Address, U256,
    map::{HashMap, HashSet},
};
use alloy_rpc_types_trace::geth::{
    GethDebugBuiltInTracerType as Kind, GethDebugTracerType, GethDebugTracingOptions, GethTrace,
};
use revm::{
    Inspector,
    bytecode::opcode::{KECCAK256, SLOAD, SSTORE},
    context_interface::{ContextTr, JournalTr as _, context::ContextError},
    interpreter::{
        CallInputs, CallOutcome, CreateInputs, CreateOutcome, Interpreter, InterpreterResult,
        interpreter_types::{Jumps as _, LoopControl as _},
    },
};

/// Most memory that the traces of one answer may take, in bytes.
pub(super) const MAX_TRACE_BYTES: usize = 256 << 20;

/// Memory of a recorded step without its stack and memory, and of a call without its data.
const RECORD_BYTES: usize = 320;
/// Memory of a slot with its value in a map.
const SLOT_BYTES: usize = 128;
/// Times that a step's memory is there in the end: as it is, and each word as a text.
const MEMORY_COPIES: usize = 5;
/// The same for the output of a call that failed, whose reason becomes a text.
const FAILURE_COPIES: usize = 4;

/// What a tracer may still record.
#[derive(Debug)]
pub(super) struct Budget {
    /// Steps that are still recorded.
    steps: u64,
    stack: bool,
    memory: bool,
    /// Whether what is hashed is kept.
    preimages: bool,
    /// Where every step that reads or writes one shows all slots of its contract that were used so far.
    slots: Option<HashMap<Address, HashSet<U256>>>,
    /// None when more was taken than there is.
    left: Option<usize>,
}

impl Budget {
    pub(super) fn new(options: &GethDebugTracingOptions, left: usize) -> Self {
        let is_default = options.tracer.as_ref().is_none_or(|tracer| tracer.as_str().is_empty());
        let config = &options.config;
        let steps = match &options.tracer {
            _ if is_default => config.limit.filter(|limit| *limit > 0).unwrap_or(u64::MAX),
            Some(GethDebugTracerType::BuiltInTracer(Kind::Erc7562Tracer)) => u64::MAX,
            _ => 0,
        };
        Self {
            steps,
            // Only the default tracer can do without.
            stack: !is_default || config.is_stack_enabled(),
            memory: config.is_memory_enabled(),
            preimages: !is_default,
            slots: (is_default && config.is_storage_enabled()).then(HashMap::default),
            left: Some(left),
        }
    }

    /// What is left for further traces. Prestate tracers read accounts and code after the execution, so their result counts here.
    pub(super) fn left_after(mut self, trace: &GethTrace) -> Result<usize, String> {
        if matches!(trace, GethTrace::PreStateTracer(_) | GethTrace::MuxTracer(_)) {
            // It fails only when nothing is left.
            let _ = serde_json::to_writer(&mut self, trace);
        }
        self.left.ok_or_else(exceeded)
    }

    /// A call keeps its input, output and trace address, 8 bytes a level.
    fn take_call(&mut self, depth: usize, input: usize, result: &InterpreterResult) {
        let copies = if result.is_ok() { 1 } else { FAILURE_COPIES };
        self.take(RECORD_BYTES + 8 * depth + input + copies * result.output.len());
    }

    fn take(&mut self, bytes: usize) {
        self.left = self.left.and_then(|left| left.checked_sub(bytes));
    }

    fn cost_of_step(&mut self, interp: &Interpreter) -> usize {
        let mut cost = RECORD_BYTES;
        if self.stack {
            cost += 32 * interp.stack.len();
        }
        if self.memory {
            cost += MEMORY_COPIES * interp.memory.len();
        }
        if self.preimages && interp.bytecode.opcode() == KECCAK256 {
            cost = cost.saturating_add(interp.stack.peek(1).map_or(0, |len| len.saturating_to()));
        }
        if let Some(slots) = &mut self.slots
            && matches!(interp.bytecode.opcode(), SLOAD | SSTORE)
        {
            let used = slots.entry(interp.input.target_address).or_default();
            used.extend(interp.stack.peek(0));
            cost += SLOT_BYTES * used.len();
        }
        cost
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
        if self.steps > 0 {
            self.steps -= 1;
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
    use alloy_rpc_types_trace::geth::{AccountState, PreStateFrame, PreStateMode};

    use super::*;

    #[test]
    fn the_code_in_a_trace_of_states_counts() {
        let account =
            AccountState { code: Some(vec![0; 10_000].into()), ..AccountState::default() };
        let trace = GethTrace::from(PreStateFrame::Default(PreStateMode(
            [(Address::ZERO, account)].into(),
        )));
        let after =
            |left| Budget::new(&GethDebugTracingOptions::default(), left).left_after(&trace);
        assert!(after(11_000).is_ok_and(|left| left < 1_000));
        assert_eq!(after(9_000), Err(exceeded()));
    }
}
