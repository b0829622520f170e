//! Ends a traced execution before its trace takes too much memory.

use alloy_primitives::{
    Address, U256,
    map::{HashMap, HashSet},
};
use alloy_rpc_types_trace::geth::{
    GethDebugBuiltInTracerType as Kind, GethDebugTracerType, GethDebugTracingOptions,
};
use revm::{
    Inspector,
    bytecode::opcode::{SLOAD, SSTORE},
    context_interface::{ContextTr, context::ContextError},
    interpreter::{
        CallInputs, CallOutcome, CreateInputs, CreateOutcome, Interpreter,
        interpreter_types::{Jumps as _, LoopControl as _},
    },
};

/// Most memory that the traces of one answer may take, in bytes.
pub(super) const MAX_TRACE_BYTES: usize = 256 << 20;

/// Memory of a recorded step without its stack and memory, and of a call without its data.
const RECORD_BYTES: usize = 320;
/// Memory of a slot with its value in a map.
const SLOT_BYTES: usize = 128;

/// What a tracer may still record.
#[derive(Debug)]
pub(super) struct Budget {
    steps: bool,
    stack: bool,
    memory: bool,
    /// Where every step that reads or writes one shows all slots of its contract that were used so far.
    slots: Option<HashMap<Address, HashSet<U256>>>,
    /// None when more was taken than there is.
    left: Option<usize>,
}

impl Budget {
    pub(super) fn new(options: &GethDebugTracingOptions, left: usize) -> Self {
        let is_default = options.tracer.as_ref().is_none_or(|tracer| tracer.as_str().is_empty());
        let steps = match &options.tracer {
            Some(GethDebugTracerType::BuiltInTracer(kind)) => {
                matches!(kind, Kind::MuxTracer | Kind::Erc7562Tracer)
            }
            _ => true,
        };
        let config = &options.config;
        Self {
            steps,
            stack: config.is_stack_enabled(),
            memory: config.is_memory_enabled(),
            slots: (is_default && config.is_storage_enabled()).then(HashMap::default),
            left: Some(left),
        }
    }

    pub(super) fn left(&self) -> usize {
        self.left.unwrap_or(0)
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
            cost += interp.memory.len();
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

impl<CTX: ContextTr> Inspector<CTX> for Budget {
    fn step(&mut self, interp: &mut Interpreter, context: &mut CTX) {
        if self.steps {
            let cost = self.cost_of_step(interp);
            self.take(cost);
        }
        if self.left.is_none() {
            if context.error().is_ok() {
                let text = format!("the trace exceeds {} MiB", MAX_TRACE_BYTES >> 20);
                *context.error() = Err(ContextError::Custom(text));
            }
            interp.bytecode.action().take();
            interp.bytecode.reset_action();
            interp.halt_fatal();
        }
    }

    fn call_end(&mut self, _: &mut CTX, inputs: &CallInputs, outcome: &mut CallOutcome) {
        self.take(RECORD_BYTES + inputs.input.len() + outcome.result.output.len());
    }

    fn create_end(&mut self, _: &mut CTX, inputs: &CreateInputs, outcome: &mut CreateOutcome) {
        self.take(RECORD_BYTES + inputs.init_code().len() + outcome.result.output.len());
    }
}
